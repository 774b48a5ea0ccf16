import test from 'ava'
import { emptyResult, type FileResult } from '../runner/tally.ts'
import { failAvoidableSkips } from './skips.ts'

function skipping(...skips: string[]): FileResult {
  return { ...emptyResult('a.test.ts'), totals: { passed: 1, failed: 0, skipped: skips.length, todo: 0 }, skips }
}

test('a skip for want of hardware or of a kernel feature stays a skip', (t) => {
  const result = skipping('a › [needs a GPU] trains', 'a › paces [needs BBR]')
  t.deepEqual(failAvoidableSkips(result), result)
})

test('a skip for want of a program fails, whatever else its title says', (t) => {
  const title = 'a › mounts with FUSE on a GPU [needs xz]'
  t.like(failAvoidableSkips(skipping(title, 'a › [needs a GPU] trains')), {
    ok: false,
    totals: { passed: 1, failed: 1, skipped: 1 },
    skips: ['a › [needs a GPU] trains'],
    failures: [{ title }]
  })
})
