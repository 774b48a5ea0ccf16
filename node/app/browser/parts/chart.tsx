/** Curves over each other, with axes. The numbers are in a table below it. */
import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import uPlot from 'uplot'
import { metricValue } from '../../format/units.ts'
import { Numbers } from './layout.tsx'

export interface Curve {
  name: string
  x: number[]
  /** Null stands for a number that is not finite, and leaves a gap. */
  y: Array<number | null>
  /** The value that came last, where that need not be the one of the highest step. */
  latest?: number | null | undefined
}

const HEIGHT = 170
const COLOURS = ['--main', '--second', '--third', '--fourth']
/** The name of a colour in `colours.css`. With more curves, they begin anew. */
const colourOf = (curve: number): string => COLOURS[curve % COLOURS.length] ?? ''
const MOST_ROWS = 200
/** `JoinNullMode.Expand`: a gap also covers the steps that only other curves have. */
const WIDEN_GAPS = 2
const STEP = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 6 })

export function Chart({ title, curves }: { title: string; curves: readonly Curve[] }): JSX.Element {
  const place = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(null)
  const data = uPlot.join(
    curves.map(({ x, y }) => [x, y]),
    curves.map(() => [WIDEN_GAPS, WIDEN_GAPS])
  )
  const names = curves.map(({ name }) => name).join('\n')
  useEffect(() => {
    const parent = place.current
    if (parent === null) return undefined
    const dark = matchMedia('(prefers-color-scheme: dark)')
    const draw = (): void => {
      plot.current?.destroy()
      plot.current = new uPlot(optionsOf(parent, curves), data, parent)
    }
    draw()
    const sizes = new ResizeObserver(() => plot.current?.setSize({ width: parent.clientWidth, height: HEIGHT }))
    sizes.observe(parent)
    dark.addEventListener('change', draw)
    return () => {
      sizes.disconnect()
      dark.removeEventListener('change', draw)
      plot.current?.destroy()
      plot.current = null
    }
  }, [names])
  useEffect(() => plot.current?.setData(data), [data])
  const every = Math.ceil(data[0].length / MOST_ROWS)
  return (
    <figure class="chart">
      <figcaption>
        <strong>{title}</strong>
        {curves.map(({ name, y, latest = y.at(-1) }, at) => (
          <span>
            <i style={{ background: `var(${colourOf(at)})` }} /> {curves.length > 1 && name} {valueText(latest)}
          </span>
        ))}
      </figcaption>
      <div ref={place} aria-hidden="true" />
      <Numbers
        of={title}
        heads={['Step', ...curves.map(({ name }) => name)]}
        rows={() =>
          [...data[0]]
            .filter((_, at) => (data[0].length - 1 - at) % every === 0)
            .map((x) => [x, ...curves.map((curve) => valueText(curve.y[curve.x.lastIndexOf(x)]))])
        }
      />
    </figure>
  )
}

/** With as many digits as the command line shows. */
function valueText(value: number | null | undefined): string {
  return value === undefined ? '–' : metricValue(value)
}

/** Points that no line reaches. Undefined values are the steps of other curves. */
function lonePoints({ data }: uPlot, series: number): number[] {
  const values: ArrayLike<number | null | undefined> = data[series] ?? []
  const own = Array.from(values, (value, at) => ({ value, at })).filter(({ value }) => value !== undefined)
  const isDrawn = (index: number): boolean => typeof own[index]?.value === 'number'
  return own.filter((_, index) => isDrawn(index) && !isDrawn(index - 1) && !isDrawn(index + 1)).map(({ at }) => at)
}

function optionsOf(parent: HTMLElement, curves: readonly Curve[]): uPlot.Options {
  const style = getComputedStyle(parent)
  const colour = (name: string): string => style.getPropertyValue(name)
  const axis: uPlot.Axis = {
    stroke: colour('--soft'),
    grid: { stroke: colour('--line'), width: 1 },
    ticks: { show: false },
    size: 30,
    values: (_, splits) => splits.map((value) => String(Number(value.toPrecision(4))))
  }
  return {
    width: parent.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    scales: { x: { time: false } },
    axes: [
      { ...axis, space: 70, values: (_, splits) => splits.map((step) => STEP.format(step)) },
      { ...axis, size: 60 }
    ],
    cursor: { drag: { x: true, y: false } },
    series: [
      {},
      ...curves.map((_, at): uPlot.Series => {
        return { stroke: colour(colourOf(at)), width: 1.6, points: { show: false, filter: lonePoints } }
      })
    ]
  }
}
