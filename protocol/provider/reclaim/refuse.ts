/** The owner refuses a queued job on her machine. It stays in the queues of other providers (README, section 6.5). */
import type { JobId } from '../../messages/messages.ts'
import type { Attempt } from '../queue-state.ts'
import type { ProviderState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { queueOf, updateQueue } from '../waiting.ts'

const MAX_REFUSED_JOBS = 1024

/** The jobs that wait for this provider's units, keep them free, or have just been called. A job may appear twice. */
export function queuedAttempts({ live: { queue } }: ProviderState): Attempt[] {
  if (queue === undefined) return []
  return [...queue.waiting, ...queue.claims, ...queue.reservations.filter(({ isClaimed }) => !isClaimed)]
}

/** Its requester learns of it with its next offer. */
export function refuseJob(transition: Transition, job: JobId): void {
  const { refusedJobs = [] } = transition.state.live
  const { waiting, claims, reservations } = queueOf(transition)
  const isOther = (entry: Attempt): boolean => entry.job !== job
  transition.updateLive({ refusedJobs: [...refusedJobs.slice(1 - MAX_REFUSED_JOBS), job] })
  updateQueue(transition, {
    waiting: waiting.filter(isOther),
    claims: claims.filter(isOther),
    reservations: reservations.filter(isOther)
  })
}
