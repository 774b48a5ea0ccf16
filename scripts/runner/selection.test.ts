import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { select } from './selection.ts'

const ALL = ['a/x.test.ts', 'a/y.system.test.ts', 'ab/z.network.test.ts']

test('a group selects its tier or suite, and named paths run whatever their tier', (t) => {
  t.deepEqual(select(['all'], ALL).files, ALL)
  t.deepEqual(select(['quick'], ALL).files, ['a/x.test.ts'])
  t.deepEqual(select(['quick', './a/'], ALL).files, ['a/x.test.ts', 'a/y.system.test.ts'])
  t.deepEqual(select(['unit', 'a', 'ab'], ALL).files, ['a/x.test.ts'])
  t.deepEqual(select(['all', '--shard', '2/2', '--continue'], ALL), { files: ['ab/z.network.test.ts'], continue: true })
})

test('wrong arguments are refused before any test runs', (t) => {
  const cases: Array<[string[], RegExp]> = [
    [['all', '--shard', '3/2'], /Expected I\/N/],
    [['unit', 'protocol/market', 'protocol/markt'], /no test file in: protocol\/markt/],
    [['unit', '--record'], /--record needs every test/]
  ]
  for (const [args, message] of cases) {
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, 'scripts', 'test.ts'), ...args], {
      encoding: 'utf8'
    })
    t.deepEqual({ status, stdout }, { status: 1, stdout: '' })
    t.regex(stderr, message)
  }
})
