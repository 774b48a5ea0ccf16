import test from 'ava'
import { joinLeftBehind, splitLeftBehind } from './left-behind.ts'

test('files that a job deleted are told apart from those that were not downloaded', (t) => {
  for (const missing of ['', 'data: too large; /tmp/a: outside'])
    for (const deleted of ['', 'a.txt; b.txt'])
      t.deepEqual(splitLeftBehind(joinLeftBehind(missing, deleted)), { missing, deleted })
})
