/** Shows when nodes were online: a row for each node, with a bar for each session. */
import { BOTTOM, LEFT, picture, RIGHT, type Stretch, TOP } from './frame.ts'
import { timeline } from './scale.ts'
import { element } from './svg.ts'
import { COLOURS } from './theme.ts'
import { formatMoment, formatTick } from '../experiment/format.ts'

/** What the plot shows. Times are in ms of the run. */
export interface PresencePlot {
  name: string
  rows: ReadonlyArray<ReadonlyArray<readonly [fromMs: number, toMs: number]>>
  /** The classes of the nodes, in the order of the rows, and how many rows each has. */
  classes: ReadonlyArray<{ name: string; length: number }>
  endMs: number
  stretches?: readonly Stretch[]
}

/** Draws the plot as SVG, with the first class at the top. Each class has a colour of its own. */
export function presencePlot({ name, rows, classes, endMs, stretches = [] }: PresencePlot): string {
  const x = timeline(0, endMs, LEFT, RIGHT)
  const height = (BOTTOM - TOP) / Math.max(1, rows.length)
  const y = { at: (row: number): number => TOP + row * height, ticks: [], low: 0, high: rows.length }
  const classOf = classes.flatMap(({ length }, index) => Array.from({ length }, () => index))
  const bars = rows.flatMap((spans, row) =>
    spans.map(([from, to]) =>
      element('rect', {
        class: `session c${(classOf[row] ?? 0) % COLOURS}`,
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
  return picture(
    name,
    axes,
    bars.join(''),
    stretches,
    classes.map((each) => each.name)
  )
}
