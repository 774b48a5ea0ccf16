/** The tables and tiles of a report. */
import { metricOf } from '../sim/metrics/metrics.ts'
import type { ExperimentResult } from '../experiment/experiment.ts'
import { cellName } from '../experiment/cells.ts'
import type { Summary, SummaryCell, SummaryRow } from '../experiment/summary.ts'
import { intervalName, isHeadline, keyOf, nameOf, unitOf, withInterval } from '../experiment/table.ts'
import { escaped } from './svg.ts'
import { formatNumber, metricTitle, formatSpan } from '../experiment/format.ts'

/** The maximum number of sweep cells (parameter combinations) that a table shows as columns. */
const MAX_COLUMNS = 6
const MAX_TILES = 8

/** Tiles at the top of the report that show ratio metrics in large type, for an experiment with a single cell. */
export function headlineTiles({ cells }: Summary): string {
  const rows = cells[0]?.rows.filter(({ metric }) => metricOf(metric)?.kind === 'ratio').slice(0, MAX_TILES) ?? []
  const tiles = rows.map((row) => {
    const value = formatNumber(row.value)
    const spread = withInterval(row).slice(value.length + 1)
    const spreadHtml = spread === '' ? '' : `<i>${escaped(spread)}</i>`
    return `<div class="tile"><span>${escaped(metricTitle(row.metric))}</span><b>${escaped(value)}</b>${spreadHtml}</div>`
  })
  return tiles.length === 0 ? '' : `<div class="tiles">${tiles.join('')}</div>`
}

/** A table of the headline metrics, and a collapsed one with all metrics. */
export function cellTables(summary: Summary): string {
  const { cells } = summary
  const columns = cells.slice(0, MAX_COLUMNS)
  const truncationNote =
    cells.length > columns.length
      ? `<p>The first ${columns.length} of ${cells.length} cells; summary.json has all.</p>`
      : ''
  const allRows = [...new Map(cells.flatMap(({ rows }) => rows).map((row) => [keyOf(row), row])).values()]
  return `${truncationNote}${tableOf(allRows.filter(isHeadline), columns)}<details><summary>All ${allRows.length} figures</summary>${tableOf(allRows, columns)}</details>`
}

function tableOf(metricRows: readonly SummaryRow[], cells: readonly SummaryCell[]): string {
  const headers = cells.map(
    (cell) => cellName(cell) || `${intervalName(cell.seeds.length)} of ${cell.seeds.length} runs`
  )
  const body = metricRows.map((metricRow) => {
    const fields = cells.map(({ rows }) => {
      const row = rows.find((each) => keyOf(each) === keyOf(metricRow))
      return `<td class="n">${row === undefined ? '–' : escaped(withInterval(row))}</td>`
    })
    return `<tr><td>${escaped(nameOf(metricRow))}</td>${fields.join('')}<td>${escaped(unitOf(metricRow.unit))}</td><td class="what">${escaped(metricOf(metricRow.metric)?.what ?? '')}</td></tr>`
  })
  const head = headers.map((text) => `<th class="n">${escaped(text)}</th>`).join('')
  return `<div class="wide"><table><thead><tr><th>metric</th>${head}<th>unit</th><th>description</th></tr></thead><tbody>${body.join('')}</tbody></table></div>`
}

/** A collapsed table of all runs with their trace hashes. */
export function runTable({ outcomes }: ExperimentResult): string {
  const rows = outcomes.map(
    ({ cell, seed, traceHash, events, endedMs, wallMs, partial, violations }) =>
      `<tr><td class="n">${cell}</td><td class="n">${seed}</td><td><code>${traceHash}</code></td><td class="n">${events.toLocaleString('en-US')}</td><td class="n">${formatSpan(endedMs)}${partial ? ' (stopped)' : ''}</td><td class="n">${formatSpan(wallMs)}</td><td class="n">${violations.length}</td></tr>`
  )
  return `<details><summary>${outcomes.length} runs with their trace hashes</summary><div class="wide"><table><thead><tr><th class="n">cell</th><th class="n">seed</th><th>trace hash</th><th class="n">events</th><th class="n">virtual time</th><th class="n">wall time</th><th class="n">broken invariants</th></tr></thead><tbody>${rows.join('')}</tbody></table></div></details>`
}
