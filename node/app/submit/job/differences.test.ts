import test from 'ava'
import { scratchWarning } from './differences.ts'

test('a path whose files would be lost with the job is named', (t) => {
  const named = (word: string) => scratchWarning(['train', word])?.split(' ')[0]
  for (const word of ['/tmp/out', '--out=/tmp/out', 'run.dir=/tmp/out', 'train --out "/tmp/out" | tee log'])
    t.is(named(word), '/tmp/out', word)
  for (const word of ['/tmp', '~/runs']) t.is(named(word), word)
  for (const word of ['tmp/out', '/work/tmp', '/tmpl', '~', 'sort a > /tmp/b; cat /tmp/b']) t.is(named(word), undefined)
})

test('with --in-place, only a path that still does not return is named', (t) => {
  const named = (word: string) => scratchWarning(['train', word], true, true)?.split(' ')[0]
  t.deepEqual(['/tmp/out', '~/runs', '/dev/shm/out'].map(named), [undefined, undefined, '/dev/shm/out'])
})
