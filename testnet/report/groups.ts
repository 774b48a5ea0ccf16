/** Plots of utilization, wait and slowdown by job size and by user, with the cells of a sweep side by side. */
import { cellName } from '../experiment/cells.ts'
import { displayUnit, formatNumber, formatTick, metricTitle } from '../experiment/format.ts'
import type { Summary, SummaryRow } from '../experiment/summary.ts'
import type { Metric } from '../sim/metrics/metric.ts'
import { GROUPED_METRICS } from '../sim/metrics/scheduling.ts'
import { card } from './cards.ts'
import { BOTTOM, drawPlotFrame, LEFT, MAX_SERIES, RIGHT, TOP } from './frame.ts'
import { marker } from './marker.ts'
import { linear } from './scale.ts'
import { element, tooltip } from './svg.ts'
import { seriesStyle } from './theme.ts'

const MAX_USERS = 8
const MAX_LABEL_CHARS = 10

export function groupCards(summary: Summary): string[] {
  const sizes = labelsOf(summary, 'utilization_by_size').sort((a, b) => Number(a) - Number(b))
  const users = labelsOf(summary, 'utilization_by_user')
  const usersNote = users.length > MAX_USERS ? ` The ${MAX_USERS} heaviest of ${users.length} users.` : ''
  return Object.entries(GROUPED_METRICS).flatMap(([name, metric]) => {
    const [labels, note] = metric.label === 'user' ? [users.slice(0, MAX_USERS), usersNote] : [sizes, '']
    return labels.length < 2
      ? []
      : card(
          metricTitle(name),
          `${metric.what}${note} Where fewer than six runs have a value, the whisker is their range.`,
          dotPlot(summary, name, metric, labels)
        )
  })
}

/** The labels of a counter, by descending value in the first cell. */
function labelsOf({ cells }: Summary, name: string): string[] {
  const rows = cells[0]?.rows.filter(({ metric }) => metric.startsWith(`${name}/`)) ?? []
  return rows.sort((a, b) => b.value - a.value).map(({ metric }) => metric.slice(name.length + 1))
}

/** A dot for each mean, with a whisker for its interval or range. */
function dotPlot(
  { cells }: Summary,
  name: string,
  { unit, kind, label: xName = '' }: Metric,
  labels: string[]
): string {
  const statistic = kind === 'counter' ? 'value' : 'mean'
  const shownCells = cells.slice(0, MAX_SERIES)
  const dots = shownCells.flatMap(({ rows }, series) =>
    labels.flatMap((label, position) => {
      const row = rows.find((each) => each.metric === `${name}/${label}` && each.statistic === statistic)
      return row === undefined ? [] : { series, position, ...boundsOf(row) }
    })
  )
  const top = Math.max(0, ...dots.map(({ high }) => high))
  const { unit: shownUnit, factor } = displayUnit(unit, top)
  const step = (RIGHT - LEFT) / labels.length
  const x = {
    at: (position: number) => LEFT + step * (position + 0.5),
    ticks: [...labels.keys()],
    low: 0,
    high: labels.length
  }
  const y = linear(0, top / factor || 1, BOTTOM, TOP)
  const drawn = dots.map(({ series, position, value, low, high }) => {
    const { line, colour, marker: shape } = seriesStyle(series)
    const left = x.at(position + 0.6 * ((series + 0.5) / shownCells.length - 0.5))
    const whisker = element('line', {
      class: line,
      x1: left,
      x2: left,
      y1: y.at(low / factor),
      y2: y.at(high / factor)
    })
    const text = `${labels[position]}: ${formatNumber(value / factor)}`
    return element('g', {}, tooltip(text), whisker, marker(shape, colour, left, y.at(value / factor)))
  })
  const xTick = (position: number): string => shortened(labels[position] ?? '')
  const yName = `mean ${metricTitle(name.replace(/_by_.*/, ''))}${shownUnit && `, ${shownUnit}`}`
  const axes = { x, y, xTick, yTick: formatTick, xName, yName }
  return drawPlotFrame(metricTitle(name), axes, drawn.join(''), [], cells.map(cellName))
}

function boundsOf({
  value,
  low,
  high,
  least = value,
  most = value
}: SummaryRow): Record<'value' | 'low' | 'high', number> {
  return { value, low: Math.max(0, low ?? least), high: high ?? most }
}

function shortened(label: string): string {
  return label.length > MAX_LABEL_CHARS ? `${label.slice(0, MAX_LABEL_CHARS - 1)}…` : label
}
