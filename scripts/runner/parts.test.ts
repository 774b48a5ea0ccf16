import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { ROOT } from '../root.ts'
import { DURATIONS, secondsOf } from './durations.ts'
import { GATE_NETWORKS, isQuick, partOf, PARTS } from './parts.ts'
import { findTests, suiteOf } from './suite.ts'

const files = findTests()
/** In recorded seconds. Two slow cores need a third of the gate's 50 minutes for them. */
const MAX_GATE_SECONDS = 1700

test('every test file is in the gate or in a part', (t) => {
  t.deepEqual(
    files.filter((file) => partOf(file) === undefined),
    [],
    'add these to scripts/runner/parts.ts'
  )
  t.is(partOf('testnet/local/unlisted.system.test.ts'), undefined)
})

test('every listed path has tests, and is listed once', (t) => {
  const paths = Object.values(PARTS).flat()
  t.deepEqual(
    paths.filter((path, at) => paths.indexOf(path) !== at || !files.some((file) => isWithin(file, path))),
    []
  )
})

test('a network test is in the gate only if it is listed, and every listed path has one', (t) => {
  const networks = files.filter((file) => suiteOf(file) === 'network')
  t.deepEqual(
    GATE_NETWORKS.filter((path) => !networks.some((file) => isWithin(file, path))),
    []
  )
  t.is(partOf('protocol/new.network.test.ts'), 'gate')
  t.is(partOf('node/app/new.network.test.ts'), 'networks')
})

test('the system tests of the gate do not outgrow its time', (t) => {
  const gate = files.filter((file) => suiteOf(file) === 'system' && partOf(file) === 'gate')
  const seconds = gate.reduce((sum, file) => sum + secondsOf(file), 0)
  t.true(seconds <= MAX_GATE_SECONDS, `they take ${seconds} s: move a file to a part`)
})

test('every system file has a recorded time', (t) => {
  t.deepEqual(
    Object.keys(DURATIONS),
    files.filter((file) => suiteOf(file) === 'system'),
    'record it with `npm test -- FILE --record`'
  )
})

test('the gate has all of `npm test`, also where a part lists the directory', (t) => {
  t.deepEqual(new Set(files.filter(isQuick).map(partOf)), new Set(['gate']))
  t.is(partOf('scripts/docs/unlisted.system.test.ts'), 'interfaces')
})

test('no test is marked with `only`, which would hide the others of its file', (t) => {
  t.deepEqual(
    files.filter((file) => /\b(test|it|serial)\.only\(/.test(readFileSync(join(ROOT, file), 'utf8'))),
    []
  )
})
