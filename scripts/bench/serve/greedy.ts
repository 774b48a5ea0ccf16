/**
 * Measures how much the latency of 49 users rises when one greedy client keeps a hundred requests in flight and retries
 * every rejected one. Each client has its own API key. The clients and an engine with 25 slots are simulated, but the
 * fair queue is the production one from a service's endpoint.
 */
import { setImmediate } from 'node:timers/promises'
import { FairQueue } from '../../../node/workloads/serving/gateway/fair-queue.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import type { Bench } from '../bench.ts'

const LATENCY_RATIO_METRIC = 'others_wait_beside_greedy'
const USERS = 49
const GREEDY_CONCURRENCY = 100
const SLOTS = 25
/**
 * The mean service time, followed by the mean pause between a user's requests. Together, the 49 users need about three
 * quarters of the slots.
 */
const MEAN_SERVICE_S = 2
const MEAN_PAUSE_S = 3.2
/** The delay before a rejected client retries. */
const RETRY_S = 1
const DURATION_S = 600
/** The queue timeout. It is in real time, which barely advances during the simulation. */
const MAX_WAIT_MS = 3_600_000
const SEEDS = 5
const GREEDY_KEY = 'greedy'

interface Event {
  atS: number
  run: () => void
}

/** Runs the simulation, and returns the 49 users' mean latency in seconds. */
async function simulate(seed: number, hasGreedyClient: boolean): Promise<number> {
  const stream = new Stream(seed, Purpose.workload)
  const queue = new FairQueue()
  const shutdown = new AbortController()
  const events = new Set<Event>()
  let nowS = 0
  let freeSlots = SLOTS
  let responseCount = 0
  let sumS = 0
  const after = (waitS: number, run: () => void): void => void events.add({ atS: nowS + waitS, run })
  const takeSlot = (): true | undefined => {
    if (freeSlots === 0) return undefined
    freeSlots -= 1
    return true
  }
  const sendRequest = async (key: string, sentAtS: number): Promise<void> => {
    const leave = queue.enter(key)
    if (takeSlot() === undefined) {
      if (queue.isOver(key, SLOTS)) {
        leave()
        return after(RETRY_S, () => void sendRequest(key, sentAtS))
      }
      if ((await queue.wait(key, takeSlot, shutdown.signal, MAX_WAIT_MS)) === undefined) return
    }
    after(MEAN_SERVICE_S * stream.exponential(), () => {
      freeSlots += 1
      queue.next()
      leave()
      if (key === GREEDY_KEY) return void sendRequest(key, nowS)
      responseCount += 1
      sumS += nowS - sentAtS
      after(MEAN_PAUSE_S * stream.exponential(), () => void sendRequest(key, nowS))
    })
  }
  const userKeys = Array.from({ length: USERS }, (_, at) => `person-${at}`)
  for (const key of userKeys) after(MEAN_PAUSE_S * stream.exponential(), () => void sendRequest(key, nowS))
  if (hasGreedyClient) for (let at = 0; at < GREEDY_CONCURRENCY; at++) void sendRequest(GREEDY_KEY, 0)
  while (nowS < DURATION_S) {
    const [first, ...others] = events as unknown as [Event, ...Event[]]
    const next = others.reduce((soonest, event) => (event.atS < soonest.atS ? event : soonest), first)
    events.delete(next)
    nowS = next.atS
    next.run()
    // Let any request that got a slot continue before the next event.
    await setImmediate()
  }
  shutdown.abort()
  return sumS / responseCount
}

export const bench: Bench = {
  measurements: [{ name: LATENCY_RATIO_METRIC, unit: '', goal: 1.2, better: 'less' }],
  async run(report) {
    const ratios: number[] = []
    for (let seed = 1; seed <= SEEDS; seed++) {
      const aloneS = await simulate(seed, false)
      const withGreedyS = await simulate(seed, true)
      ratios.push(withGreedyS / aloneS)
      report(`latency: ${aloneS.toFixed(2)} s alone, ${withGreedyS.toFixed(2)} s during the batch`)
    }
    return { [LATENCY_RATIO_METRIC]: ratios }
  }
}
