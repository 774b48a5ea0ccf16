/**
 * `placement_decide_ms_p99`: how long a requester takes to learn from its runs on 1,000 providers and from the notes in
 * 20 bids, and ranks the bids.
 */
import { learnSpeeds, type SeenRun } from '../../../protocol/market/speeds.ts'
import { type Bench, pickQuantile } from '../bench.ts'
import { bidOf, needsOf, ranker } from './market.ts'

const KNOWN = 1_000
const BIDS = 20
const NOTES = 4
const GPUS = ['k80', 'p100', 'v100', 'a100'] as const
const WARM = 200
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
    const known = Array.from({ length: KNOWN }, (_, number) => seenRun(number))
    const bids = Array.from({ length: BIDS }, (_, at) => bidOf({ name: `p${at}`, model: GPUS[at % GPUS.length] ?? '' }))
    const notes = bids.flatMap((_, at) => Array.from({ length: NOTES }, (_, note) => seenRun(at, `r${note}`)))
    const needs = needsOf('family-1', 600_000)
    const took: number[] = []
    for (let run = 0; run < WARM + RUNS; run++) {
      const before = performance.now()
      ranker.rank(bids, needs, `j-${run}`, { speeds: learnSpeeds([...known, ...notes]) })
      if (run >= WARM) took.push(performance.now() - before)
    }
    return { placement_decide_ms_p99: took }
  }
}
