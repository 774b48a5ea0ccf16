/** The frame shared by all plots with two axes: size, axes, grid lines and labels. */
import { drawing, element, label } from './svg.ts'
import { seriesStyle } from './theme.ts'
import { marker } from './marker.ts'
import type { Scale } from './scale.ts'

/** The size of a plot, in SVG user units. */
export const WIDTH = 640
export const HEIGHT = 300
/** Leaves room for the axis title and for six-character tick labels, like 0.9328. */
export const LEFT = 68
export const RIGHT = WIDTH - 26
export const TOP = 16
export const BOTTOM = HEIGHT - 44

/** More series than this would hide each other. */
export const MAX_SERIES = 16

/** Both axes, with their titles and tick formatters. */
export interface Axes {
  x: Scale
  y: Scale
  xTick: (value: number) => string
  yTick: (value: number) => string
  xName: string
  yName: string
}

/** A shaded range of the x axis, which marks a phase or a fault. */
export interface ShadedRange {
  from: number
  to: number
  name: string
}

/**
 * Draws a complete plot.
 * @param name the label for screen readers
 * @param content SVG that is drawn over the grid
 * @param series the names of the series, for the legend
 */
export function drawPlotFrame(
  name: string,
  axes: Axes,
  content: string,
  shadedRanges: readonly ShadedRange[] = [],
  series: readonly string[] = []
): string {
  const { height, drawn } = legend(series)
  const plot = `${drawShadedRanges(axes, shadedRanges)}${drawGrid(axes)}${content}`
  if (height === 0) return drawing(name, WIDTH, HEIGHT, plot)
  return drawing(name, WIDTH, HEIGHT + height, drawn, element('g', { transform: `translate(0 ${height})` }, plot))
}

const LEGEND_ROW_HEIGHT = 18
const LEGEND_LEFT = 6
/** The length of the sample line in a legend entry: long enough to show its dash pattern. */
const LEGEND_SAMPLE_WIDTH = 30
/** The approximate width of a character at 12 px. SVG cannot measure text before it is drawn. */
const CHAR_WIDTH = 6.5

/** Draws the legend, wrapped over as many rows as needed. A single series gets none. */
function legend(series: readonly string[]): { height: number; drawn: string } {
  if (series.length < 2) return { height: 0, drawn: '' }
  const hiddenCount = series.length - MAX_SERIES
  const names = [...series.slice(0, MAX_SERIES), ...(hiddenCount > 0 ? [`and ${hiddenCount} more in the table`] : [])]
  let x = LEGEND_LEFT
  let row = 0
  const drawn = names.map((name, index) => {
    const width = LEGEND_SAMPLE_WIDTH + 20 + name.length * CHAR_WIDTH
    if (x > LEGEND_LEFT && x + width > WIDTH) [x, row] = [LEGEND_LEFT, row + 1]
    const y = LEGEND_ROW_HEIGHT * (row + 0.5)
    const { line, colour, marker: shape } = seriesStyle(index)
    const sample =
      index < MAX_SERIES
        ? `${element('line', { class: line, x1: x, x2: x + LEGEND_SAMPLE_WIDTH, y1: y, y2: y })}${marker(shape, colour, x + LEGEND_SAMPLE_WIDTH / 2, y)}`
        : ''
    const text = label(x + LEGEND_SAMPLE_WIDTH + 7, y + 4, name, { class: 'name' })
    x += width
    return `${sample}${text}`
  })
  return { height: LEGEND_ROW_HEIGHT * (row + 1), drawn: drawn.join('') }
}

function drawShadedRanges({ x }: Axes, shadedRanges: readonly ShadedRange[]): string {
  return shadedRanges
    .filter(({ from, to }) => to > x.low && from < x.high)
    .map(({ from, to, name }) => {
      const left = Math.max(LEFT, x.at(from))
      const right = Math.min(RIGHT, x.at(to))
      const width = Math.max(2, right - left)
      const box = element('rect', { class: 'stretch', x: left, y: TOP, width, height: BOTTOM - TOP })
      const isNearEnd = left > RIGHT - 120
      const labelAttributes = { class: 'note', 'text-anchor': isNearEnd ? 'end' : 'start' }
      return `${box}${label(isNearEnd ? left - 4 : left + 4, TOP + 10, name, labelAttributes)}`
    })
    .join('')
}

function drawGrid({ x, y, xTick, yTick, xName, yName }: Axes): string {
  const rows = y.ticks.map((tick) => {
    const tickY = y.at(tick)
    return `${element('line', { class: 'grid', x1: LEFT, x2: RIGHT, y1: tickY, y2: tickY })}${label(LEFT - 6, tickY + 4, yTick(tick), { class: 'tick', 'text-anchor': 'end' })}`
  })
  const columns = x.ticks.map((tick) =>
    label(x.at(tick), BOTTOM + 16, xTick(tick), { class: 'tick', 'text-anchor': 'middle' })
  )
  return [
    ...rows,
    element('line', { class: 'axis', x1: LEFT, x2: RIGHT, y1: BOTTOM, y2: BOTTOM }),
    ...columns,
    label((LEFT + RIGHT) / 2, HEIGHT - 8, xName, { class: 'name', 'text-anchor': 'middle' }),
    label(12, (TOP + BOTTOM) / 2, yName, {
      class: 'name',
      'text-anchor': 'middle',
      transform: `rotate(-90 12 ${(TOP + BOTTOM) / 2})`
    })
  ].join('')
}
