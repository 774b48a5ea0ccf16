import test from 'ava'
import { type Decision, decideReplicas, type Demand, LOAD_WINDOW_S, type Scale } from './scaling.ts'

const MINUTE_MS = 60_000
const QUIET: Omit<Demand, 'requests'> = {
  held: 0,
  forBatches: 0,
  range: { min: 1, max: 8 },
  affordable: Infinity,
  targetRequests: 10,
  startMs: 20_000,
  idleMs: 10 * MINUTE_MS
}

/** Decides once a second about requests that come as told, and returns all decisions. */
function follow(requests: number[], demand: Partial<Demand> = {}, replicas = 1): Decision[] {
  let last: Scale = { neededAt: Array.from({ length: replicas }, () => 0) }
  return requests.map((_, at) => {
    const recent = requests.slice(Math.max(0, at + 1 - LOAD_WINDOW_S), at + 1)
    const decision = decideReplicas(last, { ...QUIET, ...demand, requests: recent }, (at + 1) * 1000)
    last = decision
    return decision
  })
}
const constant = (count: number, seconds: number): number[] => Array.from({ length: seconds }, () => count)

test('replicas start in the second second with too many requests for each, and not for a single one', (t) => {
  const wanted = (requests: number[]): number[] => follow(requests).map((decision) => decision.wanted)
  t.deepEqual(wanted([10, 10, 38, 38]), [1, 1, 1, 4])
  t.deepEqual(wanted([10, 10, 38, 10, 10]), [1, 1, 1, 1, 1])
  t.is(follow([10, 38, 38]).at(-1)?.reason, '38 requests in flight')
})

test('each replica ends when it has not been needed for the idle time, and the reason says when that is', (t) => {
  const decisions = follow([...constant(28, 60), ...constant(2, 700)], {}, 8)
  const endedAfter = (replicas: number): number => decisions.findIndex(({ wanted }) => wanted < replicas) + 1
  t.is(endedAfter(8), 600)
  t.is(decisions[599]?.wanted, 3)
  t.is(decisions[640]?.reason, '2 requests in flight; 1 would be enough; the next replica stops in 20 s')
  t.is(endedAfter(3), 661)
  t.is(decisions.at(-1)?.wanted, 1)
})

test('of replicas that take long to start there is one more than needed, unless one has little to do', (t) => {
  const slow = { startMs: 3 * MINUTE_MS }
  t.is(follow(constant(19, 20)).at(-1)?.wanted, 2)
  t.is(follow(constant(7, 20), slow).at(-1)?.wanted, 1)
  t.like(follow(constant(9, 20), slow).at(-1), {
    wanted: 2,
    reason: '9 requests in flight; one replica is started ahead of demand'
  })
  t.is(follow(constant(19, 20), slow).at(-1)?.wanted, 3)
  t.like(follow(constant(80, 20), slow).at(-1), { wanted: 8, reason: '80 requests in flight' }, 'all are in use')
})

test('the last replica ends only if none has to be kept, and a request that waits starts one at once', (t) => {
  const none = constant(0, 601)
  t.like(follow(none).at(-1), { wanted: 1, reason: 'no requests' })
  t.is(follow(none, { range: { min: 0, max: 4 } }).at(-1)?.wanted, 0)
  t.is(follow([0], { range: { min: 0, max: 4 }, held: 1 }, 0)[0]?.wanted, 1)
})

test('a replica stays as long as there is a request now and then, however short', (t) => {
  const seldom = Array.from({ length: 1200 }, (_, at) => (at % 60 === 0 ? 0.2 : 0))
  const decisions = follow(seldom, { range: { min: 0, max: 4 } })
  t.true(decisions.every(({ wanted }) => wanted === 1))
  t.is(decisions[60]?.reason, 'less than one request in flight')
})

test('neither the highest number nor the budget is exceeded, and the reason says which it is', (t) => {
  t.like(follow(constant(500, 10)).at(-1), { wanted: 8, reason: '500 requests in flight; 8 is the maximum' })
  t.like(follow(constant(500, 10), { affordable: 3 }).at(-1), {
    wanted: 3,
    reason: '500 requests in flight; the budget allows 3'
  })
  t.is(follow([0], { affordable: 2, range: { min: 4, max: 8 } }, 4)[0]?.wanted, 2, 'not even for the least')
})
