/** Line plots with error bands, for time series and CDFs. */
import { type Axes, BOTTOM, LEFT, MAX_SERIES, drawPlotFrame, RIGHT, type ShadedRange, TOP } from './frame.ts'
import { marker } from './marker.ts'
import { linear, logarithmic, type Scale, timeline } from './scale.ts'
import { element, tooltip, pathOf } from './svg.ts'
import { seriesStyle } from './theme.ts'
import { formatNumber, formatMoment, formatTick } from '../experiment/format.ts'

/** A point of a line. The band lies between `low` and `high`. */
export interface Point {
  x: number
  y: number
  low?: number | null
  high?: number | null
}

/** One line. Its index in the plot decides its colour. */
export interface Line {
  name: string
  points: readonly Point[]
}

/** What a line plot shows. */
export interface LinePlot {
  name: string
  xName: string
  yName: string
  lines: readonly Line[]
  /** Kind of x axis. Default: linear. */
  xKind?: 'linear' | 'log' | 'time'
  /** True if the values are fractions, so the y axis goes from 0 to 1. */
  isPart?: boolean
  /** Draws steps between the points instead of slopes. */
  isStepped?: boolean
  /** Ranges of the x axis to shade, such as phases and faults. */
  stretches?: readonly ShadedRange[]
}

/** The number of markers per line, in a plot with several lines. */
const MARKERS_PER_LINE = 6

/** Draws a line plot as SVG. Only the first `MAX_SERIES` lines are drawn. */
export function linePlot(plot: LinePlot): string {
  const lines = plot.lines.slice(0, MAX_SERIES)
  const axes = axesOf(plot, lines)
  const drawn = lines.map(
    (line, index) => drawLine(line, index, axes, plot) + (lines.length > 1 ? markersOf(line, index, axes) : '')
  )
  return drawPlotFrame(
    plot.name,
    axes,
    drawn.join(''),
    plot.stretches,
    plot.lines.map(({ name }) => name)
  )
}

function axesOf({ xKind = 'linear', isPart = false, xName, yName }: LinePlot, lines: readonly Line[]): Axes {
  const points = lines.flatMap((line) => line.points)
  const xs = points.map(({ x }) => x)
  const ys = points.flatMap(({ y, low, high }) => [y, low ?? y, high ?? y]).filter(Number.isFinite)
  const left = minOf(xs)
  const right = maxOf(xs)
  const x = xScale(xKind, left, right)
  const bottom = minOf(ys)
  const top = maxOf(ys)
  // The y axis begins at 0, unless all values are far from 0 and their differences would be too small to see.
  const floor = bottom > 0.6 * top && bottom < top ? bottom : Math.min(0, bottom)
  const y = isPart ? linear(0, 1, BOTTOM, TOP) : linear(floor, top, BOTTOM, TOP)
  const xTick = xKind === 'time' ? (value: number): string => formatMoment(value, right - left) : formatTick
  return { x, y, xTick, yTick: formatTick, xName, yName }
}

function xScale(kind: 'linear' | 'log' | 'time', left: number, right: number): Scale {
  if (kind === 'time') return timeline(left, right, LEFT, RIGHT)
  if (kind === 'log') return logarithmic(Math.max(left, right / 1e6), right, LEFT, RIGHT)
  return linear(left, right, LEFT, RIGHT, false, 7)
}

function drawLine(
  { name, points }: Line,
  index: number,
  { x, y, xTick }: Axes,
  { isStepped = false }: LinePlot
): string {
  const style = seriesStyle(index)
  const toCoordinates = (pick: (point: Point) => number): Array<[number, number]> =>
    stepped(
      points.map((point) => [x.at(point.x), y.at(clamped(pick(point), y))]),
      isStepped
    )
  const banded = points.filter(({ low, high }) => typeof low === 'number' && typeof high === 'number')
  const edge = (key: 'low' | 'high'): Array<[number, number]> =>
    stepped(
      banded.map((point) => [x.at(point.x), y.at(clamped(point[key] as number, y))]),
      isStepped
    )
  const band =
    banded.length < 2
      ? ''
      : element('path', {
          class: `band ${style.colour}`,
          d: `${pathOf([...edge('high'), ...edge('low').toReversed()])}Z`
        })
  const path = element('path', { class: style.line, d: pathOf(toCoordinates(({ y }) => y)) })
  const tooltipStride = Math.max(1, Math.ceil(points.length / 80))
  const dots = points
    .filter((_, at) => at % tooltipStride === 0)
    .map((point) => {
      const range =
        typeof point.low === 'number' ? ` (${formatNumber(point.low)} to ${formatNumber(point.high ?? null)})` : ''
      const text = `${name === '' ? '' : `${name}: `}${xTick(point.x)}: ${formatNumber(point.y)}${range}`
      return element(
        'circle',
        { class: `spot ${style.colour}`, cx: x.at(point.x), cy: y.at(clamped(point.y, y)), r: 6 },
        tooltip(text)
      )
    })
  return `${band}${path}${dots.join('')}`
}

/** Draws a line's markers, staggered against those of the neighbouring lines. */
function markersOf({ points }: Line, index: number, { x, y }: Axes): string {
  const { marker: shape, colour } = seriesStyle(index)
  const count = Math.min(MARKERS_PER_LINE, points.length)
  const shift = ((index * 2) % 5) / 5
  const pointIndices = Array.from({ length: count }, (_, at) => Math.floor(((at + shift) * points.length) / count))
  return pointIndices
    .flatMap((pointIndex) => points[pointIndex] ?? [])
    .map((point) => marker(shape, colour, x.at(point.x), y.at(clamped(point.y, y))))
    .join('')
}

/** Adds the corner of a step before each point but the first. */
function stepped(points: Array<[number, number]>, isStepped: boolean): Array<[number, number]> {
  if (!isStepped) return points
  return points.flatMap(([x, y], index) =>
    index === 0
      ? [[x, y]]
      : [
          [x, points[index - 1]?.[1] ?? y],
          [x, y]
        ]
  )
}

function clamped(value: number, { low, high }: Scale): number {
  return Math.min(high, Math.max(low, value))
}

function minOf(values: readonly number[]): number {
  return values.reduce((a, b) => Math.min(a, b), Infinity)
}

function maxOf(values: readonly number[]): number {
  return values.reduce((a, b) => Math.max(a, b), -Infinity)
}
