/**
 * Chooses the plots of a report: all series, all distributions and, for sweeps, the values that differ between cells
 * (parameter combinations). A card is a plot with a title and a caption, as HTML.
 */
import { leastSignificantDifference } from '../sim/math/statistics.ts'
import { METRICS, metricOf } from '../sim/metrics/metrics.ts'
import { shortNames } from '../experiment/cells.ts'
import type { Experiment } from '../experiment/experiment.ts'
import type { Summary, SummaryRow } from '../experiment/summary.ts'
import { isHeadline, keyOf, nameOf } from '../experiment/table.ts'
import { bucketCard, card, cdfCard, type Group, labelledCdfCard, seriesCard, sweepCard } from './cards.ts'
import type { ShadedRange } from './frame.ts'
import { heatMap } from './heat.ts'
import { formatNumber, metricTitle, displayUnit } from '../experiment/format.ts'
import { GROUPED_METRICS } from '../sim/metrics/scheduling.ts'

/** Cards of all series and distributions, in the order of `METRICS`. */
export function plotCards(
  groups: readonly Group[],
  shadedRanges: readonly ShadedRange[]
): { series: string[]; distributions: string[] } {
  const outcomes = groups.flatMap((group) => group.outcomes)
  const names = (kind: 'series' | 'distributions'): string[] =>
    [...new Set(outcomes.flatMap(({ metrics }) => Object.keys(metrics[kind])))].sort(compareMetrics)
  const series = names('series').filter((name) => !name.includes('/'))
  const distributions = names('distributions')
  const labels = new Map<string, string[]>()
  for (const name of distributions) {
    const [base = '', label] = name.split('/')
    if (label !== undefined && !(base in GROUPED_METRICS)) labels.set(base, [...(labels.get(base) ?? []), label])
  }
  const unlabelled = distributions.filter((name) => !name.includes('/') && !labels.has(name))
  const byLabel = [...labels].map(([metric, metricLabels]) => {
    const isNumbered = metricLabels.every((label) => /^\d+$/.test(label))
    const { outcomes: firstCellOutcomes, name: cell } = groups[0] as Group
    const captionSuffix = groups.length > 1 ? ` First cell only: ${cell}.` : ''
    return isNumbered
      ? bucketCard(metric, metricLabels, firstCellOutcomes, captionSuffix)
      : labelledCdfCard(metric, metricLabels, firstCellOutcomes, captionSuffix)
  })
  return {
    series: series.map((name) => seriesCard(name, groups, shadedRanges)).filter((html) => html !== ''),
    distributions: [...unlabelled.map((name) => cdfCard(name, groups)), ...byLabel].filter((html) => html !== '')
  }
}

/** The maximum number of values that get a sweep plot. The tables show all of them. */
const MAX_SWEEP_PLOTS = 12

/** Plots of a sweep: heat maps of the means if two fields were swept, else boxes over the runs of each cell. */
export function sweepCards({ cells }: Experiment, summary: Summary): string[] {
  if (summary.cells.length < 2) return []
  const fields = [...new Set(cells.flatMap(({ cell }) => Object.keys(cell.parameters)))].filter(
    (field) => new Set(cells.map(({ cell }) => cell.parameters[field])).size > 1
  )
  const isPlotted = (row: SummaryRow): boolean =>
    isHeadline(row) && !row.metric.includes('/') && !row.statistic.startsWith('p')
  const isTraffic = ({ metric }: SummaryRow): number => Number(metric.startsWith('bytes'))
  const rows = summary.cells[0]?.rows.filter(isPlotted).toSorted((a, b) => isTraffic(a) - isTraffic(b)) ?? []
  const varyingRows = rows.filter((row) => variesAcrossCells(row, summary)).slice(0, MAX_SWEEP_PLOTS)
  const isGrid = fields.length === 2 && isFullGrid(summary, fields as [string, string])
  return varyingRows.map((row) =>
    isGrid ? heatMapCard(row, summary, fields as [string, string]) : boxPlotCard(row, summary, fields)
  )
}

function boxPlotCard(row: SummaryRow, summary: Summary, fields: readonly string[]): string {
  const valuesByCell = summary.cells.map(({ parameters, rows }) => ({
    name: fields.map((field) => String(parameters[field])).join(', '),
    values: findMatchingRow(rows, row)?.values.filter((value) => value !== null) ?? []
  }))
  const description = metricOf(row.metric)?.what ?? ''
  return sweepCard(
    metricTitle(nameOf(row)),
    row.unit,
    `${description} One value for each run.`,
    valuesByCell,
    [...shortNames(fields).values()].join(', ')
  )
}

function heatMapCard(row: SummaryRow, summary: Summary, [rowField, columnField]: [string, string]): string {
  const values = (field: string): string[] => [
    ...new Set(summary.cells.map(({ parameters }) => String(parameters[field])))
  ]
  const rows = values(rowField)
  const columns = values(columnField)
  const { unit, factor } = displayUnit(
    row.unit,
    Math.max(...summary.cells.map((cell) => findMatchingRow(cell.rows, row)?.value ?? 0))
  )
  const summaryRowAt = (r: number, c: number): SummaryRow | undefined => {
    const cell = summary.cells.find(
      ({ parameters }) => String(parameters[rowField]) === rows[r] && String(parameters[columnField]) === columns[c]
    )
    return findMatchingRow(cell?.rows ?? [], row)
  }
  const value = (r: number, c: number): number | null => {
    const found = summaryRowAt(r, c)?.value
    return found === undefined ? null : found / factor
  }
  const spread = (r: number, c: number): string => {
    const found = summaryRowAt(r, c)
    if (found === undefined || found.least === found.most) return ''
    const formatScaled = (each: number): string => formatNumber(each / factor)
    const { low, high, least = 0, most = 0 } = found
    return low === null || high === null
      ? `${formatScaled(least)} to ${formatScaled(most)}`
      : `± ${formatScaled((high - low) / 2)}`
  }
  const noise = noiseOf(row, summary)
  const names = shortNames([rowField, columnField])
  const name = `${metricTitle(nameOf(row))}${unit === '' ? '' : `, ${unit}`}`
  return card(
    name,
    `${metricOf(row.metric)?.what ?? ''} Values of the same color may differ by chance alone.`,
    heatMap({
      name,
      xName: names.get(columnField) ?? columnField,
      yName: names.get(rowField) ?? rowField,
      columns,
      rows,
      value,
      spread,
      noise: noise === undefined ? noise : noise / factor
    })
  )
}

/**
 * The smallest statistically significant difference between two cells, computed from the replications that all cells
 * have.
 */
function noiseOf(row: SummaryRow, { cells }: Summary): number | undefined {
  const lists = cells.map(({ rows }) => findMatchingRow(rows, row)?.values ?? [])
  const isInAllCells = (run: number): boolean => lists.every((values) => typeof values[run] === 'number')
  return leastSignificantDifference(
    lists.map((values) => values.filter((value, run) => value !== null && isInAllCells(run)) as number[])
  )
}

function isFullGrid({ cells }: Summary, [rowField, columnField]: [string, string]): boolean {
  const count = (field: string): number => new Set(cells.map(({ parameters }) => parameters[field])).size
  return count(rowField) * count(columnField) === cells.length
}

function variesAcrossCells(row: SummaryRow, { cells }: Summary): boolean {
  return new Set(cells.map(({ rows }) => findMatchingRow(rows, row)?.value)).size > 1
}

function findMatchingRow(rows: readonly SummaryRow[], row: SummaryRow): SummaryRow | undefined {
  return rows.find((each) => keyOf(each) === keyOf(row))
}

const METRIC_ORDER = Object.keys(METRICS)

/** Sorts metrics in the order of `METRICS`, with those of observer modules last. */
function compareMetrics(a: string, b: string): number {
  const rank = (name: string): number =>
    (METRIC_ORDER.indexOf(name.split('/')[0] ?? '') + METRIC_ORDER.length + 1) % (METRIC_ORDER.length + 1)
  return rank(a) - rank(b) || (a < b ? -1 : 1)
}
