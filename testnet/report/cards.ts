/** The cards of a report: plots of what the runs measured, with title and caption. */
import { quantile } from '../sim/math/statistics.ts'
import { metricOf } from '../sim/metrics/metrics.ts'
import type { DistributionValue } from '../sim/metrics/values.ts'
import { band } from '../experiment/estimate.ts'
import type { RunOutcome } from '../experiment/outcome.ts'
import { type Box, boxPlot } from './box.ts'
import type { Stretch } from './frame.ts'
import { type Line, linePlot, type Point } from './line.ts'
import { escaped } from './svg.ts'
import { formatNumber, metricTitle, displayUnit } from '../experiment/format.ts'

/** The runs of one cell, and the cell's name in the report. */
export interface Group {
  name: string
  outcomes: readonly RunOutcome[]
}

/** A card of the page. */
export function card(title: string, what: string, svg: string): string {
  return `<figure class="card"><figcaption>${escaped(title)}<small>${escaped(what)}</small></figcaption>${svg}</figure>`
}

/** The name of an axis: the metric and its unit, like `lookup latency, ms`. */
function axis(metric: string): string {
  const unit = metricOf(metric)?.unit ?? ''
  const name = metricTitle(metric.split('/')[0] ?? metric)
  return unit === '1' || unit === '' ? name : `${name}, ${unit}`
}

/**
 * The smallest and largest value that a metric can have, so that intervals in a plot do not exceed them. A part ends at
 * 1, and no metric of Swarm is negative. Nothing is known of metrics of observer modules.
 */
export function rangeOf(metric: string): { least: number; most: number } {
  const unit = metricOf(metric)?.unit
  return { least: unit === undefined ? -Infinity : 0, most: unit === '1' ? 1 : Infinity }
}

/**
 * A series over the time of the run: the mean over runs, with its 95 % interval as a band. A single cell also has a line
 * for each label, such as a class of nodes. With several cells there would be too many.
 */
export function seriesCard(metric: string, groups: readonly Group[], stretches: readonly Stretch[]): string {
  const labels = labelsOf(metric, groups)
  const isByLabel = groups.length === 1 && labels.length > 0
  const lines = groups.flatMap(({ name, outcomes }) =>
    (isByLabel ? ['', ...labels] : ['']).flatMap((label) => {
      const points = seriesPoints(label === '' ? metric : `${metric}/${label}`, outcomes)
      return points.length < 2 ? [] : [{ name: isByLabel ? label || 'all' : name, points }]
    })
  )
  if (lines.length === 0) return ''
  const whose = labels.length > 0 && !isByLabel ? ' Only the total is shown.' : ''
  const plot = {
    name: metricTitle(metric),
    xName: 'simulated time',
    yName: axis(metric),
    lines,
    xKind: 'time' as const,
    stretches
  }
  return card(metricTitle(metric), `${metricOf(metric)?.what ?? ''}${whose}`, linePlot(plot))
}

function labelsOf(metric: string, groups: readonly Group[]): string[] {
  const names = groups.flatMap(({ outcomes }) => outcomes.flatMap(({ metrics }) => Object.keys(metrics.series)))
  return [...new Set(names)]
    .filter((name) => name.startsWith(`${metric}/`))
    .map((name) => name.slice(metric.length + 1))
}

function seriesPoints(metric: string, outcomes: readonly RunOutcome[]): Point[] {
  const byTime = new Map<number, number[]>()
  for (const { metrics } of outcomes) {
    for (const [atMs, value] of metrics.series[metric]?.points ?? []) {
      const there = byTime.get(atMs)
      if (there === undefined) byTime.set(atMs, [value])
      else there.push(value)
    }
  }
  const possible = rangeOf(metric)
  return [...byTime].sort(([a], [b]) => a - b).map(([x, values]) => ({ x, ...band(values, possible) }))
}

/** Points of the line of a distribution function. */
const CDF_POINTS = 120

/** The distribution function of a metric: the mean over runs, with its 95 % interval as a band. */
export function cdfCard(metric: string, groups: readonly Group[]): string {
  const found = groups.flatMap(({ name, outcomes }) => {
    const values = outcomes.flatMap(({ metrics }) => metrics.distributions[metric] ?? []).filter(({ n }) => n > 0)
    return values.length === 0 ? [] : [{ name, values }]
  })
  return cdfPlot(metric, found)
}

/**
 * A metric that has one distribution for each label, such as traffic by class, in one plot.
 * @param whose is added to the caption
 */
export function labelledCdfCard(
  metric: string,
  labels: readonly string[],
  outcomes: readonly RunOutcome[],
  whose: string
): string {
  const found = labels.flatMap((name) => {
    const values = outcomes
      .flatMap(({ metrics }) => metrics.distributions[`${metric}/${name}`] ?? [])
      .filter(({ n }) => n > 0)
    return values.length === 0 ? [] : [{ name, values }]
  })
  return cdfPlot(metric, found, whose)
}

function cdfPlot(
  metric: string,
  found: ReadonlyArray<{ name: string; values: readonly DistributionValue[] }>,
  whose = ''
): string {
  const all = found.flatMap(({ values }) => values)
  const low = Math.min(...all.map(({ min }) => min ?? 0))
  const most = Math.max(...all.map(({ max }) => max ?? 0))
  if (all.length === 0 || !(most > low)) return ''
  const isWhole = most <= 64 && all.every(({ cdf }) => cdf.every(([value]) => Number.isInteger(value)))
  const middle = Math.min(...all.map(({ p50 }) => p50 ?? most))
  const tail = 1.5 * Math.max(...all.map(({ p99 }) => p99 ?? most))
  // One outlier would squeeze all other values into the left edge.
  const high = !isWhole && most > 2 * tail && tail > low ? tail : most
  const isLog = !isWhole && middle > 0 && high / middle > 20
  const xs = isWhole ? wholes(low, high) : spread(isLog ? Math.max(low, middle / 1000) : low, high, isLog)
  const { unit, factor } = displayUnit(metricOf(metric)?.unit ?? '', high)
  const lines: Line[] = found.map(({ name, values }) => ({
    name,
    points: xs.map((x) => ({ ...cdfPoint(x, values), x: x / factor }))
  }))
  const cut = high < most ? ` (the largest is ${formatNumber(most / factor)})` : ''
  const plot = {
    name: metricTitle(metric),
    xName: `${unit === '' ? metricTitle(metric) : `${metricTitle(metric)}, ${unit}`}${cut}`,
    yName: 'fraction of total',
    lines,
    xKind: isLog ? ('log' as const) : ('linear' as const),
    isPart: true,
    isStepped: isWhole
  }
  return card(metricTitle(metric), `${metricOf(metric)?.what ?? ''}${whose}`, linePlot(plot))
}

function cdfPoint(x: number, values: readonly DistributionValue[]): Point {
  const parts = values.map(({ cdf }) => partUpTo(x, cdf))
  return { x, ...band(parts, { least: 0, most: 1 }) }
}

function partUpTo(x: number, cdf: DistributionValue['cdf']): number {
  let from = 0
  let to = cdf.length
  while (from < to) {
    const middle = (from + to) >> 1
    if ((cdf[middle]?.[0] ?? Infinity) <= x) from = middle + 1
    else to = middle
  }
  return from === 0 ? 0 : (cdf[from - 1]?.[1] ?? 1)
}

function wholes(low: number, high: number): number[] {
  const first = Math.floor(low) - 1
  return Array.from({ length: Math.ceil(high) - first + 1 }, (_, i) => first + i).filter((x) => x >= 0 || low < 0)
}

function spread(low: number, high: number, isLog: boolean): number[] {
  const part = (i: number): number => i / (CDF_POINTS - 1)
  return Array.from({ length: CDF_POINTS }, (_, i) =>
    isLog ? low * (high / low) ** part(i) : low + (high - low) * part(i)
  )
}

/**
 * A metric that has one distribution for each number, such as the bucket of a routing table: a box for each.
 * @param whose is added to the caption
 */
export function bucketCard(
  metric: string,
  labels: readonly string[],
  outcomes: readonly RunOutcome[],
  whose: string
): string {
  const boxes = labels
    .toSorted((a, b) => Number(a) - Number(b))
    .flatMap((name): Box[] => {
      const values = outcomes.flatMap(({ metrics }) => metrics.distributions[`${metric}/${name}`] ?? [])
      const middle = (key: 'p5' | 'p25' | 'p50' | 'p75' | 'p95'): number => {
        const known = values.map((each) => each[key]).filter((value) => value !== null)
        return known.reduce((sum, value) => sum + value, 0) / known.length
      }
      const box = {
        name,
        low: middle('p5'),
        lower: middle('p25'),
        middle: middle('p50'),
        upper: middle('p75'),
        high: middle('p95')
      }
      return Number.isNaN(box.middle) ? [] : [box]
    })
  if (boxes.length < 2) return ''
  const label = metricOf(`${metric}/${labels[0]}`)?.label ?? 'label'
  const svg = boxPlot({ name: metricTitle(metric), xName: label, yName: axis(metric), boxes })
  return card(`${metricTitle(metric)} by ${label}`, `p5, p25, p50, p75 and p95, means over runs.${whose}`, svg)
}

/** A value in all cells of a sweep: a box over the runs of each cell. */
export function sweepCard(
  title: string,
  unit: string,
  what: string,
  cells: ReadonlyArray<{ name: string; values: readonly number[] }>,
  xName: string
): string {
  const shown = displayUnit(unit, Math.max(...cells.map(({ values }) => Math.max(...values))))
  const boxes = cells.flatMap(({ name, values }): Box[] => {
    if (values.length === 0) return []
    const sorted = values.toSorted((a, b) => a - b)
    const at = (q: number): number => quantile(sorted, q) / shown.factor
    return [{ name, low: at(0), lower: at(0.25), middle: at(0.5), upper: at(0.75), high: at(1) }]
  })
  const svg = boxPlot({ name: title, xName, yName: shown.unit === '' ? title : `${title}, ${shown.unit}`, boxes })
  return card(title, what, svg)
}
