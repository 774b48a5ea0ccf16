/**
 * Summarises the replications of each cell: means with 95 % t intervals, or the range of few runs. Intervals are over runs
 * and never over events, which are not independent.
 */
import type { Violation } from '../../protocol/checker/checker.ts'
import { metricOf } from '../sim/metrics/metrics.ts'
import { scalarsOf, STATISTICS } from '../sim/metrics/scalars.ts'
import type { MetricValues, Scalar } from '../sim/metrics/values.ts'
import { EDITION, type Edition } from '../sim/edition.ts'
import type { Cell, SweepValue } from './cells.ts'
import { boundOf, estimate, type RunEstimate } from './estimate.ts'
import type { RunOutcome } from './outcome.ts'
import type { AdversaryFile, ScenarioFile } from './schema.ts'
import { part } from './units.ts'

export const SUMMARY_FORMAT = 'swarm-sim-summary/1'

/** One value of a cell over its runs. Results of the first edition have no range. */
export interface SummaryRow extends Omit<RunEstimate, 'least' | 'most'>, Partial<Pick<RunEstimate, 'least' | 'most'>> {
  metric: string
  statistic: string
  unit: string
  /** For a ratio that is 0 or 1 in all runs: the true one may be this far away (see `boundOf`). */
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

/**
 * What the runs measured. Nothing in it depends on the machine, so that the same runs give the same text everywhere.
 */
export interface Measurements {
  format: typeof SUMMARY_FORMAT
  name: string
  description: string
  /** Runs are missing or were stopped. */
  partial: boolean
  runs: { planned: number; finished: number }
  events: number
  /** `expected`: an adversary of the cell breaks this invariant by design. */
  violations: Array<{ cell: number; seed: number; expected: boolean; violation: Violation }>
  cells: SummaryCell[]
}

/** Content of `summary.json`. */
export interface Summary extends Measurements {
  /** What could mislead a reader of the metrics. */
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
  const shown = new Map(cells.map(({ cell, rows }) => [cell, new Set(rows.map(({ metric }) => metric))]))
  const missing = outcomes
    .filter(({ partial }) => !partial)
    .flatMap(({ cell, metrics }) => Object.keys(metrics.series).filter((name) => !shown.get(cell)?.has(name)))
  return [...new Set(missing)]
}

/**
 * Invariants that adversaries break by design. A double-booker leases a unit twice, which also breaks the order of
 * epochs and what is done under the older epoch. A hoarder keeps holds for too long, for awards that are in no journal.
 */
const BROKEN_BY_DESIGN: Readonly<Partial<Record<AdversaryFile['kind'], readonly string[]>>> = {
  'double-booker': ['I1', 'I2', 'I3'],
  hoarder: ['I8']
}

function isExpected({ invariant }: Violation, file: ScenarioFile | undefined): boolean {
  return (
    file?.adversary?.some(
      (each) => 'part' in each && part(each.part) > 0 && BROKEN_BY_DESIGN[each.kind]?.includes(invariant)
    ) ?? false
  )
}

/** Summarises the outcomes of an experiment. @param planned number of runs if none is missing */
export function summarize(
  { name, description = '' }: { name: string; description?: string | undefined },
  cells: readonly Cell[],
  outcomes: readonly RunOutcome[],
  planned: number,
  measuredFromMs: (cell: Cell) => number,
  edition = EDITION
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
      const own = outcomes.filter((outcome) => outcome.cell === cell.index)
      if (own.length === 0) return []
      const seeds = own.map(({ seed }) => seed)
      return [
        { cell: cell.index, parameters: cell.parameters, seeds, rows: rowsOf(own, measuredFromMs(cell), edition) }
      ]
    })
  }
}

function rowsOf(outcomes: readonly RunOutcome[], measuredFromMs: number, edition: Edition): SummaryRow[] {
  const found = new Map<string, Pick<SummaryRow, 'metric' | 'statistic' | 'unit' | 'values'>>()
  for (const [index, { metrics }] of outcomes.entries()) {
    for (const { metric, statistic, unit, value } of runValues(metrics, measuredFromMs)) {
      const key = `${metric}.${statistic}`
      const row = found.get(key) ?? { metric, statistic, unit, values: outcomes.map(() => null) }
      row.values[index] = value
      found.set(key, row)
    }
  }
  const runs = outcomes.map(({ metrics }) => metrics)
  return [...found.values()]
    .map((row) => (edition === 1 ? firstEdition(row) : withEstimate(row, runs)))
    .sort(compareRows)
}

function withEstimate(
  { metric, statistic, unit, values }: Pick<SummaryRow, 'metric' | 'statistic' | 'unit' | 'values'>,
  runs: readonly MetricValues[]
): SummaryRow {
  const made = estimate(values.filter((one) => one !== null))
  const bound = made.least === made.most ? boundOf(metric, made.value, runs) : undefined
  return { metric, statistic, unit, ...made, ...(bound === undefined ? {} : { bound }), values }
}

/** As edition 1 has it: an interval from two runs on, and no range. The order of the fields counts too. */
function firstEdition({
  metric,
  statistic,
  unit,
  values
}: Pick<SummaryRow, 'metric' | 'statistic' | 'unit' | 'values'>): SummaryRow {
  const { value, low, high, n } = estimate(
    values.filter((one) => one !== null),
    2
  )
  return { metric, statistic, unit, value, low, high, n, values }
}

/** Sorts rows by kind of metric, ratios first and counters last, then by name, then by statistic. */
function compareRows(a: SummaryRow, b: SummaryRow): number {
  const rank = ({ metric, statistic }: SummaryRow): string => {
    const kind = metricOf(metric)?.kind ?? 'counter'
    const first = ['ratio', 'fairness', 'distribution', 'series', 'counter'].indexOf(kind)
    const place = (STATISTICS as readonly string[]).indexOf(statistic)
    return `${first} ${metric} ${String(place + 1).padStart(2, '0')}`
  }
  const left = rank(a)
  const right = rank(b)
  return left < right ? -1 : left > right ? 1 : 0
}
