/** `metrics.csv`: one line per value per run ("tidy data"), the layout that suits pandas and R best. */
import type { Cell } from './cells.ts'
import type { RunOutcome } from './outcome.ts'
import { runValues } from './summary.ts'

/**
 * The leading columns. `cell` is the index of the sweep's parameter combination, and `rep` that of the replication. `t`
 * is seconds since the run began, and is empty for values that cover the entire run.
 */
const HEADER = 'cell,rep,t,metric,value,seed'

/** Yields the header and all rows, with a column for each swept field. A distribution's values are `name.statistic`. */
export function* metricsCsvLines(
  outcomes: readonly RunOutcome[],
  measuredFromMs: (cell: number) => number,
  cells: ReadonlyArray<Pick<Cell, 'parameters'>>
): Generator<string> {
  const fields = Object.keys(cells[0]?.parameters ?? {})
  yield [HEADER, ...fields.map(quoteCsv)].join()
  for (const { cell, rep, seed, metrics } of outcomes) {
    const sweptValues = fields.map((field) => quoteCsv(String(cells[cell]?.parameters[field] ?? '')))
    const extraColumns = `,${[seed, ...sweptValues].join()}`
    const withoutSeries = { ...metrics, series: {} }
    for (const { metric, statistic, value } of runValues(withoutSeries, measuredFromMs(cell)))
      yield `${cell},${rep},,${quoteCsv(statistic === 'value' ? metric : `${metric}.${statistic}`)},${value}${extraColumns}`
    for (const [metric, { points }] of Object.entries(metrics.series))
      for (const [atMs, value] of points) yield `${cell},${rep},${atMs / 1000},${metric},${value}${extraColumns}`
  }
}

/** Quotes a CSV field if needed. Swept values may contain commas, like `weibull(0.6, 3h)`. */
function quoteCsv(text: string): string {
  return /[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text
}
