import test from 'ava'
import type { Sink } from '../../node/app/terminal/output.ts'
import { type ActiveRun, runAll } from './pool.ts'
import { Progress } from './progress.ts'

test('while a large network is made, the progress says so, and for how long', (t) => {
  const lines: string[] = []
  let now = 0
  const progress = new Progress(
    { isTerminal: false, line: (text: string) => lines.push(text) } as unknown as Sink,
    3,
    () => now
  )
  const run = { task: { cell: 0, seed: 1 }, nowMs: 0, endMs: 1, events: 0, startedAt: 0 } as ActiveRun
  for (now of [0, 1_000, 70_000]) progress.update([run])
  t.deepEqual(lines, ['creating the nodes, 1 min 10 s so far'])
  now = 80_000
  progress.update([{ ...run, nowMs: 1, endMs: 10 }])
  t.regex(lines.at(-1) ?? '', /^3\.3 % {2}0 of 3 runs/)
})

test('a run is reported as soon as it is begun, and not only when its nodes are made', async (t) => {
  const file = { name: 'tiny', phases: { measure: '1s' }, population: 2, workload: {} }
  const seen: number[] = []
  await runAll([{ cell: 0, rep: 0, seed: 1, file, folder: '.' }], 1, {
    onProgress: ([run]) => seen.push(run?.nowMs ?? -1)
  })
  t.is(seen[0], 0)
})
