/**
 * `placement_decide_ms_p99`: the time for a requester to estimate provider speeds and rank 20 bids. The inputs are its
 * own past runs on 1,000 providers, and the speed notes (other requesters' measurements) attached to the bids.
 */
import { learnSpeeds, type SeenRun } from '../../../protocol/market/speeds.ts'
import { type Bench, pickQuantile } from '../bench.ts'
import { bidOf, needsOf, ranker } from './market.ts'

const PAST_RUNS = 1_000
const BIDS = 20
const NOTES_PER_BID = 4
const GPUS = ['k80', 'p100', 'v100', 'a100'] as const
const WARM_UP_RUNS = 200
const RUNS = 1_000

function seenRun(number: number, by?: string): SeenRun {
  const gpu = GPUS[number % GPUS.length] ?? GPUS[0]
  const run = {
    family: `family-${number % 26}`,
    gpu,
    gpus: 1,
    provider: `p${number}`,
    stepsPerSecond: 5 + (number % 7)
  }
  return by === undefined ? run : { ...run, by }
}

export const bench: Bench = {
  measurements: [{ name: 'placement_decide_ms_p99', unit: 'ms', goal: 5, better: 'less', pick: pickQuantile(0.99) }],
  run: async () => {
    const pastRuns = Array.from({ length: PAST_RUNS }, (_, number) => seenRun(number))
    const bids = Array.from({ length: BIDS }, (_, at) => bidOf({ name: `p${at}`, model: GPUS[at % GPUS.length] ?? '' }))
    const notes = bids.flatMap((_, at) => Array.from({ length: NOTES_PER_BID }, (_, note) => seenRun(at, `r${note}`)))
    const needs = needsOf('family-1', 600_000)
    const durationsMs: number[] = []
    for (let run = 0; run < WARM_UP_RUNS + RUNS; run++) {
      const startMs = performance.now()
      ranker.rank(bids, needs, `j-${run}`, { speeds: learnSpeeds([...pastRuns, ...notes]) })
      if (run >= WARM_UP_RUNS) durationsMs.push(performance.now() - startMs)
    }
    return { placement_decide_ms_p99: durationsMs }
  }
}
