import test from 'ava'
import { PathMeter } from './meter.ts'

const meter = (): PathMeter => new PathMeter({ id: 'direct', isRelay: false })

/** Sends probes a second apart, from `at` on. Answers come after these times; Infinity: never. */
function probe(path: PathMeter, at: number, rttsMs: readonly number[]): number {
  for (const rttMs of rttsMs) {
    const number = path.send(at)
    if (rttMs < Infinity) path.answer(number, at + rttMs)
    at += 1_000
  }
  return at
}

test('one slow answer does not change the round trip, but a line that has become slower does', (t) => {
  const path = meter()
  t.false('rttMs' in path.stats(0))
  let at = probe(path, 0, [20, 21, 22, 400, 20, 21, 22])
  t.is(path.stats(at).rttMs, 20)
  at = probe(
    path,
    at,
    Array.from({ length: 11 }, (_, n) => 900 + n)
  )
  t.is(path.stats(at).rttMs, 900)
  t.like(path.stats(at), { missed: 0, loss: 0 })
})

test('jitter is known from four answers on, and one slow answer in a full window does not count', (t) => {
  const path = meter()
  let at = probe(path, 0, [20, 50, 30])
  t.false('jitterMs' in path.stats(at))
  at = probe(path, at, [25])
  t.is(path.stats(at).jitterMs, 30)
  at = probe(path, at, [400, ...Array(10).fill(20), 23])
  t.is(path.stats(at).jitterMs, 3)
})

test('single probes without answer are loss, and many in a row an outage that leaves no trace', (t) => {
  const path = meter()
  let at = probe(path, 0, [20, 20, Infinity, 20, Infinity, 20])
  t.like(path.stats(at), { loss: 0.02, missed: 0 })
  const cutMono = at
  at = probe(
    path,
    at,
    Array.from({ length: 60 }, () => Infinity)
  )
  t.true(path.stats(at).missed >= 3)
  t.is(path.stats(at).waitingSinceMono, cutMono)
  at = probe(path, at, [20])
  t.like(path.stats(at), { missed: 0, loss: 0.02 })
})

test('an answer counts once, and one to a probe that was never sent does not count', (t) => {
  const path = meter()
  const number = path.send(0)
  t.false(path.answer(number + 1, 5))
  t.true(path.answer(number, 10))
  t.false(path.answer(number, 4_000))
  t.is(path.stats(4_000).rttMs, 10)
})

test('a path in use is asked at once after a miss, and a silent one less and less often', (t) => {
  const path = meter()
  let at = probe(path, 0, Array(12).fill(20))
  t.is(path.nextProbeMs(true, at), 1_000)
  t.is(path.nextProbeMs(false, at), 5_000)
  path.send(at)
  t.is(path.nextProbeMs(true, at + 300), 250)
  at = probe(path, at, [Infinity, Infinity, Infinity])
  const soon = path.nextProbeMs(false, at)
  at = probe(path, at, Array(40).fill(Infinity))
  t.true(soon < path.nextProbeMs(false, at))
  t.true(path.nextProbeMs(false, at) <= 10_000, 'it notices when the path is back')
})
