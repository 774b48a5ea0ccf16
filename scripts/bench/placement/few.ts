/**
 * `placement_few_providers`: the benefit of exploration, in which the ranker tries providers whose speed is unknown. A
 * single requester runs jobs on six providers with equal prices and different speeds. The value is the mean job time
 * with exploration, divided by the time without it. No other requester has used these providers, so their bids carry no
 * speed measurements.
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
/** The number of consecutive jobs, all of the same program. */
const JOBS = 20
const RUN_MS = 120_000
/** The log-normal sigma of speed across providers. `RUN_SPREAD` is the sigma across runs on one provider. */
const PROVIDER_SPREAD = 0.3
const RUN_SPREAD = 0.05
const PROGRAM = { family: 'program', gpu: 'v100', gpus: 1 }

/** The production ranker explores by using an optimistic speed estimate. This one uses the plain estimate instead. */
const rankerWithoutExploration = createCompletionRanker(
  (data) => hash('sha256', data, 'buffer'),
  (speeds, run) => {
    const speed = speedOf(speeds, run)
    return { ...speed, optimisticLog: speed.log }
  }
)

/** Simulates `JOBS` jobs with the given ranker, and returns their mean run time in ms. */
export function simulateFewProviders(seed: number, bidRanker: Ranker): number {
  const stream = new Stream(seed, Purpose.topology)
  const noise = new Stream(seed, Purpose.probe)
  const speeds = new Map(
    Array.from({ length: PROVIDERS }, (_, at) => [`p${at}`, exp(PROVIDER_SPREAD * stream.normal())])
  )
  const bids = [...speeds.keys()].map((name) => bidOf({ name, model: PROGRAM.gpu }))
  const pastRuns: SeenRun[] = []
  let sumMs = 0
  for (let job = 0; job < JOBS; job++) {
    const view = { speeds: learnSpeeds(pastRuns) }
    const [best] = bidRanker.rank(bids, needsOf(PROGRAM.family, 0), `j-${seed}-${job}`, view)
    const provider = best?.peer ?? ''
    const runMs = (RUN_MS * exp(RUN_SPREAD * noise.normal())) / (speeds.get(provider) ?? 1)
    pastRuns.push({ ...PROGRAM, provider, runMs })
    sumMs += runMs
  }
  return sumMs / JOBS
}

/**
 * For each seed, `before` is the mean job time without exploration, `now` is the time with it, and `part` is their
 * ratio.
 */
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
      const before = simulateFewProviders(at + 1, rankerWithoutExploration)
      const now = simulateFewProviders(at + 1, ranker)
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
