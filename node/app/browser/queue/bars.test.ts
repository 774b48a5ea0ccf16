import test from 'ava'
import { DAY_MS } from '../../../core/text/duration.ts'
import type { QueueJob } from '../../../jobs/machine-schema.ts'
import { barsOn, ticksOf } from './bars.ts'

/** `[lane, lanes, left, width]` of a job's bars, between the times 100 and 200. */
function barsOf(changes: Partial<QueueJob>, gpus = [0]): number[][] {
  const machines = [
    { peer: 'a', gpus },
    { peer: 'b', gpus: [7] }
  ]
  const job: QueueJob = { id: '', state: 'waiting', gpus: 1, nodes: 2, maxTimeMs: 1, isReserved: false, machines }
  const bars = barsOn({ at: 100, machines: [], jobs: [{ ...job, ...changes }] }, 'a', 100)
  return bars.map(({ lane, lanes, leftPct, widthPct }) => [lane, lanes, leftPct, widthPct])
}

test('a bar covers adjacent GPUs, and only the time that is shown', (t) => {
  t.deepEqual(barsOf({ startAt: 120, untilAt: 150 }, [3, 0, 1]), [
    [0, 2, 20, 30],
    [3, 1, 20, 30]
  ])
  t.deepEqual(barsOf({ state: 'running', startAt: 10, untilAt: 900 }), [[0, 1, 0, 102]])
  t.deepEqual(barsOf({ state: 'running', untilAt: 90 }), [[0, 1, 0, 0]], 'an overdue job still holds its GPU')
  t.deepEqual(barsOf({ startAt: 200, untilAt: 300 }), [])
  t.deepEqual(barsOf({}), [], 'no estimate')
})

test('ticks lie on round local times', (t) => {
  const ticks = ticksOf(new Date(2027, 0, 4, 14, 40).getTime(), DAY_MS)
  t.is(ticks.map(({ label }) => label).join(' '), '18:00 21:00 Tue 03:00 06:00 09:00 12:00')
})
