/** Tracks an unreachable lead (`driver` in fields), and decides how long its job waits for it (README, section 9). */
import { CUT_OFF_MS, FINISH_MS, LOST_MS } from '../../limits.ts'
import type { Message, PeerId, Signed } from '../../messages/messages.ts'
import { type Gang, gangOf, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { hasAdvance, isPaid } from '../payment/accounts.ts'
import type { Transition } from '../transition.ts'

/**
 * How long the lead may be silent before the job ends. 0 if a paid lease has no advance payment, since it ends without
 * renewals.
 */
export function toleratedSilenceMs(job: Job, gang: Gang): number {
  return job.stopAsked || needsRenewals(gang) ? 0 : (gang.maxSilenceMs ?? 0)
}

export function needsRenewals(gang: Gang): boolean {
  return gang.members.some((member) => isPaid(member) && !hasAdvance(gang, member) && !gang.lost?.[member.peer])
}

function leadSilentMs(transition: Transition, { job }: Job, { driver }: Gang): number {
  const { heard, enteredMonoMs } = transition.live(job)
  return transition.at.monoMs - (heard[driver] ?? enteredMonoMs)
}

export function noteIfUnreachable(transition: Transition, job: Job, gang: Gang): void {
  const silentMs = leadSilentMs(transition, job, gang)
  if (job.spec.outlastsSilence === undefined || silentMs <= LOST_MS) return
  if (transition.live(job.job).unreachableSinceAt !== undefined) return
  const sinceAt = Math.round(transition.at.wallMs - silentMs)
  transition.updateLive(job.job, { unreachableSinceAt: sinceAt })
  transition.emit(job, 'job:unreachable', { peer: gang.driver, sinceAt })
}

/** The pool of an unreachable lead for which the job waits. */
export function poolOfSilentLead(transition: Transition, job: Job): PeerId | undefined {
  const gang = gangOf(job)
  if (gang?.maxSilenceMs === undefined || transition.live(job.job).unreachableSinceAt === undefined) return undefined
  return job.plan.find(({ peer }) => peer === gang.driver)?.pool
}

/** Any message from the lead about the job shows that it is back. */
export function noteIfBack(transition: Transition, { from, body }: Signed<Message>): void {
  const job = 'job' in body ? transition.state.jobs[body.job] : undefined
  if (job === undefined) return
  const gang = gangOf(job)
  if (gang?.driver === from && transition.live(job.job).outdatedLead !== undefined)
    transition.markHeard(job.job, [from], { outdatedLead: undefined, leadBackMonoMs: transition.at.monoMs })
  if (job.spec.outlastsSilence === undefined) return
  // There are no regular heartbeats before the start or after the end.
  const isQuiet = job.state === JobState.forming || job.state === JobState.fetching
  const { standbys, hasBeenAway } = transition.live(job.job)
  const isCandidate = (): boolean =>
    job.plan.some(({ peer }) => peer === from) || standbys?.peers.includes(from) === true
  if (isQuiet && gang?.terms.unattended === true && isCandidate()) transition.markHeard(job.job, [from])
  if (gang?.driver === from && hasBeenAway === true) transition.updateLive(job.job, { hasBeenAway: undefined })
  if (gang?.driver !== from || transition.live(job.job).unreachableSinceAt === undefined) return
  // Downloads that failed in this outage must not use up the tries for the next one.
  transition.markHeard(job.job, [from], {
    unreachableSinceAt: undefined,
    leadBackMonoMs: transition.at.monoMs,
    fetches: 0
  })
  transition.emit(job, 'job:reachable', { peer: from })
}

/**
 * Whether the lead is there, but needs an update before it can report. It may hold the result, so the job waits for as
 * long as the lead would keep that, and through the lead's restart.
 */
export function awaitsUpdate(transition: Transition, job: Job, { committedAt, terms }: Gang): boolean {
  const { monoMs, wallMs } = transition.at
  const { outdatedLead } = transition.live(job.job)
  if (outdatedLead === undefined || job.stopAsked || monoMs - outdatedLead.monoMs > CUT_OFF_MS) return false
  return wallMs - committedAt < terms.termMs + terms.retentionMs
}

/** Whether files are missing only because the lead is unreachable. A reachable lead retransmits its Result. */
export function awaitsDownload(transition: Transition, job: Job, gang: Gang): boolean {
  return leadSilentMs(transition, job, gang) > FINISH_MS && awaitsLead(transition, job)
}

/** Whether to keep waiting on an overdue job, which may have succeeded at a lead that could not report it yet. */
export function awaitsLead(transition: Transition, job: Job): boolean {
  const gang = gangOf(job)
  if (gang !== undefined && awaitsUpdate(transition, job, gang)) return true
  const toleratedMs = gang === undefined ? 0 : toleratedSilenceMs(job, gang)
  if (gang === undefined || toleratedMs === 0 || transition.live(job.job).leadGoneAttempt === job.attempt) return false
  noteIfUnreachable(transition, job, gang)
  const { monoMs } = transition.at
  const { unreachableSinceAt, leadBackMonoMs = -Infinity, enteredMonoMs } = transition.live(job.job)
  // A lead whose connection keeps flapping must not keep the job open forever.
  if (monoMs - enteredMonoMs > gang.terms.termMs + toleratedMs + FINISH_MS) return false
  if (unreachableSinceAt === undefined) return monoMs - leadBackMonoMs < FINISH_MS
  return leadSilentMs(transition, job, gang) <= toleratedMs
}
