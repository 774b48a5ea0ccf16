/** Progress that the program reports. */
import type { PeerId, ProgramReport, Progress, Result, Signed } from '../../messages/messages.ts'
import { gangOf, type Job, memberOf, isFullMember } from '../job.ts'
import { JobState } from '../job-states.ts'
import { notePace } from '../pace.ts'
import { reportSlowMember } from './slow-member.ts'
import type { Transition } from '../transition.ts'

/** States in which the program may run or may just have ended. */
export const PROGRESS_STATES: ReadonlySet<JobState> = new Set([
  JobState.committing,
  JobState.forming,
  JobState.running,
  JobState.finishing,
  JobState.fetching,
  JobState.salvaging
])

/**
 * Stores the newest report from any member of the current attempt. Reports are unverified, so their influence on speed
 * estimates is capped (`market/speeds.ts`).
 */
export function onProgress(transition: Transition, message: Signed<Progress>): void {
  const { body, from: peer } = message
  const job = transition.state.jobs[body.job]
  const member = memberOf(job?.gangs[body.attempt], peer)
  if (
    job === undefined ||
    job.attempt !== body.attempt ||
    member?.epoch !== body.epoch ||
    !isFullMember(gangOf(job), member) ||
    !PROGRESS_STATES.has(job.state)
  )
    return
  const last = transition.state.progress[job.job]
  if (last?.attempt === body.attempt && last.peer === peer && last.number >= body.number) return
  recordProgress(transition, job, peer, body)
  if (job.state !== JobState.running) return
  notePace(transition, job, peer, body)
  reportSlowMember(transition, job)
}

/**
 * Records the final report of the lead (`driver`) from the Result, which this peer may have missed while offline. Does
 * nothing if the attempt's stored report is at least as new, or is from another member.
 */
export function takeLastReport(transition: Transition, job: Job, { attempt, lastReport }: Result): void {
  const driver = gangOf(job)?.driver
  const last = transition.state.progress[job.job]
  if (driver === undefined || lastReport === undefined) return
  if (last?.attempt === attempt && (last.peer !== driver || last.number >= lastReport.number)) return
  recordProgress(transition, job, driver, lastReport, true)
}

/** @param isLate whether delivery may have been delayed, which makes the arrival time useless for measuring speed */
function recordProgress(
  transition: Transition,
  job: Job,
  peer: PeerId,
  { number, metrics, step }: ProgramReport,
  isLate = false
): void {
  const at = transition.at.wallMs
  const last = transition.state.progress[job.job]
  const previousTiming = last?.attempt === job.attempt && last.peer === peer ? last.timed : undefined
  const latest = { step, at }
  const timed = isLate ? previousTiming : { first: previousTiming?.first ?? latest, latest }
  const progress = { attempt: job.attempt, peer, number, metrics, step, at, ...(timed && { timed }) }
  transition.record({ type: 'requester/progressed', volatile: true, job: job.job, progress })
  transition.emit(job, 'job:progress', { peer, number, step, metrics })
}
