/** Replaces a slow member with another provider (README, section 9.1). */
import { EndCause, type JobId, type PeerId } from '../../messages/messages.ts'
import { release } from '../attempt.ts'
import { headwayOf, judgeLoss } from '../headway.ts'
import { type Gang, gangOf, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import { outcomeOf } from '../../messages/make.ts'
import { loseAttempt } from './recovery.ts'
import type { Transition } from '../transition.ts'
import { amend, amendable, canReplaceInPlace } from './amendment.ts'
import { REPLACED } from '../losses.ts'

/**
 * Replaces this provider, restarting the program if necessary. Unless `now` is set, it waits for the next checkpoint so
 * that little work is repeated.
 */
export function replaceMember(transition: Transition, id: JobId, peer: PeerId, now: boolean): void {
  const job = transition.state.jobs[id]
  const gang = gangOf(job)
  if (job?.state !== JobState.running || gang === undefined || job.stopAsked || memberOf(gang, peer) === undefined)
    return
  const amendableGang = amendable(transition, job)
  if (now && amendableGang !== undefined && canReplaceInPlace(job, peer))
    return amend(transition, job, amendableGang, {
      loss: { peer, cause: EndCause.providerLost, ...REPLACED },
      replaced: true
    })
  if (now) return replaceNow(transition, job, gang, peer)
  const { stored } = headwayOf(transition, job)
  transition.record({ type: 'requester/replacing', job: id, attempt: gang.attempt, replacing: { peer, stored } })
}

/**
 * Runs a pending replacement once a heartbeat has reported a new checkpoint. `stored` counts the changes to the run's
 * storage.
 */
export function replaceIfStored(transition: Transition, job: Job, gang: Gang): void {
  const { replacing } = gang
  if (
    replacing === undefined ||
    job.state !== JobState.running ||
    headwayOf(transition, job).stored <= replacing.stored
  )
    return
  // In these cases `recruit` replaces the member without a restart.
  if (canReplaceInPlace(job, replacing.peer) || (gang.commit && gang.lost?.[replacing.peer])) return
  replaceNow(transition, job, gang, replacing.peer)
}

/**
 * Replaces a member by ending the attempt, unless the job may not restart.
 * @param why the reason shown to the user
 */
export function replaceNow(transition: Transition, job: Job, gang: Gang, peer: PeerId, why?: string): void {
  const outcome = outcomeOf(EndCause.providerLost, { ...REPLACED, detail: why ?? REPLACED.detail }, peer)
  const { again, judged } = judgeLoss(transition, job, outcome)
  const name = memberOf(gang, peer)?.name
  transition.emit(job, again ? 'job:replacing' : 'job:not-replaced', {
    attempt: gang.attempt,
    peer,
    name,
    ...(why === undefined ? {} : { why })
  })
  if (!again) {
    if (gang.replacing !== undefined)
      transition.record({ type: 'requester/replacing', job: job.job, attempt: gang.attempt })
    return
  }
  // This cause gives the program its grace period on all members, including the one being replaced.
  release(
    transition,
    job,
    gang.members.map((member) => member.peer),
    EndCause.driverLost
  )
  loseAttempt(transition, job, outcome, judged, { replaced: true })
}
