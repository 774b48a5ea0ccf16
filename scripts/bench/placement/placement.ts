/**
 * `placement_*`: how long jobs take with what requesters know of speeds, as part of the time without it, when all GPUs
 * counted as equally fast and a hash decided. Every ranking gets the same jobs, in a market in virtual time.
 */
import { meanInterval } from '../../../testnet/sim/math/statistics.ts'
import type { Bench, MeasurementSpec } from '../bench.ts'
import { type Knowledge, type MarketOptions, type MarketResult, runMarket } from './market.ts'

const SEEDS = 15
const LIARS = 0.3
/** The part of the expected times that should hold. */
const HOLD = 0.9

const LOADS = [
  { name: 'placement_time_030', load: 0.3, goal: 0.45 },
  { name: 'placement_time_060', load: 0.6, goal: 0.6 },
  { name: 'placement_time_085', load: 0.85, goal: 0.75 }
] as const

const pick = (runs: number[]): number => meanInterval(runs).value
const ratio = (name: string, goal: number): MeasurementSpec => ({ name, unit: '1', goal, better: 'less', pick })

/** The values of one seed, by measurement. */
function measure(seed: number): Record<string, number> {
  const run = (knows: Knowledge, load: number, own: Partial<MarketOptions> = {}): MarketResult =>
    runMarket({ seed, knows, load, ...own })
  const rows = LOADS.map(({ name, load }) => {
    const before = run('nothing', load)
    const learned = run('shared', load)
    const truth = run('truth', load)
    return { name, learned, part: learned.meanMs / before.meanMs, overTruth: learned.meanMs / truth.meanMs }
  })
  const held = rows.reduce((sum, { learned }) => sum + learned.held, 0)
  const expected = rows.reduce((sum, { learned }) => sum + learned.expected, 0)
  return {
    ...Object.fromEntries(rows.map(({ name, part }) => [name, part])),
    placement_over_truth: Math.max(...rows.map(({ overTruth }) => overTruth)),
    placement_liars: run('shared', 0.6, { liars: LIARS }).meanMs / run('own', 0.6, { liars: LIARS }).meanMs,
    placement_equal: run('shared', 0.85, { equal: true }).meanMs / run('nothing', 0.85, { equal: true }).meanMs,
    placement_eta_held: held / expected
  }
}

export const bench: Bench = {
  measurements: [
    ...LOADS.map(({ name, goal }) => ratio(name, goal)),
    /** Over the time with all speeds known, at the worst of the three loads. */
    ratio('placement_over_truth', 1.15),
    /** If 30 % of the providers show false notes: over the time of requesters that believe only what they see. */
    ratio('placement_liars', 1),
    ratio('placement_equal', 1),
    /** How far the part of jobs that took as long as nine in ten should is from 90 %. */
    { name: 'placement_eta_off', unit: '1', goal: 0.03, better: 'less', pick: (runs) => Math.abs(pick(runs) - HOLD) }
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
