/**
 * The queue of requesters that were refused as busy, and the units reserved for them (README, section 5.1). It is lost
 * on restart; requesters that are still waiting retry within a minute.
 */
import { CLAIM_MS, MAX_WAITING, WAITING_MS } from '../limits.ts'
import type { LeaseKey } from '../effects.ts'
import type { JobOffer, PeerId, Requirements } from '../messages/messages.ts'
import type { Attempt } from './bids.ts'
import { takesUnits, isLive } from './lease-phases.ts'
import type { Reservation, WaitQueue, Waiting } from './queue-state.ts'
import { NO_SHARE } from './strangers-share.ts'
import { leaseKey, type ProviderState } from './state.ts'
import type { Transition } from './transition.ts'
import { rows } from './units.ts'
import type { Moment, PeerOptions } from '../state-machine.ts'
import { isSameKind, sizeOf } from '../market/turn.ts'

const EMPTY_QUEUE: WaitQueue = Object.freeze({ waiting: [], claims: [], reservations: [], draw: '', share: NO_SHARE })

/** What it takes to read the queue outside a transition. */
export interface QueueView {
  readonly state: ProviderState
  readonly options: Pick<PeerOptions, 'self' | 'dayMs'>
  readonly at: Pick<Moment, 'monoMs' | 'wallMs'>
}

export function queueOf({ state }: QueueView): WaitQueue {
  return state.live.queue ?? EMPTY_QUEUE
}

export function updateQueue(transition: Transition, change: Partial<WaitQueue>): void {
  transition.updateLive({ queue: { ...queueOf(transition), ...change } })
}

/** An offer as a queue entry. It continues the job's earlier entry or claim. */
export function entryOf(
  transition: Transition,
  request: Attempt,
  { needs, waits = false, turn }: Pick<JobOffer, 'needs' | 'waits' | 'turn'>
): Waiting {
  const { monoMs } = transition.at
  const { waiting, claims } = queueOf(transition)
  const isThisJob = (entry: Waiting): boolean => isSameJob(entry, request)
  const existing = waiting.find(isThisJob) ?? claims.find(isThisJob)
  return {
    ...request,
    needs,
    ...(waits && { waits }),
    origin: transition.origin === '' ? (existing?.origin ?? '') : transition.origin,
    sinceMono: existing?.sinceMono ?? monoMs,
    askedMono: monoMs,
    ...(turn && { turn, heldElsewhere: Math.max(0, turn.inUse - leasedTo(transition, request.requester, needs)) }),
    ...(existing?.restartedMono === undefined ? {} : { restartedMono: existing.restartedMono, ranMs: existing.ranMs }),
    ...(existing?.introduced === undefined ? {} : { introduced: existing.introduced }),
    ...(existing?.told !== undefined && existing.attempt === request.attempt && { told: existing.told })
  }
}

function leasedTo(transition: Transition, requester: PeerId, needs: Requirements): number {
  return rows(transition)
    .filter((row) => row.requester === requester && isLive(row.phase) && isSameKind(row.needs, needs))
    .reduce((sum, row) => sum + sizeOf(row.needs, 1), 0)
}

/** Whether the requester has repeated its offer in time. */
export function isFresh({ at }: QueueView, { askedMono }: Waiting): boolean {
  return at.monoMs - askedMono < WAITING_MS
}

/** Whether a claim still holds. It outlasts a queue entry, because a requester withdraws one that it moves. */
export function isClaimFresh({ at }: QueueView, { askedMono }: Waiting): boolean {
  return at.monoMs - askedMono < CLAIM_MS
}

/** Queues a refused job or refreshes its entry. Returns false if the job will not wait. */
export function enqueue(transition: Transition, entry: Waiting): boolean {
  if (entry.waits !== true) return false
  const { monoMs } = transition.at
  const { waiting, draw, share } = queueOf(transition)
  const others = waiting.filter((each) => !isSameJob(each, entry))
  const retainedEntries = others.length < MAX_WAITING ? others : evictFromLargestOrigin(others)
  // `draw` is the random salt for the queue's lottery. It is empty until the first job is queued.
  const isFirst = draw === ''
  updateQueue(transition, {
    waiting: [...retainedEntries, entry],
    ...(isFirst ? { draw: String(transition.at.rng.uint32()), share: { ...share, mono: monoMs } } : {})
  })
  return true
}

/** Removes a job that has been served or no longer needs units. */
export function dequeue(transition: Transition, request: Pick<Attempt, 'requester' | 'job'>): void {
  const { waiting } = queueOf(transition)
  const remaining = waiting.filter((entry) => !isSameJob(entry, request))
  if (remaining.length < waiting.length) updateQueue(transition, { waiting: remaining })
}

export function dropClaims(transition: Transition, isOver: (claim: Waiting) => boolean): void {
  const { claims } = queueOf(transition)
  if (claims.some(isOver)) updateQueue(transition, { claims: claims.filter((claim) => !isOver(claim)) })
}

/**
 * Drops stale queue entries and expired reservations. The reservation for `timedOutLease` expires regardless of the
 * clock. A requester that did not claim its reservation may be offline, so its other jobs are dropped until it asks
 * again.
 */
export function pruneQueue(transition: Transition, timedOutLease?: LeaseKey): void {
  const { monoMs } = transition.at
  const { waiting, claims, reservations } = queueOf(transition)
  if (claims.length + reservations.length === 0 && waiting.every((entry) => isFresh(transition, entry))) return
  const expired = reservations.filter(
    (each) => each.untilMono <= monoMs || leaseKey(each.job, each.attempt) === timedOutLease || hasRun(transition, each)
  )
  // A job that asks for a total of GPUs queues again at once if it was called for too few.
  const hasAskedAgain = (reserved: Reservation): boolean =>
    reserved.needs.totalGpus !== undefined && waiting.some((entry) => isSameJob(entry, reserved))
  const absentRequesters = expired.flatMap((each) => (each.isClaimed || hasAskedAgain(each) ? [] : [each.requester]))
  const remaining = waiting.filter((entry) => isFresh(transition, entry) && !absentRequesters.includes(entry.requester))
  const hasLease = (claim: Waiting): boolean =>
    rows(transition).some((row) => isSameJob(row, claim) && row.attempt >= claim.attempt && isLive(row.phase))
  dropClaims(transition, (claim) => !isClaimFresh(transition, claim) || hasLease(claim))
  if (remaining.length < waiting.length || expired.length > 0)
    updateQueue(transition, {
      waiting: remaining,
      reservations: reservations.filter((each) => !expired.includes(each))
    })
}

/** Whether a short job has already used its reservation, which would otherwise make an idle provider refuse as busy. */
function hasRun({ state }: Transition, reservation: Reservation): boolean {
  if (!reservation.isClaimed) return false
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
