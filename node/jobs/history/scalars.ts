/**
 * Extracts the scalar metrics that a program logged, such as its loss, from the job's events. The node and the CLI both
 * use this module, so it does no IO.
 */
import {
  curveKey,
  type LatestScalar,
  latestScalars,
  lossesFirst,
  type ScalarCurve,
  downsampleCurve
} from '../../../protocol/messages/scalars.ts'
import type { LogEvent } from '../../core/events/events.ts'

/** Null represents a non-finite number. */
export type LoggedCurve = ScalarCurve<number | null>
type CurvePart = LoggedCurve & { isSummary: boolean }

const MAX_CURVE_POINTS = 1000
const MAX_POINTS = 100_000

/**
 * Returns the curves, with points ordered by step. As in TensorBoard, a point with an earlier step replaces the curve
 * from there on.
 */
export function scalarsIn(events: readonly LogEvent[]): LoggedCurve[] {
  const all = Map.groupBy(batchesIn(events).flat(), curveKey)
  const maxPointsPerCurve = Math.max(2, Math.min(MAX_CURVE_POINTS, MAX_POINTS / all.size))
  return lossesFirst([...all.values()].map((parts) => downsampleCurve(joinParts(parts), maxPointsPerCurve)))
}

export function latestScalarsIn(events: readonly LogEvent[]): LatestScalar[] {
  return batchesIn(events).reduce<LatestScalar[]>((latest, curves) => latestScalars(latest, curves), [])
}

function joinParts(parts: readonly CurvePart[]): LoggedCurve {
  let points: Array<readonly [number, number | null]> = []
  for (const { steps, values, isSummary } of parts) {
    const added = steps.map((step, at) => [step, values[at] ?? null] as const)
    // A summary repeats the curve at lower resolution. Merge its points, and let only its last one truncate the curve.
    if (isSummary) points = [...new Map([...points, ...added])].sort(([a], [b]) => a - b)
    for (const point of isSummary ? added.slice(-1) : added) {
      points.length = points.findLastIndex(([step]) => step < point[0]) + 1
      points.push(point)
    }
  }
  const { run, tag } = parts[0] as CurvePart
  return { run, tag, steps: points.map(([step]) => step), values: points.map(([, value]) => value) }
}

/**
 * Returns the batches of points in logging order, since a summary (a downsampled copy of the curve) can arrive after
 * newer points. Empty if the program uses `swarm.report`.
 */
function batchesIn(events: readonly LogEvent[]): CurvePart[][] {
  if (events.some(({ event }) => event === 'job:progress')) return []
  const batches = events.filter(({ event }) => event === 'job:scalars')
  return [...Map.groupBy(batches, ({ attempt, peer }) => `${attempt} ${peer}`).values()]
    .flatMap((memberBatches) => memberBatches.sort((a, b) => Number(a['number']) - Number(b['number'])))
    .map(({ curves = [], summary }) =>
      (curves as LoggedCurve[]).map((curve) => ({ ...curve, isSummary: summary === true }))
    )
}
