/** A job's time limit, and when a running job reaches it. */
import { imposedLimit } from '../../jobs/running/imposed-limit.ts'
import type { JobView } from '../../jobs/job.ts'
import { dateTime, duration } from './units.ts'

export function timeLimitText({ maxTimeMs, maxTimeBy, phase, startedAt }: JobView): string {
  if (maxTimeMs === undefined) return ''
  const isRunning = phase === 'running' && startedAt !== undefined
  const limit = `${duration(maxTimeMs)}${maxTimeBy === undefined ? '' : ` (set by the ${maxTimeBy})`}`
  return isRunning ? `${limit}, until ${dateTime(startedAt + maxTimeMs)}` : limit
}

/** What to say at the submission of a job whose default time limit will be shortened. */
export function shortenedLines(view: Pick<JobView, 'maxTimeMs' | 'maxTimeBy'> = {}): string[] {
  const limit = imposedLimit(view)
  return limit === undefined ? [] : [`on other people's machines, the job stops at ${limit.name}`]
}
