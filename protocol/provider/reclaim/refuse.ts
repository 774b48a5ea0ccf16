/** The owner refuses a queued job or its user. The job stays in other providers' queues (README, section 6.5). */
import type { JobId } from '../../messages/messages.ts'
import { type RefusalReason, refusal } from '../../messages/make.ts'
import { isTrusted } from '../bidding/fair-share.ts'
import { refusedJobProblem, requesterProblem } from '../bidding/offer.ts'
import type { Attempt } from '../queue-state.ts'
import type { ProviderLive, ProviderState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { dropClaims, queueOf, updateQueue } from '../waiting.ts'

const MAX_REFUSED_JOBS = 1024

/** The jobs that wait for this provider's units, keep them free, or have just been called. A job may appear twice. */
export function queuedAttempts({ live: { queue } }: ProviderState): Attempt[] {
  if (queue === undefined) return []
  return [...queue.waiting, ...queue.claims, ...queue.reservations.filter(({ isClaimed }) => !isClaimed)]
}

export function refuseJob(transition: Transition, job: JobId): void {
  const { refusedJobs = [] } = transition.state.live
  transition.updateLive({ refusedJobs: [...refusedJobs.slice(1 - MAX_REFUSED_JOBS), job] })
  dropRefused(transition)
}

/** Removes the queued jobs that the owner no longer admits, and tells their requesters. */
export function dropRefused(transition: Transition): void {
  const { live } = transition.state
  if (live.queue === undefined) return
  // A requester that is no longer a friend or member may still queue, but not keep units free.
  dropClaims(transition, (claim) => !isTrusted(transition, claim))
  const refused = new Set<JobId>()
  for (const entry of queuedAttempts(transition.state)) {
    const reason = admissionProblem(live, entry)
    if (reason === undefined || refused.has(entry.job)) continue
    refused.add(entry.job)
    transition.send(entry.requester, refusal('jobOffer', entry, reason))
  }
  if (refused.size === 0) return
  const { waiting, claims, reservations } = queueOf(transition)
  const stays = ({ job }: Attempt): boolean => !refused.has(job)
  updateQueue(transition, {
    waiting: waiting.filter(stays),
    claims: claims.filter(stays),
    reservations: reservations.filter(stays)
  })
}

function admissionProblem(live: ProviderLive, { job, requester }: Attempt): RefusalReason | undefined {
  return refusedJobProblem(live, job) ?? (live.settings && requesterProblem(live.settings, requester))
}
