import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { listing } from './listing.ts'
import { PART_NAMES } from './parts.ts'
import { select } from './selection.ts'
import { findTests } from './suite.ts'

const ALL = ['a/x.test.ts', 'a/y.system.test.ts', 'ab/z.network.test.ts']

test('a group selects the files of a script or a suite, and a script runs any path that is named', (t) => {
  t.deepEqual(select(['all'], ALL).files, ALL)
  t.deepEqual(select(['quick'], ALL).files, ['a/x.test.ts'])
  t.deepEqual(select(['quick', './a/'], ALL).files, ['a/x.test.ts', 'a/y.system.test.ts'])
  t.deepEqual(select(['unit', 'a', 'ab'], ALL).files, ['a/x.test.ts'])
  t.deepEqual(select(['all', '--shard', '2/2', '--continue'], ALL), { files: ['ab/z.network.test.ts'], continue: true })
})

test('both the tiers and the parts run every file exactly once', (t) => {
  const files = findTests()
  for (const groups of [['tier1', 'tier2'], PART_NAMES])
    t.deepEqual(groups.flatMap((group) => select([group], files).files).sort(), files)
})

test('a listing groups the files by part', (t) => {
  const files = [
    'node/a.test.ts',
    'testnet/gpu/a.system.test.ts',
    'testnet/local/churn.system.test.ts',
    'a.system.test.ts'
  ]
  t.is(
    listing({ files }),
    `gate:\n  1 unit, Python or network files\n  ${files[2]}\n\nmodels:\n  ${files[1]}\n\nin no part:\n  ${files[3]}\n\n4 files`
  )
  t.like(JSON.parse(listing({ files, json: true })), { gate: [files[0], files[2]], models: [files[1]] })
})

test('wrong arguments are refused before any test runs', (t) => {
  const cases: Array<[string[], RegExp]> = [
    [['all', '--shard', '3/2'], /Expected I\/N/],
    [['unit', 'protocol/market', 'protocol/markt'], /no test file in: protocol\/markt/],
    [['all', '--since', 'no-such-commit'], /no commit 'no-such-commit'/],
    [['modles'], /unknown group 'modles'.*gate.*models/]
  ]
  for (const [args, message] of cases) {
    const { status, stdout, stderr } = spawnSync(process.execPath, [join(ROOT, 'scripts', 'test.ts'), ...args], {
      encoding: 'utf8'
    })
    t.deepEqual({ status, stdout }, { status: 1, stdout: '' })
    t.regex(stderr, message)
  }
})
