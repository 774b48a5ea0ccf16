import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { folderWith } from '../../node/core/store/_files.ts'
import { FinishedRuns } from './finished-runs.ts'
import type { RunOutcome } from './outcome.ts'

test("the user's own files in runs/ outlive an experiment", (t) => {
  const dir = folderWith(t, 'runs/1-1.json', 'runs/tensorboard/events')
  const runs = new FinishedRuns(dir, { cells: [] })
  runs.add({ cell: 0, seed: 1 } as RunOutcome)
  runs.remove()
  t.deepEqual(readdirSync(join(dir, 'runs')).sort(), ['1-1.json', 'tensorboard'])
})
