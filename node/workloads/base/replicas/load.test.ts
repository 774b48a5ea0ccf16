import test from 'ava'
import { Load, pickFastestReplica } from './load.ts'

/** Replicas with a clock of their own, that have answered after these times. */
function replicas(...delaysMs: Array<number | undefined>) {
  const clock = { ms: 0 }
  const all = delaysMs.map((delayMs, id) => {
    const load = new Load(() => clock.ms)
    if (delayMs === undefined) return { id, load }
    const startedAt = clock.ms
    const inFlight = load.begin()
    clock.ms += delayMs
    inFlight.answered()
    inFlight.end()
    clock.ms = startedAt
    return { id, load }
  })
  return { all, clock }
}

test('a quick replica gets more requests than a slow one, until it is as busy as it is quicker', (t) => {
  const { all } = replicas(100, 400)
  const counts = [0, 0]
  for (let i = 0; i < 50; i++) {
    const chosen = pickFastestReplica(all, undefined, 256)!
    chosen.load.begin()
    counts[chosen.id]! += 1
  }
  t.deepEqual(counts, [41, 9])
})

test('a replica that has not answered yet gets its share and not everything', (t) => {
  const { all } = replicas(100, undefined)
  const chosen = Array.from({ length: 10 }, () => {
    const one = pickFastestReplica(all, undefined, 256)!
    one.load.begin()
    return one.id
  })
  t.is(chosen.filter((id) => id === 1).length, 5)
})

test('a slow answer counts at once, and is forgotten with time', (t) => {
  const { all, clock } = replicas(100, 100)
  const [first] = all
  const inFlight = first!.load.begin()
  clock.ms += 8000
  inFlight.answered()
  inFlight.end()
  t.true(first!.load.delayMs! >= 8000)
  t.is(pickFastestReplica(all, undefined, 256)?.id, 1)
  clock.ms += 20_000
  t.is(Math.round(first!.load.delayMs!), 2000)
})

test('the delay that people see stays while nobody asks', (t) => {
  const clock = { ms: 0 }
  const load = new Load(() => clock.ms)
  t.is(load.meanDelayMs, undefined)
  const inFlight = load.begin()
  clock.ms += 500
  inFlight.answered()
  inFlight.end()
  clock.ms += 3_600_000
  t.is(load.meanDelayMs, 500)
})

test('a replica that stopped answering gets no more requests, however quick it was', (t) => {
  const { all, clock } = replicas(100, 400)
  const stuck = all[0]!.load.begin()
  clock.ms += 60_000
  t.is(pickFastestReplica(all, undefined, 256)?.id, 1)
  stuck.end()
  t.is(pickFastestReplica(all, undefined, 256)?.id, 0)
})

test('a replica whose answers take long gets fewer requests, however soon they begin', (t) => {
  const { all, clock } = replicas(undefined, undefined)
  for (let i = 0; i < 2; i++) {
    const requests = all.map(({ load }) => load.begin())
    for (const inFlight of requests) inFlight.answered()
    clock.ms += 1000
    requests[0]!.end()
    clock.ms += 3000
    requests[1]!.end()
  }
  const counts = [0, 0]
  for (let i = 0; i < 10; i++) {
    const chosen = pickFastestReplica(all, undefined, 256)!
    chosen.load.begin()
    counts[chosen.id]! += 1
  }
  t.true(counts[0]! > 2 * counts[1]!, counts.join())
})

test('a slow first answer does not keep the second request away', (t) => {
  const { all, clock } = replicas(undefined, undefined)
  const took = [60_000, 1000, 1000]
  for (const [at, tookMs] of took.entries()) {
    const inFlight = all[Math.min(at, 1)]!.load.begin()
    inFlight.answered()
    clock.ms += tookMs
    inFlight.end()
  }
  all[1]!.load.begin()
  t.is(pickFastestReplica(all, undefined, 256)?.id, 0)
})

test('one long answer among twenty does not make a replica look slow', (t) => {
  const { all, clock } = replicas(undefined)
  const { load } = all[0]!
  for (const tookMs of [...Array.from({ length: 20 }, () => 1000), 10_000]) {
    const inFlight = load.begin()
    inFlight.answered()
    clock.ms += tookMs
    inFlight.end()
  }
  t.true(load.durationMs! < 1500, String(load.durationMs))
})

test('a request is counted until it is over, however often that is said', (t) => {
  const load = new Load(() => 0)
  const one = load.begin()
  const two = load.begin()
  one.end()
  one.end()
  t.is(load.outstanding, 1)
  two.end()
  t.is(load.outstanding, 0)
})

test('the mean counts a request for as long as it takes, also a short one between two looks', (t) => {
  const { all, clock } = replicas(undefined)
  const { load } = all[0]!
  clock.ms = 1000
  t.is(load.takeMean(), 0)
  const long = load.begin()
  const short = load.begin()
  clock.ms = 1250
  short.end()
  clock.ms = 2000
  t.is(load.takeMean(), 1.25)
  long.end()
  clock.ms = 3000
  t.is(load.takeMean(), 0)
})

test('the replica that knows the beginning is taken if it costs little more, and none that is full', (t) => {
  const { all } = replicas(100, 120, 200)
  t.is(pickFastestReplica(all, all[1], 256)?.id, 1)
  t.is(pickFastestReplica(all, all[2], 256)?.id, 0)
  all[0]!.load.begin()
  t.is(pickFastestReplica(all, all[0], 1)?.id, 1)
  for (const { load } of all) load.begin()
  t.is(pickFastestReplica(all, undefined, 1), undefined)
})
