/**
 * `placement_few_providers`: how long the jobs of a lone requester take on six equally priced providers of unequal speed, as
 * part of the time without trials of providers of which no run is known. Nobody else has used them, so there are no notes.
 */
import { hash } from 'node:crypto'
import { exp } from '../../../protocol/math.ts'
import { createCompletionRanker, type Ranker } from '../../../protocol/market/ranker.ts'
import { learnSpeeds, type SeenRun, speedOf } from '../../../protocol/market/speeds.ts'
import { Purpose, Stream } from '../../../testnet/sim/math/random.ts'
import { meanInterval } from '../../../testnet/sim/math/statistics.ts'
import type { Bench } from '../bench.ts'
import { bidOf, needsOf, ranker } from './market.ts'

const SEEDS = 200
const PROVIDERS = 6
/** Jobs in a row, all of the same program. */
const JOBS = 20
const RUN_MS = 120_000
/** How the speeds of providers differ, and those of runs on the same one. */
const PROVIDER_SPREAD = 0.3
const RUN_SPREAD = 0.05
const PROGRAM = { family: 'program', gpu: 'v100', gpus: 1 }

const withoutTrials = createCompletionRanker(
  (data) => hash('sha256', data, 'buffer'),
  (speeds, run) => {
    const speed = speedOf(speeds, run)
    return { ...speed, optimisticLog: speed.log }
  }
)

/** The mean time of a job. */
export function runFew(seed: number, by: Ranker): number {
  const stream = new Stream(seed, Purpose.topology)
  const noise = new Stream(seed, Purpose.probe)
  const speeds = new Map(
    Array.from({ length: PROVIDERS }, (_, at) => [`p${at}`, exp(PROVIDER_SPREAD * stream.normal())])
  )
  const bids = [...speeds.keys()].map((name) => bidOf({ name, model: PROGRAM.gpu }))
  const seen: SeenRun[] = []
  let sumMs = 0
  for (let job = 0; job < JOBS; job++) {
    const view = { speeds: learnSpeeds(seen) }
    const [best] = by.rank(bids, needsOf(PROGRAM.family, 0), `j-${seed}-${job}`, view)
    const provider = best?.peer ?? ''
    const runMs = (RUN_MS * exp(RUN_SPREAD * noise.normal())) / (speeds.get(provider) ?? 1)
    seen.push({ ...PROGRAM, provider, runMs })
    sumMs += runMs
  }
  return sumMs / JOBS
}

export const bench: Bench = {
  measurements: [
    {
      name: 'placement_few_providers',
      unit: '1',
      goal: 0.92,
      better: 'less',
      pick: (seeds) => meanInterval(seeds).value
    }
  ],
  async run(report) {
    const seeds = Array.from({ length: SEEDS }, (_, at) => {
      const before = runFew(at + 1, withoutTrials)
      const now = runFew(at + 1, ranker)
      return { before, now, part: now / before }
    })
    for (const rule of ['before', 'now'] as const) {
      const times = seeds.map((seed) => seed[rule] / 1_000)
      const name = rule === 'now' ? 'with trials' : 'without trials'
      report(
        `${name}: ${meanInterval(times).value.toFixed(0)} s on average, ${Math.max(...times).toFixed(0)} s at worst`
      )
    }
    return { placement_few_providers: seeds.map(({ part }) => part) }
  }
}
