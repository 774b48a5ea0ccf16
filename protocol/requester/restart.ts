/** Continues all jobs after a restart of the requester's node. */
import { EndCause } from '../messages/messages.ts'
import { participants, release, retryAttempt } from './attempt.ts'
import { askStatus, fetchResult, repeatSalvage, salvageWhenDone } from './running/finishing.ts'
import { repeatCommit } from './placing/commit.ts'
import { gangOf, type Job } from './job.ts'
import { JobState } from './job-states.ts'
import { phaseMs } from './phases.ts'
import { takeLastReport } from './running/progress.ts'
import { beginRunning, renewLeases } from './running/running.ts'
import type { Transition } from './transition.ts'
import { repeatStop } from './running/stop.ts'

/**
 * The first transition after the journal is replayed. Restarts every job's timers and idempotent effects. Bids and
 * providers' reservations are lost, so attempts that have not yet committed to their providers start over.
 */
export function restartJobs(transition: Transition): void {
  for (const job of Object.values(transition.state.jobs)) restartJob(transition, job)
}

function restartJob(transition: Transition, job: Job): void {
  const { job: id } = job
  if (job.state !== JobState.ended) {
    transition.record({ type: 'requester/entered', volatile: true, job: id, monoMs: transition.at.monoMs })
    transition.emit(job, 'job:resumed', { state: job.state })
  }
  transition.startPhaseTimer(id)
  RESUME[job.state](transition, job)
}

/** How a job resumes in each state. */
const RESUME: Readonly<Record<JobState, (transition: Transition, job: Job) => void>> = Object.freeze({
  waiting: () => undefined,
  offered: restartAttempt,
  planned: restartAttempt,
  awarding: restartAttempt,
  committing: repeatCommit,
  forming: resumeStatusPolling,
  withdrawing(transition, job) {
    release(transition, job, participants(job), EndCause.released)
    transition.scheduleRepeat(job.job)
  },
  running: restartRunning,
  finishing: resumeStatusPolling,
  fetching(transition, job) {
    if (job.result !== undefined) takeLastReport(transition, job, job.result)
    fetchResult(transition, job)
  },
  salvaging(transition, job) {
    repeatSalvage(transition, job)
    salvageWhenDone(transition, job.job)
  },
  ended: forgetLater
})

function resumeStatusPolling(transition: Transition, job: Job): void {
  transition.scheduleRepeat(job.job)
  askStatus(transition, job)
}

function restartAttempt(transition: Transition, job: Job): void {
  release(transition, job, participants(job), EndCause.released)
  retryAttempt(transition, job.job, { failure: undefined, counted: false, waitMs: 1, funnel: job.funnel })
}

/** Starts the timer that removes an ended job when its remaining retention time is up. */
function forgetLater(transition: Transition, job: Job): void {
  const fullMs = phaseMs(transition.state, job, transition.context, transition.at.monoMs)
  const sinceEndMs = Math.max(0, transition.at.wallMs - (job.endedAt ?? transition.at.wallMs))
  transition.timer(Math.max(1, fullMs - sinceEndMs), job.job, 'phase')
}

function restartRunning(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined) return
  const elapsedMs = Math.max(gang.elapsedMs, transition.at.wallMs - (gang.startedAt ?? transition.at.wallMs))
  transition.setClock(job.job, elapsedMs)
  beginRunning(transition, job.job)
  renewLeases(transition, transition.job(job.job))
  askStatus(transition, job)
  repeatStop(transition, transition.job(job.job))
}
