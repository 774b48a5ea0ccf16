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
import type { Turn } from './turn.ts'
import { repeatStop } from './running/stop.ts'

/**
 * The first turn after a replay. Starts timers and idempotent effects of every job again. Bids and holds are lost, so
 * attempts without a Commit begin again.
 */
export function restartJobs(turn: Turn): void {
  for (const job of Object.values(turn.state.jobs)) restartJob(turn, job)
}

function restartJob(turn: Turn, job: Job): void {
  const { job: id } = job
  if (job.state !== JobState.ended) {
    turn.record({ type: 'requester/entered', volatile: true, job: id, monoMs: turn.at.monoMs })
    turn.emit(job, 'job:resumed', { state: job.state })
  }
  turn.exitTimer(id)
  RESUME[job.state](turn, job)
}

/** How a job resumes in each state. */
const RESUME: Readonly<Record<JobState, (turn: Turn, job: Job) => void>> = Object.freeze({
  waiting: () => undefined,
  offered: beginAgain,
  planned: beginAgain,
  awarding: beginAgain,
  committing: repeatCommit,
  forming: askAgain,
  withdrawing(turn, job) {
    release(turn, job, participants(job), EndCause.released)
    turn.scheduleRepeat(job.job)
  },
  running: restartRunning,
  finishing: askAgain,
  fetching(turn, job) {
    if (job.result !== undefined) takeLastReport(turn, job, job.result)
    fetchResult(turn, job)
  },
  salvaging(turn, job) {
    repeatSalvage(turn, job)
    salvageWhenDone(turn, job.job)
  },
  ended: forgetLater
})

function askAgain(turn: Turn, job: Job): void {
  turn.scheduleRepeat(job.job)
  askStatus(turn, job)
}

function beginAgain(turn: Turn, job: Job): void {
  release(turn, job, participants(job), EndCause.released)
  retryAttempt(turn, job.job, { failure: undefined, counted: false, waitMs: 1, funnel: job.funnel })
}

/** Starts the timer for the rest of the time for which an ended job is remembered. */
function forgetLater(turn: Turn, job: Job): void {
  const fullMs = phaseMs(turn.state, job, turn.context, turn.at.monoMs)
  const goneMs = Math.max(0, turn.at.wallMs - (job.endedAt ?? turn.at.wallMs))
  turn.timer(Math.max(1, fullMs - goneMs), job.job, 'phase')
}

function restartRunning(turn: Turn, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined) return
  const elapsedMs = Math.max(gang.elapsedMs, turn.at.wallMs - (gang.startedAt ?? turn.at.wallMs))
  turn.setClock(job.job, elapsedMs)
  beginRunning(turn, job.job)
  renewLeases(turn, turn.job(job.job))
  askStatus(turn, job)
  repeatStop(turn, turn.job(job.job))
}
