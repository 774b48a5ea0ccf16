/**
 * `placement_*`: the mean job time when requesters use learned speeds, divided by the time when they treat all GPUs as
 * equally fast and break ties by hash. Every ranker gets the same jobs, in a market in virtual time.
 */
import { meanInterval } from '../../../testnet/sim/math/statistics.ts'
import type { Bench, MeasurementSpec } from '../bench.ts'
import { type Knowledge, type MarketOptions, type MarketResult, runMarket } from './market.ts'

const SEEDS = 15
const LIAR_FRACTION = 0.3
/** The fraction of run times that should fall within their predicted interval. */
const TARGET_COVERAGE = 0.9

const LOADS = [
  { name: 'placement_time_030', load: 0.3, goal: 0.45 },
  { name: 'placement_time_060', load: 0.6, goal: 0.6 },
  { name: 'placement_time_085', load: 0.85, goal: 0.75 }
] as const

const pick = (runs: number[]): number => meanInterval(runs).value
const ratio = (name: string, goal: number): MeasurementSpec => ({ name, unit: '1', goal, better: 'less', pick })

/** The values for one seed, keyed by measurement name. */
function measure(seed: number): Record<string, number> {
  const run = (knows: Knowledge, load: number, overrides: Partial<MarketOptions> = {}): MarketResult =>
    runMarket({ seed, knows, load, ...overrides })
  const rows = LOADS.map(({ name, load }) => {
    const baseline = run('nothing', load)
    const learned = run('shared', load)
    const truth = run('truth', load)
    return { name, learned, part: learned.meanMs / baseline.meanMs, overTruth: learned.meanMs / truth.meanMs }
  })
  // The number of jobs whose run time fell within the predicted interval, out of `expected` jobs with a prediction.
  const held = rows.reduce((sum, { learned }) => sum + learned.held, 0)
  const expected = rows.reduce((sum, { learned }) => sum + learned.expected, 0)
  return {
    ...Object.fromEntries(rows.map(({ name, part }) => [name, part])),
    placement_over_truth: Math.max(...rows.map(({ overTruth }) => overTruth)),
    placement_liars:
      run('shared', 0.6, { liars: LIAR_FRACTION }).meanMs / run('own', 0.6, { liars: LIAR_FRACTION }).meanMs,
    placement_equal: run('shared', 0.85, { equal: true }).meanMs / run('nothing', 0.85, { equal: true }).meanMs,
    placement_eta_held: held / expected
  }
}

export const bench: Bench = {
  measurements: [
    ...LOADS.map(({ name, goal }) => ratio(name, goal)),
    /** The job time divided by the time with perfect knowledge of speeds, at the worst of the three loads. */
    ratio('placement_over_truth', 1.15),
    /**
     * With 30% of providers faking the speed measurements in their bids: the job time divided by that of requesters
     * that trust only their own runs.
     */
    ratio('placement_liars', 1),
    ratio('placement_equal', 1),
    /** How far the actual coverage of the 90% prediction intervals is from 90%. */
    {
      name: 'placement_eta_off',
      unit: '1',
      goal: 0.03,
      better: 'less',
      pick: (runs) => Math.abs(pick(runs) - TARGET_COVERAGE)
    }
  ],
  async run(report) {
    const seeds: Array<Record<string, number>> = []
    for (let seed = 1; seed <= SEEDS; seed++) {
      seeds.push(measure(seed))
      report(`seed ${seed} of ${SEEDS}`)
    }
    const names = Object.keys(seeds[0] ?? {})
    const runs = Object.fromEntries(names.map((name) => [name, seeds.map((values) => values[name] ?? Number.NaN)]))
    for (const [name, values] of Object.entries(runs)) {
      const { value, low, high } = meanInterval(values)
      report(`${name}: ${value.toFixed(3)} (95% confidence interval ${low.toFixed(3)} to ${high.toFixed(3)})`)
    }
    return { ...runs, placement_eta_off: runs['placement_eta_held'] ?? [] }
  }
}
