/** Heat maps: a value for each pair of settings, as a sweep of two fields gives. */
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
  /** By how much two values must differ to differ by more than chance; undefined if nobody knows. */
  noise?: number | undefined
}

/** Fields that are lower than this have no room for a second line. */
const SPREAD_HEIGHT = 34
/** Number of colours in the style sheet, h0 to h6. */
const STEPS = 7
/** If nothing is known of the noise, values that differ by this part of the largest may have one colour. */
const UNKNOWN_NOISE = 0.02

/**
 * A function that chooses the colour of a value, 0 to 6. Values that differ by chance alone have one colour or two
 * neighbours, and do not spread over the whole scale.
 */
export function colourScale(values: readonly number[], noise?: number): (value: number) => number {
  const low = Math.min(...values)
  const high = Math.max(...values)
  const least = noise ?? UNKNOWN_NOISE * Math.max(Math.abs(low), Math.abs(high))
  const step = Math.max((high - low) / STEPS, least)
  const first = (low + high - STEPS * step) / 2
  return (value) => (step > 0 ? Math.max(0, Math.min(STEPS - 1, Math.floor((value - first) / step))) : (STEPS - 1) / 2)
}

/** Draws a heat map as SVG. Each field shows its value, so that colour is not the only information. */
export function heatMap({ name, xName, yName, columns, rows, value, spread, noise }: HeatMap): string {
  const left = LEFT + 24
  const bottom = HEIGHT - 44
  const width = (RIGHT - left) / columns.length
  const height = (bottom - TOP) / rows.length
  const all = rows.flatMap((_, row) => columns.flatMap((_, column) => value(row, column) ?? []))
  const colourOf = colourScale(all, noise)
  const field = (row: number, column: number): string => {
    const found = value(row, column)
    const colour = found === null ? -1 : colourOf(found)
    const x = left + column * width
    const y = TOP + row * height
    const text = formatNumber(found)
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
    const on = colour > 3 ? 'on-dark' : 'on-light'
    const around = height < SPREAD_HEIGHT ? '' : (spread?.(row, column) ?? '')
    const middle = { class: on, 'text-anchor': 'middle' }
    const below = around === '' ? '' : label(x + width / 2, y + height / 2 + 15, around, { ...middle, 'font-size': 10 })
    return `${rect}${label(x + width / 2, y + height / 2 + (below === '' ? 4 : 0), text, middle)}${below}`
  }
  return drawing(
    name,
    WIDTH,
    HEIGHT,
    ...rows.flatMap((_, row) => columns.map((_, column) => field(row, column))),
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
