import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { isWithin } from '../../node/machine/privileged/host/within.ts'
import { ROOT } from '../root.ts'
import { DURATIONS } from './durations.ts'
import { isQuick, partOf, PARTS } from './parts.ts'
import { findTests, suiteOf } from './suite.ts'

const files = findTests()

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
