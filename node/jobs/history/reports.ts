/** A program's progress reports over time, downsampled for a chart. */
import type { LogEvent } from '../../core/events/events.ts'

/** One report of a program (`swarm.report`). */
export interface Report {
  at: number
  /** The member that reported it. */
  peer: string
  step: number
  /** Values by metric name. Null represents a non-finite number. */
  metrics: Record<string, number | null>
}

/** The maximum number of reports returned. They are evenly spaced, and include the last one. */
const MAX_REPORTS = 1000

export function reportsIn(events: readonly LogEvent[], limit = MAX_REPORTS): Report[] {
  const all = events.filter(({ event }) => event === 'job:progress')
  const stride = Math.max(1, Math.ceil(all.length / limit))
  return all
    .filter((_, index) => (all.length - 1 - index) % stride === 0)
    .map(({ t, peer = '', step, metrics }) => ({
      at: t,
      peer,
      step: Number(step),
      metrics: (metrics ?? {}) as Report['metrics']
    }))
}
