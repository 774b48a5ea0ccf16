/**
 * How much longer 49 people wait for their answers if somebody else sends a hundred requests at a time and repeats each that is
 * refused. All of them have a key of their own. Clients and an engine with 25 places are simulated; the queue in which requests wait
 * is that of the gateway.
 */
import { setImmediate } from 'node:timers/promises'
import { FairQueue } from '../../../node/workloads/serving/gateway/fair-queue.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import type { Bench } from '../bench.ts'

const OVER_ALONE = 'others_wait_beside_greedy'
const OTHERS = 49
const BATCH = 100
const PLACES = 25
/** Means. Together, the 49 need about three quarters of the places. */
const ANSWER_S = 2
const PAUSE_S = 3.2
/** When a client asks again that was refused. */
const RETRY_S = 1
const LENGTH_S = 600
/** Of the clock on the wall, which hardly goes on meanwhile. */
const MAX_WAIT_MS = 3_600_000
const SEEDS = 5
const GREEDY = 'greedy'

interface Event {
  atS: number
  run: () => void
}

/** The mean time from a question of the 49 to its answer. */
async function serve(seed: number, isBeside: boolean): Promise<number> {
  const stream = new Stream(seed, Purpose.workload)
  const queue = new FairQueue()
  const over = new AbortController()
  const events = new Set<Event>()
  let nowS = 0
  let free = PLACES
  let answers = 0
  let sumS = 0
  const after = (waitS: number, run: () => void): void => void events.add({ atS: nowS + waitS, run })
  const take = (): true | undefined => {
    if (free === 0) return undefined
    free -= 1
    return true
  }
  const ask = async (key: string, askedS: number): Promise<void> => {
    const leave = queue.enter(key)
    if (take() === undefined) {
      if (queue.isOver(key, PLACES)) {
        leave()
        return after(RETRY_S, () => void ask(key, askedS))
      }
      if ((await queue.wait(key, take, over.signal, MAX_WAIT_MS)) === undefined) return
    }
    after(ANSWER_S * stream.exponential(), () => {
      free += 1
      queue.next()
      leave()
      if (key === GREEDY) return void ask(key, nowS)
      answers += 1
      sumS += nowS - askedS
      after(PAUSE_S * stream.exponential(), () => void ask(key, nowS))
    })
  }
  const people = Array.from({ length: OTHERS }, (_, at) => `person-${at}`)
  for (const key of people) after(PAUSE_S * stream.exponential(), () => void ask(key, nowS))
  if (isBeside) for (let at = 0; at < BATCH; at++) void ask(GREEDY, 0)
  while (nowS < LENGTH_S) {
    const [first, ...others] = events as unknown as [Event, ...Event[]]
    const next = others.reduce((soonest, event) => (event.atS < soonest.atS ? event : soonest), first)
    events.delete(next)
    nowS = next.atS
    next.run()
    // Whoever got a place goes on before the next event.
    await setImmediate()
  }
  over.abort()
  return sumS / answers
}

export const bench: Bench = {
  measurements: [{ name: OVER_ALONE, unit: '', goal: 1.2, better: 'less' }],
  async run(report) {
    const ratios: number[] = []
    for (let seed = 1; seed <= SEEDS; seed++) {
      const aloneS = await serve(seed, false)
      const besideS = await serve(seed, true)
      ratios.push(besideS / aloneS)
      report(`latency: ${aloneS.toFixed(2)} s alone, ${besideS.toFixed(2)} s during the batch`)
    }
    return { [OVER_ALONE]: ratios }
  }
}
