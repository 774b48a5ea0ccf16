/**
 * Summarises the replications of each cell (one parameter combination of a sweep) as means with 95 % t confidence
 * intervals, or with the range if there are few runs. Intervals are computed over runs, never over events, which are
 * not independent.
 */
import type { Violation } from '../../protocol/checker/checker.ts'
import { metricOf } from '../sim/metrics/metrics.ts'
import { scalarsOf, STATISTICS } from '../sim/metrics/scalars.ts'
import type { MetricValues, Scalar } from '../sim/metrics/values.ts'
import type { Cell, SweepValue } from './cells.ts'
import { ruleOfThreeBound, estimate, type RunEstimate } from './estimate.ts'
import type { RunOutcome } from './outcome.ts'
import type { AdversaryFile, ScenarioFile } from './schema.ts'
import { parseFraction } from './units.ts'

export const SUMMARY_FORMAT = 'swarm-sim-summary/1'

/** One statistic of a cell across its runs. */
export interface SummaryRow extends RunEstimate {
  metric: string
  statistic: string
  unit: string
  /** For a ratio that is exactly 0 or 1 in all runs: its 95 % error bound, by the rule of three. */
  bound?: number
  /** The value of each replication; null if a run has none. */
  values: Array<number | null>
}

/** All values of one cell. */
export interface SummaryCell {
  cell: number
  parameters: Readonly<Record<string, SweepValue>>
  seeds: number[]
  rows: SummaryRow[]
}

/** The measured results. Nothing here depends on the machine, so the same runs produce identical output everywhere. */
export interface Measurements {
  format: typeof SUMMARY_FORMAT
  name: string
  description: string
  /** True if some runs are missing or were stopped early. */
  partial: boolean
  runs: { planned: number; finished: number }
  events: number
  /** `expected` is true if one of the cell's adversaries violates this invariant by design. */
  violations: Array<{ cell: number; seed: number; expected: boolean; violation: Violation }>
  cells: SummaryCell[]
}

/** Content of `summary.json`. */
export interface Summary extends Measurements {
  /** Caveats about metrics that could be misleading. */
  warnings: string[]
}

/**
 * The values of one run: counters, ratios, statistics of distributions, and the means of series over the measured
 * phase.
 */
export function runValues(metrics: MetricValues, measuredFromMs: number): Scalar[] {
  const series = Object.entries(metrics.series).map(([name, value]) => {
    const points = value.points.filter(([atMs]) => atMs >= measuredFromMs)
    return [name, { ...value, points }] as const
  })
  return scalarsOf({ ...metrics, series: Object.fromEntries(series) })
}

/** Names of series that have no value in the measured phase, so that no table shows them. Stopped runs do not count. */
export function unmeasuredSeries({ cells }: Measurements, outcomes: readonly RunOutcome[]): string[] {
  const metricsByCell = new Map(cells.map(({ cell, rows }) => [cell, new Set(rows.map(({ metric }) => metric))]))
  const missing = outcomes
    .filter(({ partial }) => !partial)
    .flatMap(({ cell, metrics }) => Object.keys(metrics.series).filter((name) => !metricsByCell.get(cell)?.has(name)))
  return [...new Set(missing)]
}

/**
 * Protocol invariants that adversaries violate by design. A double-booker leases a unit twice (I1), which also breaks
 * the ordering of lease epochs and the fencing of the older epoch (I2, I3). A hoarder keeps units reserved for too
 * long, through awards (accepted bids) that no requester's journal records (I8).
 */
const BROKEN_BY_DESIGN: Readonly<Partial<Record<AdversaryFile['kind'], readonly string[]>>> = {
  'double-booker': ['I1', 'I2', 'I3'],
  hoarder: ['I8']
}

function isExpected({ invariant }: Violation, file: ScenarioFile | undefined): boolean {
  return (
    file?.adversary?.some(
      (each) => 'part' in each && parseFraction(each.part) > 0 && BROKEN_BY_DESIGN[each.kind]?.includes(invariant)
    ) ?? false
  )
}

/**
 * Summarises the outcomes of an experiment.
 * @param planned the total number of runs planned
 */
export function summarize(
  { name, description = '' }: { name: string; description?: string | undefined },
  cells: readonly Cell[],
  outcomes: readonly RunOutcome[],
  planned: number,
  measuredFromMs: (cell: Cell) => number
): Measurements {
  const stopped = outcomes.some(({ partial }) => partial)
  return {
    format: SUMMARY_FORMAT,
    name,
    description,
    partial: stopped || outcomes.length < planned,
    runs: { planned, finished: outcomes.length },
    events: outcomes.reduce((sum, { events }) => sum + events, 0),
    violations: outcomes.flatMap(({ cell, seed, violations }) =>
      violations.map((violation) => ({ cell, seed, expected: isExpected(violation, cells[cell]?.file), violation }))
    ),
    cells: cells.flatMap((cell) => {
      const cellOutcomes = outcomes.filter((outcome) => outcome.cell === cell.index)
      if (cellOutcomes.length === 0) return []
      const seeds = cellOutcomes.map(({ seed }) => seed)
      return [
        {
          cell: cell.index,
          parameters: cell.parameters,
          seeds,
          rows: rowsOf(cellOutcomes, measuredFromMs(cell))
        }
      ]
    })
  }
}

function rowsOf(outcomes: readonly RunOutcome[], measuredFromMs: number): SummaryRow[] {
  const rowsByKey = new Map<string, Pick<SummaryRow, 'metric' | 'statistic' | 'unit' | 'values'>>()
  for (const [index, { metrics }] of outcomes.entries()) {
    for (const { metric, statistic, unit, value } of runValues(metrics, measuredFromMs)) {
      const key = `${metric}.${statistic}`
      const row = rowsByKey.get(key) ?? { metric, statistic, unit, values: outcomes.map(() => null) }
      row.values[index] = value
      rowsByKey.set(key, row)
    }
  }
  const runs = outcomes.map(({ metrics }) => metrics)
  return [...rowsByKey.values()]
    .map((row) => withEstimate(row, isRatioOfTimes(row.metric) ? [] : runs))
    .sort(compareRows)
}

/** Milliseconds are no independent trials, so the rule of three does not hold for them. */
function isRatioOfTimes(metric: string): boolean {
  return metricOf(metric)?.under?.some((name) => name.endsWith('_ms')) === true
}

function withEstimate(
  { metric, statistic, unit, values }: Pick<SummaryRow, 'metric' | 'statistic' | 'unit' | 'values'>,
  runs: readonly MetricValues[]
): SummaryRow {
  const estimated = estimate(values.filter((one) => one !== null))
  const bound = estimated.least === estimated.most ? ruleOfThreeBound(metric, estimated.value, runs) : undefined
  return { metric, statistic, unit, ...estimated, ...(bound === undefined ? {} : { bound }), values }
}

/** Sorts rows by kind of metric, ratios first and counters last, then by name, then by statistic. */
function compareRows(a: SummaryRow, b: SummaryRow): number {
  const sortKey = ({ metric, statistic }: SummaryRow): string => {
    const kind = metricOf(metric)?.kind ?? 'counter'
    const kindOrder = ['ratio', 'fairness', 'distribution', 'series', 'counter'].indexOf(kind)
    const statisticOrder = (STATISTICS as readonly string[]).indexOf(statistic)
    return `${kindOrder} ${metric} ${String(statisticOrder + 1).padStart(2, '0')}`
  }
  const left = sortKey(a)
  const right = sortKey(b)
  return left < right ? -1 : left > right ? 1 : 0
}
