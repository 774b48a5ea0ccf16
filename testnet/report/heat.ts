/** Heat maps: one value per pair of settings, for a sweep over two fields. */
import { HEIGHT, LEFT, RIGHT, TOP, WIDTH } from './frame.ts'
import { drawing, element, label, tooltip } from './svg.ts'
import { formatNumber } from '../experiment/format.ts'

/** What a heat map shows. `value` returns null if a pair has no value. */
export interface HeatMap {
  name: string
  xName: string
  yName: string
  columns: readonly string[]
  rows: readonly string[]
  value: (row: number, column: number) => number | null
  /** The interval or range of a value, shown below it. */
  spread?: (row: number, column: number) => string
  /** The smallest difference between two values that is statistically significant. Undefined if unknown. */
  noise?: number | undefined
}

/** The minimum tile height that fits a second line of text. */
const MIN_HEIGHT_FOR_SPREAD = 34
/** Number of colours in the style sheet, h0 to h6. */
const COLOUR_STEPS = 7
/** The default for `noise`, as a fraction of the largest value. */
const DEFAULT_NOISE_FRACTION = 0.02

/**
 * Returns a function that maps a value to a colour index, 0 to 6. Values that differ only by noise get the same or
 * adjacent colours, instead of spanning the entire scale.
 */
export function colourScale(values: readonly number[], noise?: number): (value: number) => number {
  const low = Math.min(...values)
  const high = Math.max(...values)
  const minStep = noise ?? DEFAULT_NOISE_FRACTION * Math.max(Math.abs(low), Math.abs(high))
  const step = Math.max((high - low) / COLOUR_STEPS, minStep)
  const scaleStart = (low + high - COLOUR_STEPS * step) / 2
  return (value) =>
    step > 0 ? Math.max(0, Math.min(COLOUR_STEPS - 1, Math.floor((value - scaleStart) / step))) : (COLOUR_STEPS - 1) / 2
}

/** Draws a heat map as SVG. Each tile shows its value, so that colour is not the only cue. */
export function heatMap({ name, xName, yName, columns, rows, value, spread, noise }: HeatMap): string {
  const left = LEFT + 24
  const bottom = HEIGHT - 44
  const width = (RIGHT - left) / columns.length
  const height = (bottom - TOP) / rows.length
  const allValues = rows.flatMap((_, row) => columns.flatMap((_, column) => value(row, column) ?? []))
  const colourOf = colourScale(allValues, noise)
  const drawTile = (row: number, column: number): string => {
    const tileValue = value(row, column)
    const colour = tileValue === null ? -1 : colourOf(tileValue)
    const x = left + column * width
    const y = TOP + row * height
    const text = formatNumber(tileValue)
    const rect = element(
      'rect',
      {
        class: colour === -1 ? 'field' : `field h${colour}`,
        x: x + 1,
        y: y + 1,
        width: width - 2,
        height: height - 2,
        rx: 2
      },
      tooltip(`${xName} ${columns[column]}, ${yName} ${rows[row]}: ${text}`)
    )
    const textClass = colour > 3 ? 'on-dark' : 'on-light'
    const spreadText = height < MIN_HEIGHT_FOR_SPREAD ? '' : (spread?.(row, column) ?? '')
    const centered = { class: textClass, 'text-anchor': 'middle' }
    const spreadLabel =
      spreadText === '' ? '' : label(x + width / 2, y + height / 2 + 15, spreadText, { ...centered, 'font-size': 10 })
    return `${rect}${label(x + width / 2, y + height / 2 + (spreadLabel === '' ? 4 : 0), text, centered)}${spreadLabel}`
  }
  return drawing(
    name,
    WIDTH,
    HEIGHT,
    ...rows.flatMap((_, row) => columns.map((_, column) => drawTile(row, column))),
    ...columns.map((text, column) =>
      label(left + (column + 0.5) * width, bottom + 16, text, { class: 'tick', 'text-anchor': 'middle' })
    ),
    ...rows.map((text, row) =>
      label(left - 6, TOP + (row + 0.5) * height + 4, text, { class: 'tick', 'text-anchor': 'end' })
    ),
    label((left + RIGHT) / 2, HEIGHT - 8, xName, { class: 'name', 'text-anchor': 'middle' }),
    label(12, (TOP + bottom) / 2, yName, {
      class: 'name',
      'text-anchor': 'middle',
      transform: `rotate(-90 12 ${(TOP + bottom) / 2})`
    })
  )
}
