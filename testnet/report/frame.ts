/** What all plots with two axes share: size, axes, grid lines and names. */
import { drawing, element, label } from './svg.ts'
import { lookOfSeries } from './theme.ts'
import { marker } from './marker.ts'
import type { Scale } from './scale.ts'

/** Size of a picture, in units of its own coordinates. */
export const WIDTH = 640
export const HEIGHT = 300
/** Leaves room for the name of the axis and ticks of six characters, like 0.9328. */
export const LEFT = 68
export const RIGHT = WIDTH - 26
export const TOP = 16
export const BOTTOM = HEIGHT - 44

/** More series than this would hide each other. */
export const MAX_SERIES = 16

/** Both axes, and how their ticks are written. */
export interface Axes {
  x: Scale
  y: Scale
  xTick: (value: number) => string
  yTick: (value: number) => string
  xName: string
  yName: string
}

/** A stretch of the x axis that is shaded, because something happened then. */
export interface Stretch {
  from: number
  to: number
  name: string
}

/** Draws a whole picture. @param name for screen readers. @param inside SVG that is drawn over the grid */
export function picture(
  name: string,
  axes: Axes,
  inside: string,
  stretches: readonly Stretch[] = [],
  series: readonly string[] = []
): string {
  const { height, drawn } = legend(series)
  const plot = `${drawStretches(axes, stretches)}${drawGrid(axes)}${inside}`
  if (height === 0) return drawing(name, WIDTH, HEIGHT, plot)
  return drawing(name, WIDTH, HEIGHT + height, drawn, element('g', { transform: `translate(0 ${height})` }, plot))
}

const LEGEND_ROW = 18
const LEGEND_LEFT = 6
/** Length of the piece of line before a name: long enough to show its dashes. */
const KEY = 30
/** About the width of a character of 12 px. SVG cannot measure a text before it is drawn. */
const CHARACTER = 6.5

/** The names of several series beside their colours, in as many rows as they need. One series needs no legend. */
function legend(series: readonly string[]): { height: number; drawn: string } {
  if (series.length < 2) return { height: 0, drawn: '' }
  const more = series.length - MAX_SERIES
  const names = [...series.slice(0, MAX_SERIES), ...(more > 0 ? [`and ${more} more in the table`] : [])]
  let x = LEGEND_LEFT
  let row = 0
  const drawn = names.map((name, index) => {
    const width = KEY + 20 + name.length * CHARACTER
    if (x > LEGEND_LEFT && x + width > WIDTH) [x, row] = [LEGEND_LEFT, row + 1]
    const y = LEGEND_ROW * (row + 0.5)
    const { line, colour, marker: shape } = lookOfSeries(index)
    const key =
      index < MAX_SERIES
        ? `${element('line', { class: line, x1: x, x2: x + KEY, y1: y, y2: y })}${marker(shape, colour, x + KEY / 2, y)}`
        : ''
    const text = label(x + KEY + 7, y + 4, name, { class: 'name' })
    x += width
    return `${key}${text}`
  })
  return { height: LEGEND_ROW * (row + 1), drawn: drawn.join('') }
}

function drawStretches({ x }: Axes, stretches: readonly Stretch[]): string {
  return stretches
    .filter(({ from, to }) => to > x.low && from < x.high)
    .map(({ from, to, name }) => {
      const left = Math.max(LEFT, x.at(from))
      const right = Math.min(RIGHT, x.at(to))
      const width = Math.max(2, right - left)
      const box = element('rect', { class: 'stretch', x: left, y: TOP, width, height: BOTTOM - TOP })
      const isNearEnd = left > RIGHT - 120
      const place = { class: 'note', 'text-anchor': isNearEnd ? 'end' : 'start' }
      return `${box}${label(isNearEnd ? left - 4 : left + 4, TOP + 10, name, place)}`
    })
    .join('')
}

function drawGrid({ x, y, xTick, yTick, xName, yName }: Axes): string {
  const rows = y.ticks.map((tick) => {
    const at = y.at(tick)
    return `${element('line', { class: 'grid', x1: LEFT, x2: RIGHT, y1: at, y2: at })}${label(LEFT - 6, at + 4, yTick(tick), { class: 'tick', 'text-anchor': 'end' })}`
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
