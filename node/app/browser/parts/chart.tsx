/** A line chart with axes and overlaid curves. Its data is also shown in a table below. */
import type { JSX } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import uPlot from 'uplot'
import { metricValue } from '../../format/units.ts'
import { ChartDataTable } from './layout.tsx'

export interface Curve {
  name: string
  x: number[]
  /** Null stands for a number that is not finite, and leaves a gap. */
  y: Array<number | null>
  /** The most recently reported value, if that may differ from the value at the highest step. */
  latest?: number | null | undefined
}

const HEIGHT = 170
const COLOURS = ['--main', '--second', '--third', '--fourth']
/** The CSS variable in `colours.css` for the curve with this index. The colors repeat when there are more curves. */
const colourOf = (curve: number): string => COLOURS[curve % COLOURS.length] ?? ''
const MAX_TABLE_ROWS = 200
/** `JoinNullMode.Expand`: a gap also covers the steps that only other curves have. */
const WIDEN_GAPS = 2
const STEP_FORMAT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 6 })

interface ChartProps {
  title: string
  curves: readonly Curve[]
}

/** Renders nothing without curves, which uPlot cannot draw. */
export function Chart(props: ChartProps): JSX.Element | null {
  return props.curves.length === 0 ? null : <Plot {...props} />
}

function Plot({ title, curves }: ChartProps): JSX.Element {
  const container = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(null)
  const data = uPlot.join(
    curves.map(({ x, y }) => [x, y]),
    curves.map(() => [WIDEN_GAPS, WIDEN_GAPS])
  )
  const names = curves.map(({ name }) => name).join('\n')
  useEffect(() => {
    const parent = container.current
    if (parent === null) return undefined
    const darkModeQuery = matchMedia('(prefers-color-scheme: dark)')
    const draw = (): void => {
      plot.current?.destroy()
      plot.current = new uPlot(optionsOf(parent, curves), data, parent)
    }
    draw()
    const resizeObserver = new ResizeObserver(() =>
      plot.current?.setSize({ width: parent.clientWidth, height: HEIGHT })
    )
    resizeObserver.observe(parent)
    darkModeQuery.addEventListener('change', draw)
    return () => {
      resizeObserver.disconnect()
      darkModeQuery.removeEventListener('change', draw)
      plot.current?.destroy()
      plot.current = null
    }
  }, [names])
  useEffect(() => plot.current?.setData(data), [data])
  const rowStride = Math.ceil(data[0].length / MAX_TABLE_ROWS)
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
      <div ref={container} aria-hidden="true" />
      <ChartDataTable
        of={title}
        heads={['Step', ...curves.map(({ name }) => name)]}
        rows={() =>
          [...data[0]]
            .filter((_, at) => (data[0].length - 1 - at) % rowStride === 0)
            .map((x) => [x, ...curves.map((curve) => valueText(curve.y[curve.x.lastIndexOf(x)]))])
        }
      />
    </figure>
  )
}

/** Formats a value with the same precision as the CLI. */
function valueText(value: number | null | undefined): string {
  return value === undefined ? '–' : metricValue(value)
}

/**
 * Returns the indexes of isolated points, which no line segment would show. Undefined values mark steps that only other
 * curves have.
 */
function isolatedPoints({ data }: uPlot, series: number): number[] {
  const values: ArrayLike<number | null | undefined> = data[series] ?? []
  const seriesPoints = Array.from(values, (value, at) => ({ value, at })).filter(({ value }) => value !== undefined)
  const isNumber = (index: number): boolean => typeof seriesPoints[index]?.value === 'number'
  return seriesPoints
    .filter((_, index) => isNumber(index) && !isNumber(index - 1) && !isNumber(index + 1))
    .map(({ at }) => at)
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
      { ...axis, space: 70, values: (_, splits) => splits.map((step) => STEP_FORMAT.format(step)) },
      { ...axis, size: 60 }
    ],
    cursor: { drag: { x: true, y: false } },
    series: [
      {},
      ...curves.map((_, at): uPlot.Series => {
        return { stroke: colour(colourOf(at)), width: 1.6, points: { show: false, filter: isolatedPoints } }
      })
    ]
  }
}
