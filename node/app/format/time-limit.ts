/** A job's time limit, and when a running job reaches it. */
import type { JobView } from '../../jobs/job.ts'
import { dateTime, duration } from './units.ts'

export function timeLimitText({ maxTimeMs, phase, startedAt }: JobView): string {
  if (maxTimeMs === undefined) return ''
  const isRunning = phase === 'running' && startedAt !== undefined
  return isRunning ? `${duration(maxTimeMs)}, until ${dateTime(startedAt + maxTimeMs)}` : duration(maxTimeMs)
}
