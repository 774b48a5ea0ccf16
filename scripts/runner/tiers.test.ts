import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { DURATIONS } from './durations.ts'
import { QUICK, tierOf } from './tiers.ts'

test('every file that a tier names exists', (t) => {
  t.deepEqual(
    QUICK.filter((file) => !existsSync(join(ROOT, file))),
    []
  )
})

test('a new unit test is quick, and any other new test is slow', (t) => {
  const files = ['node/a.test.ts', 'node/a.python.test.ts', 'node/a.network.test.ts', 'node/a.system.test.ts']
  t.deepEqual(
    files.map((file) => tierOf(file)),
    ['quick', 'slow', 'slow', 'slow']
  )
})

test('a system test that took minutes is in the release tier', (t) => {
  t.is(tierOf('node/a.system.test.ts', { ...DURATIONS, files: { 'node/a.system.test.ts': 300 } }), 'release')
})
