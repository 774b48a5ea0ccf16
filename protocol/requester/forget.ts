/**
 * Removes ended jobs from the state once they can no longer change. The node keeps its own job history, so the state
 * and its snapshots grow only with active jobs.
 */
import { ANSWER_TTL_MS } from '../limits.ts'
import type { JobId } from '../messages/messages.ts'
import { endKey, gangOf, type Job } from './job.ts'
import { JobState } from './job-states.ts'
import type { RequesterRecord } from './records.ts'
import type { RequesterState } from './state.ts'
import type { Transition } from './transition.ts'

/**
 * Whether a job and the leases of all its attempts have ended, and the receipts are signed or disputed. While a lost
 * member may still return with its receipt, the job is needed to verify that receipt.
 */
export function isSettled({ state, gangs, ends }: Job): boolean {
  const hasEnded = (attempt: number, peer: string): boolean => ends[endKey(attempt, peer)]?.pending === false
  return (
    state === JobState.ended &&
    Object.values(gangs).every(({ attempt, members }) => members.every(({ peer }) => hasEnded(attempt, peer)))
  )
}

/** Settled jobs that are old enough to remove. One with undownloaded files stays until their retention ends. */
export function forgettableJobs({ jobs }: Pick<RequesterState, 'jobs'>, wallMs: number): Job[] {
  return Object.values(jobs).filter((job) => {
    const keptMs = job.awaitsFiles === true ? (gangOf(job)?.terms.retentionMs ?? 0) : 0
    return isSettled(job) && wallMs - settledAt(job) >= ANSWER_TTL_MS && wallMs - (job.endedAt ?? 0) >= keptMs
  })
}

/**
 * When the job and its last lease had ended. A lost provider ends its lease only when it returns, and delivers its
 * files a little later.
 */
export function settledAt({ endedAt = 0, ends }: Job): number {
  return Math.max(endedAt, ...Object.values(ends).map(({ signature }) => signature?.issuedAt ?? 0))
}

export function forgottenRecord({ job, attempt }: Job): RequesterRecord {
  return { type: 'requester/forgotten', job, attempt }
}

/** Removes a settled job after the node has saved it to its history. */
export function forgetJob(transition: Transition, id: JobId): void {
  const job = transition.state.jobs[id]
  if (job !== undefined && isSettled(job)) transition.record(forgottenRecord(job))
}
