/** The scalars that a program logged, from its events. The node and the command line both use it, so it does no IO. */
import {
  curveKey,
  type LatestScalar,
  latestScalars,
  lossesFirst,
  type ScalarCurve,
  thinned
} from '../../../protocol/messages/scalars.ts'
import type { LogEvent } from '../../core/events/events.ts'

/** Null stands for a number that is not finite. */
export type LoggedCurve = ScalarCurve<number | null>
type Part = LoggedCurve & { isSummary: boolean }

const MAX_CURVE_POINTS = 1000
const MAX_POINTS = 100_000

/** Ordered by step. As in TensorBoard, a step that goes back replaces the curve from there on. */
export function scalarsIn(events: readonly LogEvent[]): LoggedCurve[] {
  const all = Map.groupBy(batchesIn(events).flat(), curveKey)
  const most = Math.max(2, Math.min(MAX_CURVE_POINTS, MAX_POINTS / all.size))
  return lossesFirst([...all.values()].map((parts) => thinned(joined(parts), most)))
}

export function latestIn(events: readonly LogEvent[]): LatestScalar[] {
  return batchesIn(events).reduce<LatestScalar[]>((latest, curves) => latestScalars(latest, curves), [])
}

function joined(parts: readonly Part[]): LoggedCurve {
  let points: Array<readonly [number, number | null]> = []
  for (const { steps, values, isSummary } of parts) {
    const added = steps.map((step, at) => [step, values[at] ?? null] as const)
    // A summary repeats the curve with less detail, so only its end cuts off what is known.
    if (isSummary) points = [...new Map([...points, ...added])].sort(([a], [b]) => a - b)
    for (const point of isSummary ? added.slice(-1) : added) {
      points.length = points.findLastIndex(([step]) => step < point[0]) + 1
      points.push(point)
    }
  }
  const { run, tag } = parts[0] as Part
  return { run, tag, steps: points.map(([step]) => step), values: points.map(([, value]) => value) }
}

/** In the order of logging, since a summary can arrive after newer points. A program that reports has none. */
function batchesIn(events: readonly LogEvent[]): Part[][] {
  if (events.some(({ event }) => event === 'job:progress')) return []
  const batches = events.filter(({ event }) => event === 'job:scalars')
  return [...Map.groupBy(batches, ({ attempt, peer }) => `${attempt} ${peer}`).values()]
    .flatMap((ofMember) => ofMember.sort((a, b) => Number(a['number']) - Number(b['number'])))
    .map(({ curves = [], summary }) =>
      (curves as LoggedCurve[]).map((curve) => ({ ...curve, isSummary: summary === true }))
    )
}
