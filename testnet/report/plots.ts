/**
 * Chooses the plots of a report: all series, all distributions and, for sweeps, the values that differ between cells.
 */
import { leastClearDifference } from '../sim/math/statistics.ts'
import { METRICS, metricOf } from '../sim/metrics/metrics.ts'
import { shortNames } from '../experiment/cells.ts'
import type { Experiment } from '../experiment/experiment.ts'
import type { Summary, SummaryRow } from '../experiment/summary.ts'
import { isHeadline, keyOf, nameOf } from '../experiment/table.ts'
import { bucketCard, card, cdfCard, type Group, labelledCdfCard, seriesCard, sweepCard } from './cards.ts'
import type { Stretch } from './frame.ts'
import { heatMap } from './heat.ts'
import { formatNumber, metricTitle, displayUnit } from '../experiment/format.ts'

/** Cards of all series and distributions, in the order of `METRICS`. */
export function plotCards(
  groups: readonly Group[],
  stretches: readonly Stretch[]
): { series: string[]; distributions: string[] } {
  const outcomes = groups.flatMap((group) => group.outcomes)
  const names = (kind: 'series' | 'distributions'): string[] =>
    [...new Set(outcomes.flatMap(({ metrics }) => Object.keys(metrics[kind])))].sort(inOrder)
  const series = names('series').filter((name) => !name.includes('/'))
  const distributions = names('distributions')
  const labels = new Map<string, string[]>()
  for (const name of distributions) {
    const [base = '', label] = name.split('/')
    if (label !== undefined) labels.set(base, [...(labels.get(base) ?? []), label])
  }
  const own = distributions.filter((name) => !name.includes('/') && !labels.has(name))
  const byLabel = [...labels].map(([metric, all]) => {
    const isNumbered = all.every((label) => /^\d+$/.test(label))
    const { outcomes: first, name: cell } = groups[0] as Group
    const whose = groups.length > 1 ? ` First cell only: ${cell}.` : ''
    return isNumbered ? bucketCard(metric, all, first, whose) : labelledCdfCard(metric, all, first, whose)
  })
  return {
    series: series.map((name) => seriesCard(name, groups, stretches)).filter((made) => made !== ''),
    distributions: [...own.map((name) => cdfCard(name, groups)), ...byLabel].filter((made) => made !== '')
  }
}

/** A sweep has plots of this many values at most. The tables have all of them. */
const MAX_SWEPT = 12

/** Plots of a sweep: heat maps of the means if two fields were swept, else boxes over the runs of each cell. */
export function sweepCards({ cells }: Experiment, summary: Summary): string[] {
  if (summary.cells.length < 2) return []
  const fields = [...new Set(cells.flatMap(({ cell }) => Object.keys(cell.parameters)))].filter(
    (field) => new Set(cells.map(({ cell }) => cell.parameters[field])).size > 1
  )
  const shown = (row: SummaryRow): boolean =>
    isHeadline(row) && !row.metric.includes('/') && !row.statistic.startsWith('p')
  const isTraffic = ({ metric }: SummaryRow): number => Number(metric.startsWith('bytes'))
  const rows = summary.cells[0]?.rows.filter(shown).toSorted((a, b) => isTraffic(a) - isTraffic(b)) ?? []
  const moving = rows.filter((row) => moves(row, summary)).slice(0, MAX_SWEPT)
  const isGrid = fields.length === 2 && isComplete(summary, fields as [string, string])
  return moving.map((row) => (isGrid ? heat(row, summary, fields as [string, string]) : boxes(row, summary, fields)))
}

function boxes(row: SummaryRow, summary: Summary, fields: readonly string[]): string {
  const own = summary.cells.map(({ parameters, rows }) => ({
    name: fields.map((field) => String(parameters[field])).join(', '),
    values: find(rows, row)?.values.filter((value) => value !== null) ?? []
  }))
  const what = metricOf(row.metric)?.what ?? ''
  return sweepCard(
    metricTitle(nameOf(row)),
    row.unit,
    `${what} One value for each run.`,
    own,
    [...shortNames(fields).values()].join(', ')
  )
}

function heat(row: SummaryRow, summary: Summary, [down, across]: [string, string]): string {
  const values = (field: string): string[] => [
    ...new Set(summary.cells.map(({ parameters }) => String(parameters[field])))
  ]
  const rows = values(down)
  const columns = values(across)
  const { unit, factor } = displayUnit(
    row.unit,
    Math.max(...summary.cells.map((cell) => find(cell.rows, row)?.value ?? 0))
  )
  const at = (r: number, c: number): SummaryRow | undefined => {
    const cell = summary.cells.find(
      ({ parameters }) => String(parameters[down]) === rows[r] && String(parameters[across]) === columns[c]
    )
    return find(cell?.rows ?? [], row)
  }
  const value = (r: number, c: number): number | null => {
    const found = at(r, c)?.value
    return found === undefined ? null : found / factor
  }
  const spread = (r: number, c: number): string => {
    const found = at(r, c)
    if (found === undefined || found.least === found.most) return ''
    const shown = (each: number): string => formatNumber(each / factor)
    const { low, high, least = 0, most = 0 } = found
    return low === null || high === null ? `${shown(least)} to ${shown(most)}` : `± ${shown((high - low) / 2)}`
  }
  const noise = noiseOf(row, summary)
  const names = shortNames([down, across])
  const name = `${metricTitle(nameOf(row))}${unit === '' ? '' : `, ${unit}`}`
  return card(
    name,
    `${metricOf(row.metric)?.what ?? ''} Values of the same color may differ by chance alone.`,
    heatMap({
      name,
      xName: names.get(across) ?? across,
      yName: names.get(down) ?? down,
      columns,
      rows,
      value,
      spread,
      noise: noise === undefined ? noise : noise / factor
    })
  )
}

/** By how much two cells must differ to differ by more than chance, from the replications that all cells have. */
function noiseOf(row: SummaryRow, { cells }: Summary): number | undefined {
  const lists = cells.map(({ rows }) => find(rows, row)?.values ?? [])
  const isWhole = (run: number): boolean => lists.every((values) => typeof values[run] === 'number')
  return leastClearDifference(
    lists.map((values) => values.filter((value, run) => value !== null && isWhole(run)) as number[])
  )
}

function isComplete({ cells }: Summary, [down, across]: [string, string]): boolean {
  const count = (field: string): number => new Set(cells.map(({ parameters }) => parameters[field])).size
  return count(down) * count(across) === cells.length
}

function moves(row: SummaryRow, { cells }: Summary): boolean {
  return new Set(cells.map(({ rows }) => find(rows, row)?.value)).size > 1
}

function find(rows: readonly SummaryRow[], row: SummaryRow): SummaryRow | undefined {
  return rows.find((each) => keyOf(each) === keyOf(row))
}

const ORDER = Object.keys(METRICS)

/** Sorts metrics in the order of `METRICS`, with those of observer modules last. */
function inOrder(a: string, b: string): number {
  const place = (name: string): number =>
    (ORDER.indexOf(name.split('/')[0] ?? '') + ORDER.length + 1) % (ORDER.length + 1)
  return place(a) - place(b) || (a < b ? -1 : 1)
}
