/**
 * The queue of requesters that were refused as busy, and the units reserved for them (README, section 5.1). It is lost
 * on restart; requesters that are still waiting retry within a minute.
 */
import { MAX_WAITING, WAITING_MS } from '../limits.ts'
import type { LeaseKey } from '../effects.ts'
import type { JobOffer, PeerId } from '../messages/messages.ts'
import type { Attempt } from './bids.ts'
import { takesUnits } from './lease-phases.ts'
import type { Reservation, WaitQueue, Waiting } from './queue-state.ts'
import { NO_SHARE } from './strangers-share.ts'
import { leaseKey } from './state.ts'
import type { Transition } from './transition.ts'
import { hasRevision, Revision } from '../revision.ts'

const EMPTY_QUEUE: WaitQueue = Object.freeze({ waiting: [], reservations: [], draw: '', share: NO_SHARE })

export function queueOf({ state }: Transition): WaitQueue {
  return state.live.queue ?? EMPTY_QUEUE
}

export function updateQueue(transition: Transition, change: Partial<WaitQueue>): void {
  transition.updateLive({ queue: { ...queueOf(transition), ...change } })
}

/**
 * Queues a refused job or refreshes its entry. Returns undefined for a first attempt whose offer lacks `waits`, the
 * flag that the requester is willing to wait. Older versions never set `waits`, so they are queued from their second
 * attempt.
 */
export function enqueue(
  transition: Transition,
  request: Attempt,
  { needs, waits = false }: JobOffer
): Waiting | undefined {
  if (!hasRevision(transition.options, Revision.queues) || (!waits && request.attempt === 1)) return undefined
  const { monoMs } = transition.at
  const { waiting, draw, share } = queueOf(transition)
  const existing = waiting.find((entry) => isSameJob(entry, request))
  const entry: Waiting = {
    ...request,
    needs,
    origin: transition.origin === '' ? (existing?.origin ?? '') : transition.origin,
    sinceMono: existing?.sinceMono ?? monoMs,
    askedMono: monoMs,
    ...(existing?.introduced === undefined ? {} : { introduced: existing.introduced }),
    ...(existing?.told !== undefined && existing.attempt === request.attempt && { told: existing.told }),
    ...(waits ? {} : { againMono: Infinity })
  }
  const others = waiting.filter((each) => each !== existing)
  const retainedEntries = others.length < MAX_WAITING ? others : evictFromLargestOrigin(others)
  // `draw` is the random salt for the queue's lottery. It is empty until the first job is queued.
  const isFirst = draw === ''
  updateQueue(transition, {
    waiting: [...retainedEntries, entry],
    ...(isFirst ? { draw: String(transition.at.rng.uint32()), share: { ...share, mono: monoMs } } : {})
  })
  return entry
}

/** Records when a requester of an older version will poll again. */
export function recordNextPoll(transition: Transition, entry: Waiting, afterMs: number): void {
  const againMono = transition.at.monoMs + afterMs
  const waiting = queueOf(transition).waiting.map((each) => (each === entry ? { ...each, againMono } : each))
  updateQueue(transition, { waiting })
}

/** Removes a job that has been served or no longer needs units. */
export function dequeue(transition: Transition, request: Pick<Attempt, 'requester' | 'job'>): void {
  const { waiting } = queueOf(transition)
  const remaining = waiting.filter((entry) => !isSameJob(entry, request))
  if (remaining.length < waiting.length) updateQueue(transition, { waiting: remaining })
}

/**
 * Drops stale queue entries and expired reservations. The reservation for `timedOutLease` expires regardless of the
 * clock. A requester that did not claim its reservation may be offline, so its other jobs are dropped until it asks
 * again.
 */
export function pruneQueue(transition: Transition, timedOutLease?: LeaseKey): void {
  const { monoMs } = transition.at
  const { waiting, reservations } = queueOf(transition)
  const expired = reservations.filter(
    (each) => each.untilMono <= monoMs || leaseKey(each.job, each.attempt) === timedOutLease || hasRun(transition, each)
  )
  const absentRequesters = expired.flatMap(({ requester, isClaimed }) => (isClaimed ? [] : [requester]))
  const remaining = waiting.filter(
    ({ requester, askedMono }) => monoMs - askedMono < WAITING_MS && !absentRequesters.includes(requester)
  )
  if (remaining.length < waiting.length || expired.length > 0)
    updateQueue(transition, {
      waiting: remaining,
      reservations: reservations.filter((each) => !expired.includes(each))
    })
}

/** Whether a short job has already used its reservation, which would otherwise make an idle provider refuse as busy. */
function hasRun({ state, options }: Transition, reservation: Reservation): boolean {
  if (!reservation.isClaimed || !hasRevision(options, Revision.current)) return false
  return Object.values(state.table.leases).some(
    (row) =>
      isSameJob(row, reservation) &&
      row.attempt >= reservation.attempt &&
      row.startedAt !== undefined &&
      !takesUnits(row.phase)
  )
}

export function isSameJob(a: Pick<Attempt, 'requester' | 'job'>, b: Pick<Attempt, 'requester' | 'job'>): boolean {
  return a.job === b.job && a.requester === b.requester
}

/** Evicts the oldest entry of the IP network with the most entries, so that a flood evicts only its own. */
function evictFromLargestOrigin(waiting: readonly Waiting[]): Waiting[] {
  const groups = Map.groupBy(waiting, ({ origin }) => origin)
  const largest = [...groups.values()].reduce((most, group) => (group.length > most.length ? group : most))
  return waiting.filter((entry) => entry !== largest[0])
}

/** The number of distinct requesters in the queue. */
export function countWaiting(transition: Transition): number {
  return new Set<PeerId>(queueOf(transition).waiting.map(({ requester }) => requester)).size
}
