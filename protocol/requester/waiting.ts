/**
 * While all matching providers are busy, a job repeats its offer and waits for Free, the message with which a provider
 * announces available units (README, section 5.1).
 */
import { MAX_BUSY_MS } from '../limits.ts'
import type { Funnel } from '../market/funnel.ts'
import { EndCause, type JobId, type PeerId, type Refusal } from '../messages/messages.ts'
import { retryAttempt } from './attempt.ts'
import { type Job, memberOf, queuedAt } from './job.ts'
import { restartsOf } from './losses.ts'
import { priceFields } from './payment/prices.ts'
import { bestQueue } from './queues.ts'
import type { Transition } from './transition.ts'
import { hasRevision, Revision } from '../revision.ts'

/** The retry delay if a busy provider gives no `retryAfterMs`. */
const BUSY_RETRY_MS = 5_000
/** How long after its end a job may still block its providers. */
const CLEANUP_MS = 10_000

/** How much of the job's `waitMs` is left. */
export function waitLeftMs(transition: Transition, job: Job): number {
  return job.spec.waitMs - Math.max(0, transition.at.wallMs - queuedAt(job))
}

/** Whether the job waits for busy providers. It always does after a failure, restart or fallback. */
export function mayWait(transition: Transition, job: Job): boolean {
  return waitLeftMs(transition, job) > 0 || job.failures > 0 || restartsOf(job) > 0 || job.relaxed !== undefined
}

/** Whether a provider is probably busy only with a job of this requester that failed or was stopped just before `job`. */
export function isCleaningUp(transition: Transition, job: Job, [peer, { retryAfterMs }]: [PeerId, Refusal]): boolean {
  if (retryAfterMs > CLEANUP_MS) return false
  return Object.values(transition.state.jobs).some(
    ({ endedAt, outcome, gangs }) =>
      endedAt !== undefined &&
      endedAt <= queuedAt(job) &&
      Math.abs(transition.at.wallMs - endedAt) < CLEANUP_MS &&
      outcome?.cause !== EndCause.succeeded &&
      Object.values(gangs).some((gang) => memberOf(gang, peer) !== undefined)
  )
}

/** The providers that fit and are busy, with their refusals. */
export function busyRefusals(transition: Transition, id: JobId): Array<[PeerId, Refusal]> {
  return Object.entries(transition.live(id).refused).filter(
    ([, refusal]) => refusal.of === 'jobOffer' && !refusal.final
  )
}

/**
 * Waits until the first of these providers may be asked again.
 * @param counted whether this uses up a retry, because the job's `waitMs` has run out
 */
export function waitForBusy(
  transition: Transition,
  job: Job,
  { busy, counted, funnel }: { busy: Array<[PeerId, Refusal]>; counted: boolean; funnel: Funnel }
): void {
  const leftMs = waitLeftMs(transition, job)
  const pauseMs = nextOfferDelayMs(busy) + 1 + transition.at.rng.below(250)
  const waitMs = leftMs <= 0 ? pauseMs : Math.min(pauseMs, leftMs)
  if (hasRevision(transition.context, Revision.queues)) {
    // The number of providers that have queued the job and will send Free. `line` is a provider's queue length.
    const calls = busy.filter(([, { line = 0 }]) => line > 0).length
    const pools = (funnel.pools ?? []).flatMap(({ peer, problem }) =>
      problem === undefined ? [] : { peer, starting: 0, expectedMs: 0, problem }
    )
    const queue = bestQueue(job, busy)
    const waits = {
      busy: busy.length,
      calls,
      ...(queue && { queue }),
      ...(pools.length > 0 && { pools }),
      ...(leftMs > 0 ? { untilAt: transition.at.wallMs + leftMs } : {})
    }
    transition.updateLive(job.job, { waits, awaited: busy.map(([peer]) => peer) })
    transition.emit(job, 'job:waiting', { ...waits, waitMs, ...priceFields(job, funnel.prices) })
  }
  retryAttempt(transition, job.job, { failure: undefined, counted, waitMs, funnel, busy: busy.map(([peer]) => peer) })
}

/**
 * The delay before the next offer. Providers that will send Free (`line` > 0) are polled rarely, only to refresh the
 * queue entry and in case Free was lost.
 */
function nextOfferDelayMs(busy: Array<[PeerId, Refusal]>): number {
  const delaysMs = busy.map(([, { retryAfterMs, line = 0 }]) => {
    if (line > 0) return MAX_BUSY_MS
    return retryAfterMs > 0 ? retryAfterMs : BUSY_RETRY_MS
  })
  return Math.min(MAX_BUSY_MS, ...delaysMs)
}
