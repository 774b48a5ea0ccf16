/** Shows a summary as a table in the terminal. */
import { type Column, fits, table, type TableSink } from '../../node/app/format/table.ts'
import type { Metric } from '../sim/metrics/metric.ts'
import { metricOf } from '../sim/metrics/metrics.ts'
import { formatNumber } from './format.ts'
import { cellName } from './cells.ts'
import { LEAST_RUNS } from './estimate.ts'
import type { Measurements, SummaryCell, SummaryRow } from './summary.ts'

/** Up to this many cells are columns. More cells are lines. */
const MAX_COLUMNS = 4
/**
 * Metrics of a user's observer module are not in `METRICS`. They are shown like a series, since the user wants to see
 * them.
 */
const OBSERVER_METRIC: Partial<Metric> = { kind: 'series' }
/** Statistics that tables for people show; files have all of them. */
const SHOWN_STATISTICS: ReadonlySet<string> = new Set(['value', 'mean', 'p50', 'p95'])

/** Whether tables for people show a row. They show a counter only if more or less of it is better. */
export function isHeadline({ metric, statistic }: Pick<SummaryRow, 'metric' | 'statistic'>): boolean {
  const { kind, better } = metricOf(metric) ?? OBSERVER_METRIC
  if (metric.includes('/')) return kind === 'series' || (metric.startsWith('bytes') && statistic === 'mean')
  return SHOWN_STATISTICS.has(statistic) && (kind !== 'counter' || better !== undefined)
}

/**
 * `0.987 ± 0.004` with enough runs for an interval, and `0.987 (0.98 to 0.99)` with fewer: the range. A value that all runs
 * share stands alone, and a ratio of 0 or 1 with its bound: `1 (> 0.9998)`.
 */
export function withInterval({
  value,
  low,
  high,
  least,
  most,
  bound
}: Omit<SummaryRow, 'metric' | 'statistic'>): string {
  const shown = formatNumber(value)
  if (bound !== undefined) return `${shown} (${value === 0 ? `< ${formatNumber(bound)}` : `> ${belowOne(bound)}`})`
  if (least === most && least !== undefined) return shown
  if (low === null || high === null)
    return least === undefined ? shown : `${shown} (${formatNumber(least)} to ${formatNumber(most ?? null)})`
  return `${shown} ± ${formatNumber((high - low) / 2)}`
}

/** `0.99998` for a bound of 0.0000194: as many digits as it takes to stay below 1, and never more than is known. */
function belowOne(bound: number): string {
  const decimals = Math.max(1, Math.ceil(-Math.log10(bound)))
  const scale = 10 ** decimals
  return (1 - Math.ceil(bound * scale - 1e-9) / scale).toFixed(decimals)
}

/** Says what stands beside the means of so many runs. */
export function intervalName(runs: number): string {
  return runs === 1 ? 'mean' : runs < LEAST_RUNS ? 'mean (range)' : 'mean ± 95 %'
}

/**
 * A table of means with 95 % t intervals. One cell has a line for each metric, several cells have one for each
 * statistic.
 */
export function summaryTable(sink: TableSink, { cells }: Measurements): string {
  const [only] = cells
  if (only !== undefined && cells.length === 1) return cellTable(sink, only)
  const keys = [
    ...new Map(cells.flatMap(({ rows }) => rows.filter(isHeadline)).map((row) => [keyOf(row), row])).values()
  ]
  const names = cells.map((cell) => cellName(cell))
  const runs = Math.max(...cells.map(({ seeds }) => seeds.length))
  const find = (cell: number, key: string): string => {
    const row = cells[cell]?.rows.find((each) => keyOf(each) === key)
    return row === undefined ? '–' : withInterval(row)
  }
  if (cells.length <= MAX_COLUMNS) {
    const columns: Column[] = [{ head: 'metric' }, ...names.map((head) => ({ head, right: true })), { head: 'unit' }]
    const rows = keys.map((row) => [nameOf(row), ...cells.map((_, cell) => find(cell, keyOf(row))), unitOf(row.unit)])
    const text = table({ colors: sink.colors }, columns, rows)
    if (fits(sink, text)) return text
  }
  const columns: Column[] = [
    { head: 'metric' },
    { head: 'cell' },
    { head: intervalName(runs), right: true },
    { head: 'unit', leaveOut: 3 }
  ]
  const rows = keys.flatMap((row) =>
    cells.map((_, cell) => [cell === 0 ? nameOf(row) : '', names[cell] ?? '', find(cell, keyOf(row)), unitOf(row.unit)])
  )
  return table(sink, columns, rows)
}

function cellTable(sink: TableSink, { rows, seeds }: SummaryCell): string {
  const metrics = [...new Map(rows.filter(isHeadline).map((row) => [row.metric, row.unit]))]
  const find = (metric: string, ...statistics: string[]): string => {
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
    find(metric, 'value', 'mean'),
    find(metric, 'p50'),
    find(metric, 'p95'),
    unitOf(unit)
  ])
  return table(sink, columns, lines)
}

/** Identifies a row within its cell. */
export function keyOf({ metric, statistic }: Pick<SummaryRow, 'metric' | 'statistic'>): string {
  return `${metric}.${statistic}`
}

/** A row's name for people, like `lookup_latency p50`. */
export function nameOf({ metric, statistic }: Pick<SummaryRow, 'metric' | 'statistic'>): string {
  return statistic === 'value' || metricOf(metric)?.kind === 'series' ? metric : `${metric} ${statistic}`
}

/** A unit for people. Values without a dimension have the unit `1`, which is not shown. */
export function unitOf(unit: string): string {
  return unit === '1' ? '' : unit
}
