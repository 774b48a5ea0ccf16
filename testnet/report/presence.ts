/** Shows when nodes were online: a row for each node, with a bar for each session. */
import { BOTTOM, LEFT, drawPlotFrame, RIGHT, type ShadedRange, TOP } from './frame.ts'
import { timeline } from './scale.ts'
import { element } from './svg.ts'
import { SERIES_COLOUR_COUNT } from './theme.ts'
import { formatMoment, formatTick } from '../experiment/format.ts'

/** The plot's data. Times are in ms since the run began. */
export interface PresencePlot {
  name: string
  rows: ReadonlyArray<ReadonlyArray<readonly [fromMs: number, toMs: number]>>
  /** The classes of the nodes, in the order of the rows, and how many rows each has. */
  classes: ReadonlyArray<{ name: string; length: number }>
  endMs: number
  /** Time ranges to shade, such as phases and faults. */
  stretches?: readonly ShadedRange[]
}

/** Draws the plot as SVG, with the first class at the top. Each class has a colour of its own. */
export function presencePlot({ name, rows, classes, endMs, stretches: shadedRanges = [] }: PresencePlot): string {
  const x = timeline(0, endMs, LEFT, RIGHT)
  const height = (BOTTOM - TOP) / Math.max(1, rows.length)
  const y = { at: (row: number): number => TOP + row * height, ticks: [], low: 0, high: rows.length }
  const classOf = classes.flatMap(({ length }, index) => Array.from({ length }, () => index))
  const bars = rows.flatMap((spans, row) =>
    spans.map(([from, to]) =>
      element('rect', {
        class: `session c${(classOf[row] ?? 0) % SERIES_COLOUR_COUNT}`,
        x: x.at(from),
        y: y.at(row) + height * 0.15,
        width: Math.max(0.5, x.at(to) - x.at(from)),
        height: height * 0.7
      })
    )
  )
  const axes = {
    x,
    y,
    xTick: (ms: number) => formatMoment(ms, endMs),
    yTick: formatTick,
    xName: 'simulated time',
    yName: 'nodes'
  }
  return drawPlotFrame(
    name,
    axes,
    bars.join(''),
    shadedRanges,
    classes.map((each) => each.name)
  )
}
