import test from 'ava'
import { adjustedLatencyMs, loadSlowdown } from './patience.ts'

test('a machine with more to do than its cores can is as much slower, and an idle one is not faster', (t) => {
  t.is(loadSlowdown(10, 2), 5)
  t.is(loadSlowdown(0.3, 2), 1)
})

test('what a node computes counts in full, and on a busy machine what it waits for counts less', (t) => {
  const wait = { ms: 3_000, excusedMs: 1_000, ranMs: 0, busyMs: 0 }
  t.is(adjustedLatencyMs(wait, 10), 2_000, 'nothing else wanted to run')
  t.is(adjustedLatencyMs({ ...wait, busyMs: 1_000 }, 10), 1_100)
  t.is(adjustedLatencyMs({ ...wait, busyMs: 3_000 }, 10), 200)
  t.is(adjustedLatencyMs({ ...wait, ranMs: 1_500, busyMs: 3_000 }, 10), 1_550)
  t.is(adjustedLatencyMs({ ...wait, ranMs: 2_500, busyMs: 3_000 }, 10), 2_000, 'it went on after its answer')
  t.is(adjustedLatencyMs({ ...wait, excusedMs: 4_000 }, 10), 0)
})
