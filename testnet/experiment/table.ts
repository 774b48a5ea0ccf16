/**
 * Shows an experiment's summary as a table in the terminal. "Cell" means one parameter combination of the sweep, not a
 * table cell.
 */
import { type Column, fits, table, type TableSink } from '../../node/app/format/table.ts'
import type { Metric } from '../sim/metrics/metric.ts'
import { metricOf } from '../sim/metrics/metrics.ts'
import { formatNumber } from './format.ts'
import { cellName } from './cells.ts'
import { MIN_RUNS_FOR_INTERVAL } from './estimate.ts'
import type { Measurements, SummaryCell, SummaryRow } from './summary.ts'

/** Up to this many cells are shown as columns. With more, each cell gets its own row. */
const MAX_COLUMNS = 4
/** Metrics from a user's observer module are not in `METRICS`. Treat them as series, so that they are always shown. */
const OBSERVER_METRIC: Partial<Metric> = { kind: 'series' }
/** The statistics that summary tables show. The result files have all of them. */
const SHOWN_STATISTICS: ReadonlySet<string> = new Set(['value', 'mean', 'p50', 'p95'])

/** Whether summary tables show a row. Counters are shown only if they have a preferred direction (`better`). */
export function isHeadline({ metric, statistic }: Pick<SummaryRow, 'metric' | 'statistic'>): boolean {
  const { kind, better } = metricOf(metric) ?? OBSERVER_METRIC
  if (metric.includes('/'))
    return kind === 'series' || (/^(bytes|job_wait_by_size)/.test(metric) && statistic === 'mean')
  return SHOWN_STATISTICS.has(statistic) && (kind !== 'counter' || better !== undefined)
}

/**
 * Formats a mean with its interval (`0.987 ± 0.004`), or with its range if there are too few runs (`0.987 (0.98 to
 * 0.99)`). A value that is equal in all runs is shown alone, except that a ratio of 0 or 1 gets its bound: `1 (>
 * 0.9998)`.
 */
export function withInterval({
  value,
  low,
  high,
  least,
  most,
  bound
}: Omit<SummaryRow, 'metric' | 'statistic'>): string {
  const meanText = formatNumber(value)
  if (bound !== undefined)
    return `${meanText} (${value === 0 ? `< ${formatNumber(bound)}` : `> ${formatOneMinus(bound)}`})`
  if (least === most && least !== undefined) return meanText
  if (low === null || high === null) return `${meanText} (${formatNumber(least)} to ${formatNumber(most)})`
  return `${meanText} ± ${formatNumber((high - low) / 2)}`
}

/**
 * Formats 1 minus a bound, rounded down, with just enough digits to stay below 1: `0.99998` for a bound of 0.0000194.
 */
function formatOneMinus(bound: number): string {
  const decimals = Math.max(1, Math.ceil(-Math.log10(bound)))
  const scale = 10 ** decimals
  return (1 - Math.ceil(bound * scale - 1e-9) / scale).toFixed(decimals)
}

/** The header of the column of means. It depends on whether the number of runs allows a range or an interval. */
export function intervalName(runs: number): string {
  return runs === 1 ? 'mean' : runs < MIN_RUNS_FOR_INTERVAL ? 'mean (range)' : 'mean ± 95 %'
}

/**
 * A table of means with 95 % t confidence intervals. With one cell it has a row per metric; with several, a row per
 * statistic.
 */
export function summaryTable(sink: TableSink, { cells }: Measurements): string {
  const [firstCell] = cells
  if (firstCell !== undefined && cells.length === 1) return cellTable(sink, firstCell)
  const headlineRows = [
    ...new Map(cells.flatMap(({ rows }) => rows.filter(isHeadline)).map((row) => [keyOf(row), row])).values()
  ]
  const names = cells.map((cell) => cellName(cell))
  const runs = Math.max(...cells.map(({ seeds }) => seeds.length))
  const formatValue = (cell: number, key: string): string => {
    const row = cells[cell]?.rows.find((each) => keyOf(each) === key)
    return row === undefined ? '–' : withInterval(row)
  }
  if (cells.length <= MAX_COLUMNS) {
    const columns: Column[] = [{ head: 'metric' }, ...names.map((head) => ({ head, right: true })), { head: 'unit' }]
    const rows = headlineRows.map((row) => [
      nameOf(row),
      ...cells.map((_, cell) => formatValue(cell, keyOf(row))),
      unitOf(row.unit)
    ])
    const text = table({ colors: sink.colors }, columns, rows)
    if (fits(sink, text)) return text
  }
  const columns: Column[] = [
    { head: 'metric' },
    { head: 'cell' },
    { head: intervalName(runs), right: true },
    { head: 'unit', leaveOut: 3 }
  ]
  const rows = headlineRows.flatMap((row) =>
    cells.map((_, cell) => [
      cell === 0 ? nameOf(row) : '',
      names[cell] ?? '',
      formatValue(cell, keyOf(row)),
      unitOf(row.unit)
    ])
  )
  return table(sink, columns, rows)
}

function cellTable(sink: TableSink, { rows, seeds }: SummaryCell): string {
  const metrics = [...new Map(rows.filter(isHeadline).map((row) => [row.metric, row.unit]))]
  const formatValue = (metric: string, ...statistics: string[]): string => {
    const row = rows.find((each) => each.metric === metric && statistics.includes(each.statistic))
    return row === undefined ? '' : withInterval(row)
  }
  const columns: Column[] = [
    { head: `metric (${seeds.length} ${seeds.length === 1 ? 'run' : 'runs'})` },
    { head: intervalName(seeds.length), right: true },
    { head: 'p50', right: true, leaveOut: 2 },
    { head: 'p95', right: true, leaveOut: 1 },
    { head: 'unit', leaveOut: 3 }
  ]
  const lines = metrics.map(([metric, unit]) => [
    metric,
    formatValue(metric, 'value', 'mean'),
    formatValue(metric, 'p50'),
    formatValue(metric, 'p95'),
    unitOf(unit)
  ])
  return table(sink, columns, lines)
}

/** Identifies a row within its cell. */
export function keyOf({ metric, statistic }: Pick<SummaryRow, 'metric' | 'statistic'>): string {
  return `${metric}.${statistic}`
}

/** A row's display name, like `lookup_latency p50`. */
export function nameOf({ metric, statistic }: Pick<SummaryRow, 'metric' | 'statistic'>): string {
  return statistic === 'value' || metricOf(metric)?.kind === 'series' ? metric : `${metric} ${statistic}`
}

/** A unit for display. Dimensionless values have the unit `1`, which is omitted. */
export function unitOf(unit: string): string {
  return unit === '1' ? '' : unit
}
