/**
 * While all matching providers are busy or closed, a job repeats its offer and waits for Free, the message with which a
 * provider announces available units (README, section 5.1).
 */
import { MAX_BUSY_MS, PROVIDER_WAIT_MS, RESTART_SEARCH_MS } from '../limits.ts'
import type { Funnel } from '../market/funnel.ts'
import { EndCause, type JobId, type PeerId, type Refusal, RefusalCode } from '../messages/messages.ts'
import { retryAttempt } from './attempt.ts'
import { type Job, memberOf, queuedAt } from './job.ts'
import { fewestNodes, restartsOf } from './losses.ts'
import { priceFields } from './payment/prices.ts'
import { bestQueue, PLACING_STATES } from './queues.ts'
import { outdatedIn, type WaitForBusy } from './state.ts'
import type { Transition } from './transition.ts'

/** The retry delay if a busy provider gives no `retryAfterMs`. */
const BUSY_RETRY_MS = 5_000
/** How long after its end a job may still block its providers. */
const CLEANUP_MS = 10_000
/** A long wait survives this many empty searches however late they are, as when a laptop wakes without a network. */
const MIN_EMPTY_SEARCHES = 5
/** A provider's word that it opens later than this is ignored. */
const MAX_OPENS_IN_MS = 366 * 86_400_000

/**
 * How much longer the job may wait.
 * @param isBusy whether enough providers fit, and are only busy or closed
 */
export function waitLeftMs(transition: Transition, job: Job, isBusy = wasBusyLately(transition, job)): number {
  const leftMs = job.spec.waitMs - Math.max(0, transition.at.wallMs - queuedAt(job))
  return isBusy ? Math.max(leftMs, longWaitLeftMs(transition, job)) : leftMs
}

/** Why a job's wait cannot be extended. Undefined if it can. */
export function extensionObstacle(job: Job): 'not-queued' | 'deferred' | 'workload' | undefined {
  if (!PLACING_STATES.includes(job.state) || job.stopAsked) return 'not-queued'
  if (job.waitsFor !== undefined) return 'deferred'
  return job.spec.waitsWhileBusy === true ? 'workload' : undefined
}

/** Never shortens the wait. Providers are not told: they order their queues by `queuedAt`, which stays. */
export function extendWait(transition: Transition, id: JobId, leftMs: number): void {
  const job = transition.state.jobs[id]
  if (job === undefined || extensionObstacle(job) !== undefined) return
  const { wallMs } = transition.at
  const waitMs = Math.ceil(Math.max(0, wallMs - queuedAt(job)) + leftMs)
  if (waitMs <= job.spec.waitMs) return
  transition.record({ type: 'requester/waitExtended', job: id, waitMs })
  const { waits } = transition.live(id)
  const untilAt = Math.max(waits?.untilAt ?? 0, wallMs + leftMs)
  if (waits !== undefined) transition.updateLive(id, { waits: { ...waits, untilAt } })
  transition.emit(job, 'job:wait-extended', { ...waits, untilAt })
}

/** What is left of the day for which a restart, a trial or a replica outwaits busy providers. */
function longWaitLeftMs(transition: Transition, job: Job): number {
  const applies = restartsOf(job) > 0 || job.spec.waitsWhileBusy === true
  if (!applies) return 0
  return PROVIDER_WAIT_MS - Math.max(0, transition.at.wallMs - (job.lostAt ?? queuedAt(job)))
}

/** When its busy providers disappear, the job gets its usual time to find one, counted from then. */
function wasBusyLately({ at }: Transition, job: Job): boolean {
  const { lastBusy, lostAt = 0 } = job
  if (lastBusy === undefined || lastBusy.at < lostAt) return false
  const searchMs = restartsOf(job) > 0 ? RESTART_SEARCH_MS : job.spec.waitMs
  return at.wallMs - lastBusy.at < searchMs || job.attempt - lastBusy.attempt <= MIN_EMPTY_SEARCHES
}

/** Whether the bidders and these providers would be enough for the job. A pool that works can add several. */
function wouldSuffice(job: Job, awaited: Array<[PeerId, Refusal]>, { bids, pools = [] }: Funnel): boolean {
  const machines = awaited.filter(([peer]) => !pools.some((pool) => pool.peer === peer))
  const hasWorkingPool = pools.some(({ problem }) => problem === undefined)
  return hasWorkingPool || (machines.length > 0 && bids + machines.length >= fewestNodes(job))
}

/**
 * The providers that the job would wait for after this search, and whether it has time to. A closed provider counts as
 * busy only for a job that waits, so that any other falls back or fails at once.
 */
export function awaitedProviders(
  transition: Transition,
  job: Job,
  funnel: Funnel,
  isUsable: (peer: PeerId) => boolean
): { busy: Array<[PeerId, Refusal]>; hasTime: boolean } {
  const busyOrClosed = Object.entries(transition.live(job.job).refused).filter(
    ([peer, { of, final, closure }]) => of === 'jobOffer' && (!final || closure !== undefined) && isUsable(peer)
  )
  if (wouldSuffice(job, busyOrClosed, funnel) && waitLeftMs(transition, job, true) > 0)
    return { busy: busyOrClosed, hasTime: true }
  return { busy: busyOrClosed.filter(([, { final }]) => !final), hasTime: waitLeftMs(transition, job) > 0 }
}

/** The providers that a waiting job asks even without an advert, which they withdraw when they close. */
export function formerProviders(transition: Transition, job: Job): readonly PeerId[] {
  const isWaiting = transition.live(job.job).waits !== undefined || wasBusyLately(transition, job)
  return isWaiting ? (job.fitting ?? []) : []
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
  const isLongWait = wouldSuffice(job, busy, funnel) && longWaitLeftMs(transition, job) > 0
  const leftMs = waitLeftMs(transition, job, isLongWait)
  const pauseMs = nextOfferDelayMs(busy) + 1 + transition.at.rng.below(250)
  const waitMs = leftMs <= 0 ? pauseMs : Math.min(pauseMs, leftMs)
  // The number of providers that have queued the job and will send Free. `line` is a provider's queue length.
  const calls = busy.filter(([, { line = 0 }]) => line > 0).length
  const pools = (funnel.pools ?? []).flatMap(({ peer, problem }) =>
    problem === undefined ? [] : { peer, starting: 0, expectedMs: 0, problem }
  )
  const queue = bestQueue(job, busy)
  const outdated = outdatedIn(busy.map(([, answer]) => answer))
  const waits = {
    busy: busy.length,
    calls,
    ...closedField(busy, transition.at.wallMs),
    ...(outdated.length > 0 && { outdated }),
    ...(queue && { queue }),
    ...(pools.length > 0 && { pools }),
    ...(leftMs > 0 ? { untilAt: transition.at.wallMs + leftMs } : {})
  }
  transition.updateLive(job.job, { waits, awaited: busy.map(([peer]) => peer) })
  transition.emit(job, 'job:waiting', { ...waits, waitMs, ...priceFields(job, funnel.prices) })
  retryAttempt(transition, job.job, {
    failure: undefined,
    counted,
    waitMs,
    funnel,
    busy: busy.map(([peer]) => peer),
    ...(isLongWait && { busyAt: transition.at.wallMs })
  })
}

function closedField(busy: Array<[PeerId, Refusal]>, wallMs: number): Pick<WaitForBusy, 'closed'> {
  const closures = busy.flatMap(([, { code, closure }]) => (code === RefusalCode.outdated ? [] : (closure ?? [])))
  if (closures.length === 0) return {}
  const paused = closures.filter(({ isPaused }) => isPaused).length
  const opensAt = Math.min(...closures.map((closure) => closure.opensAt ?? Infinity))
  const outsideHours = closures.length - paused
  return { closed: { paused, outsideHours, ...(opensAt - wallMs < MAX_OPENS_IN_MS && { opensAt }) } }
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
