/** The cards of a report. A card is a plot with a title and a caption. */
import { quantile } from '../sim/math/statistics.ts'
import { metricOf } from '../sim/metrics/metrics.ts'
import type { DistributionValue } from '../sim/metrics/values.ts'
import { band } from '../experiment/estimate.ts'
import type { RunOutcome } from '../experiment/outcome.ts'
import { type Box, boxPlot } from './box.ts'
import type { ShadedRange } from './frame.ts'
import { type Line, linePlot, type Point } from './line.ts'
import { escaped } from './svg.ts'
import { formatNumber, metricTitle, displayUnit } from '../experiment/format.ts'

/** The runs of one cell (a parameter combination of the sweep), and the cell's name in the report. */
export interface Group {
  name: string
  outcomes: readonly RunOutcome[]
}

/** Renders a card as HTML. */
export function card(title: string, caption: string, svg: string): string {
  return `<figure class="card"><figcaption>${escaped(title)}<small>${escaped(caption)}</small></figcaption>${svg}</figure>`
}

/** The name of an axis: the metric and its unit, like `lookup latency, ms`. */
function axisLabel(metric: string): string {
  const unit = metricOf(metric)?.unit ?? ''
  const name = metricTitle(metric.split('/')[0] ?? metric)
  return unit === '1' || unit === '' ? name : `${name}, ${unit}`
}

/**
 * A metric's valid range, to which the intervals in a plot are clamped. Fractions are at most 1, and no built-in metric
 * is negative. Metrics from observer modules are unbounded.
 */
export function rangeOf(metric: string): { least: number; most: number } {
  const unit = metricOf(metric)?.unit
  return { least: unit === undefined ? -Infinity : 0, most: unit === '1' ? 1 : Infinity }
}

/**
 * Plots a time series: the mean over runs, with its 95 % interval as a band. With a single cell, it also draws a line
 * per label, such as a node class. With several cells that would be too many lines.
 * @param stretches the time ranges to shade
 */
export function seriesCard(metric: string, groups: readonly Group[], stretches: readonly ShadedRange[]): string {
  const labels = labelsOf(metric, groups)
  const isByLabel = groups.length === 1 && labels.length > 0
  const lines = groups.flatMap(({ name, outcomes }) =>
    (isByLabel ? ['', ...labels] : ['']).flatMap((label) => {
      const points = seriesPoints(label === '' ? metric : `${metric}/${label}`, outcomes)
      return points.length < 2 ? [] : [{ name: isByLabel ? label || 'all' : name, points }]
    })
  )
  if (lines.length === 0) return ''
  const captionSuffix = labels.length > 0 && !isByLabel ? ' Only the total is shown.' : ''
  const plot = {
    name: metricTitle(metric),
    xName: 'simulated time',
    yName: axisLabel(metric),
    lines,
    xKind: 'time' as const,
    stretches
  }
  return card(metricTitle(metric), `${metricOf(metric)?.what ?? ''}${captionSuffix}`, linePlot(plot))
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
      const valuesAtTime = byTime.get(atMs)
      if (valuesAtTime === undefined) byTime.set(atMs, [value])
      else valuesAtTime.push(value)
    }
  }
  const validRange = rangeOf(metric)
  return [...byTime].sort(([a], [b]) => a - b).map(([x, values]) => ({ x, ...band(values, validRange) }))
}

/** The number of points on a CDF curve. */
const CDF_POINTS = 120

/** Plots a metric's CDF: the mean over runs, with its 95 % interval as a band. */
export function cdfCard(metric: string, groups: readonly Group[]): string {
  const curves = groups.flatMap(({ name, outcomes }) => {
    const values = outcomes.flatMap(({ metrics }) => metrics.distributions[metric] ?? []).filter(({ n }) => n > 0)
    return values.length === 0 ? [] : [{ name, values }]
  })
  return cdfPlot(metric, curves)
}

/**
 * Plots one CDF per label, such as traffic by node class.
 * @param captionSuffix appended to the caption
 */
export function labelledCdfCard(
  metric: string,
  labels: readonly string[],
  outcomes: readonly RunOutcome[],
  captionSuffix: string
): string {
  const curves = labels.flatMap((name) => {
    const values = outcomes
      .flatMap(({ metrics }) => metrics.distributions[`${metric}/${name}`] ?? [])
      .filter(({ n }) => n > 0)
    return values.length === 0 ? [] : [{ name, values }]
  })
  return cdfPlot(metric, curves, captionSuffix)
}

function cdfPlot(
  metric: string,
  curves: ReadonlyArray<{ name: string; values: readonly DistributionValue[] }>,
  captionSuffix = ''
): string {
  const distributions = curves.flatMap(({ values }) => values)
  const low = Math.min(...distributions.map(({ min }) => min ?? 0))
  const maxValue = Math.max(...distributions.map(({ max }) => max ?? 0))
  if (distributions.length === 0 || !(maxValue > low)) return ''
  const isInteger = maxValue <= 64 && distributions.every(({ cdf }) => cdf.every(([value]) => Number.isInteger(value)))
  const median = Math.min(...distributions.map(({ p50 }) => p50 ?? maxValue))
  const tail = 1.5 * Math.max(...distributions.map(({ p99 }) => p99 ?? maxValue))
  // Cut off the tail, since one outlier would squeeze all other values against the left edge.
  const high = !isInteger && maxValue > 2 * tail && tail > low ? tail : maxValue
  const isLog = !isInteger && median > 0 && high / median > 20
  const xs = isInteger ? integerRange(low, high) : samplePoints(isLog ? Math.max(low, median / 1000) : low, high, isLog)
  const { unit, factor } = displayUnit(metricOf(metric)?.unit ?? '', high)
  const lines: Line[] = curves.map(({ name, values }) => ({
    name,
    points: xs.map((x) => ({ ...cdfPoint(x, values), x: x / factor }))
  }))
  const truncationNote = high < maxValue ? ` (the largest is ${formatNumber(maxValue / factor)})` : ''
  const plot = {
    name: metricTitle(metric),
    xName: `${unit === '' ? metricTitle(metric) : `${metricTitle(metric)}, ${unit}`}${truncationNote}`,
    yName: 'fraction of total',
    lines,
    xKind: isLog ? ('log' as const) : ('linear' as const),
    isPart: true,
    isStepped: isInteger
  }
  return card(metricTitle(metric), `${metricOf(metric)?.what ?? ''}${captionSuffix}`, linePlot(plot))
}

function cdfPoint(x: number, values: readonly DistributionValue[]): Point {
  const fractions = values.map(({ cdf }) => cdfAt(x, cdf))
  return { x, ...band(fractions, { least: 0, most: 1 }) }
}

function cdfAt(x: number, cdf: DistributionValue['cdf']): number {
  let from = 0
  let to = cdf.length
  while (from < to) {
    const middle = (from + to) >> 1
    if ((cdf[middle]?.[0] ?? Infinity) <= x) from = middle + 1
    else to = middle
  }
  return from === 0 ? 0 : (cdf[from - 1]?.[1] ?? 1)
}

function integerRange(low: number, high: number): number[] {
  const first = Math.floor(low) - 1
  return Array.from({ length: Math.ceil(high) - first + 1 }, (_, i) => first + i).filter((x) => x >= 0 || low < 0)
}

function samplePoints(low: number, high: number, isLog: boolean): number[] {
  const fractionAt = (i: number): number => i / (CDF_POINTS - 1)
  return Array.from({ length: CDF_POINTS }, (_, i) =>
    isLog ? low * (high / low) ** fractionAt(i) : low + (high - low) * fractionAt(i)
  )
}

/**
 * Plots one box per numeric label, such as the index of a routing table bucket.
 * @param captionSuffix appended to the caption
 */
export function bucketCard(
  metric: string,
  labels: readonly string[],
  outcomes: readonly RunOutcome[],
  captionSuffix: string
): string {
  const boxes = labels
    .toSorted((a, b) => Number(a) - Number(b))
    .flatMap((name): Box[] => {
      const values = outcomes.flatMap(({ metrics }) => metrics.distributions[`${metric}/${name}`] ?? [])
      const meanOfQuantile = (key: 'p5' | 'p25' | 'p50' | 'p75' | 'p95'): number => {
        const quantiles = values.map((each) => each[key]).filter((value) => value !== null)
        return quantiles.reduce((sum, value) => sum + value, 0) / quantiles.length
      }
      const box = {
        name,
        low: meanOfQuantile('p5'),
        lower: meanOfQuantile('p25'),
        middle: meanOfQuantile('p50'),
        upper: meanOfQuantile('p75'),
        high: meanOfQuantile('p95')
      }
      return Number.isNaN(box.middle) ? [] : [box]
    })
  if (boxes.length < 2) return ''
  const label = metricOf(`${metric}/${labels[0]}`)?.label ?? 'label'
  const svg = boxPlot({ name: metricTitle(metric), xName: label, yName: axisLabel(metric), boxes })
  return card(`${metricTitle(metric)} by ${label}`, `p5, p25, p50, p75 and p95, means over runs.${captionSuffix}`, svg)
}

/** Plots a value across the cells of a sweep, with one box per cell that summarises its runs. */
export function sweepCard(
  title: string,
  unit: string,
  caption: string,
  cells: ReadonlyArray<{ name: string; values: readonly number[] }>,
  xName: string
): string {
  const display = displayUnit(unit, Math.max(...cells.map(({ values }) => Math.max(...values))))
  const boxes = cells.flatMap(({ name, values }): Box[] => {
    if (values.length === 0) return []
    const sorted = values.toSorted((a, b) => a - b)
    const quantileAt = (q: number): number => quantile(sorted, q) / display.factor
    return [
      {
        name,
        low: quantileAt(0),
        lower: quantileAt(0.25),
        middle: quantileAt(0.5),
        upper: quantileAt(0.75),
        high: quantileAt(1)
      }
    ]
  })
  const svg = boxPlot({ name: title, xName, yName: display.unit === '' ? title : `${title}, ${display.unit}`, boxes })
  return card(title, caption, svg)
}
