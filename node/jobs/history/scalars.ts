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

const MAX_CURVE_POINTS = 1000
const MAX_POINTS = 100_000

/** Ordered by step. If a step was logged again, as after a restart, the later value counts. */
export function scalarsIn(events: readonly LogEvent[]): LoggedCurve[] {
  const all = Map.groupBy(batchesIn(events).flat(), curveKey)
  const most = Math.max(2, Math.min(MAX_CURVE_POINTS, MAX_POINTS / all.size))
  return lossesFirst([...all.values()].map((parts) => thinned(joined(parts), most)))
}

export function latestIn(events: readonly LogEvent[]): LatestScalar[] {
  return batchesIn(events).reduce<LatestScalar[]>((latest, curves) => latestScalars(latest, curves), [])
}

function joined(parts: readonly LoggedCurve[]): LoggedCurve {
  const points = new Map(parts.flatMap(({ steps, values }) => steps.map((step, at) => [step, values[at]] as const)))
  const steps = [...points.keys()].sort((a, b) => a - b)
  return { ...(parts[0] as LoggedCurve), steps, values: steps.map((step) => points.get(step) ?? null) }
}

/** In the order of logging, since a summary can arrive after newer points. A program that reports has none. */
function batchesIn(events: readonly LogEvent[]): LoggedCurve[][] {
  if (events.some(({ event }) => event === 'job:progress')) return []
  const batches = events.filter(({ event }) => event === 'job:scalars')
  return [...Map.groupBy(batches, ({ attempt, peer }) => `${attempt} ${peer}`).values()]
    .flatMap((ofMember) => ofMember.sort((a, b) => Number(a['number']) - Number(b['number'])))
    .map(({ curves = [] }) => curves as LoggedCurve[])
}
