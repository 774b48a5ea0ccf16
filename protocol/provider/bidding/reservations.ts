/**
 * When units become free, reserves them for the next queued requester and notifies it with a Free message (README,
 * section 5.1). `share` is the share of time set aside for strangers, and `draw` is the random salt of the lottery
 * among them.
 */
import { RESERVATION_MS } from '../../limits.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { isSlot } from '../../fit/slots.ts'
import {
  LEAVES_QUEUE_FIELD,
  WITHDRAWS_CLAIM_FIELD,
  type MessageOf,
  type Refusal,
  type Requirements,
  type UnitOffer,
  type JobOffer,
  type PeerId
} from '../../messages/messages.ts'
import { allocate, isFull, takenUnits } from '../allocation.ts'
import type { Attempt } from '../bids.ts'
import type { Reservation, Introducer, Waiting } from '../queue-state.ts'
import { type LeaseRow, leaseKey } from '../state.ts'
import { settleShare, withRun } from '../strangers-share.ts'
import { timerKey, type Transition } from '../transition.ts'
import { countWaiting, dequeue, enqueue, pruneQueue, isSameJob, queueOf, updateQueue, dropClaims } from '../waiting.ts'
import { backfillRule } from './backfill.ts'
import { isOverLimit, isOverLimitWithCalled } from './gpu-limit.ts'
import { reportQueuePosition } from './places.ts'
import { trustTierOf } from './fair-share.ts'
import { nextInQueue, isOwnerOrFriend, type NextInQueue, hasPriority } from './waiting-order.ts'
import { isSameKind, sizeOf } from '../../market/turn.ts'
import { memberNeeds } from '../../fit/total.ts'
import { needsByCount } from './total.ts'

/**
 * With this many requesters queued, a provider ignores strangers' gossip. Otherwise each new job would be in
 * all lotteries, and parked jobs would hardly ever win one.
 */
const ENOUGH_QUEUED = 4

/** Reserves free units for queued jobs, in order. Runs after every transition, so that no unit stays idle. */
export function reserveForWaiting(transition: Transition): void {
  const { settings, queue } = transition.state.live
  if (settings === undefined || queue === undefined) return
  const share = settleShare(transition, queue.share)
  if (share !== queue.share) updateQueue(transition, { share })
  if (queue.waiting.length === 0 && queue.claims.length === 0 && queue.reservations.length === 0) return
  pruneQueue(transition)
  dropReservationsOverLimit(transition)
  if (!settings.offering) return
  for (let next = nextToServe(transition, settings); next !== undefined; next = nextToServe(transition, settings))
    reserve(transition, settings, next)
}

/** Another job of the same user may have started elsewhere since the call. */
function dropReservationsOverLimit(transition: Transition): void {
  const { reservations } = queueOf(transition)
  const usable = reservations.filter((each) => each.isClaimed || !isOverLimit(transition, each))
  if (usable.length < reservations.length) updateQueue(transition, { reservations: usable })
}

function nextToServe(transition: Transition, settings: ProviderSettings): NextInQueue | undefined {
  const { waiting, reservations } = queueOf(transition)
  if (waiting.length === 0) return undefined
  const taken = takenUnits(transition, reservations)
  if (isFull(settings, taken)) return undefined
  const isHeldBack = backfillRule(transition)
  const startable = waiting.filter((entry) => {
    const units = allocate(settings, entry.needs, taken)
    return units !== undefined && !isHeldBack(entry, units) && !isOverLimitWithCalled(transition, entry)
  })
  return nextInQueue(transition, startable)
}

/** A job that asks for a total of GPUs gets all that are free, since the next jobs would otherwise take the rest. */
function largestStartable(transition: Transition, settings: ProviderSettings, entry: Waiting): Requirements {
  if (entry.needs.totalGpus === undefined) return entry.needs
  const taken = takenUnits(transition, queueOf(transition).reservations)
  const isHeldBack = backfillRule(transition)
  const largest = needsByCount(settings, entry.needs).findLast((needs) => {
    const units = allocate(settings, needs, taken)
    return units !== undefined && !isHeldBack({ ...entry, needs }, units)
  })
  return largest ?? entry.needs
}

function reserve(
  transition: Transition,
  settings: ProviderSettings,
  { entry, isShare, introduced }: NextInQueue
): void {
  const { requester, job, attempt } = entry
  const needs = largestStartable(transition, settings, entry)
  const { reservations, waiting, draw } = queueOf(transition)
  // Redraw the lottery only if its winner is served, so that a job that cannot start yet keeps its position.
  const isFirst = nextInQueue(transition, waiting)?.entry === entry
  const units = (allocate(settings, needs, takenUnits(transition, reservations)) ?? []).map(({ unit }) => unit)
  const untilMono = transition.at.monoMs + RESERVATION_MS
  dequeue(transition, entry)
  const reservation: Reservation = {
    requester,
    job,
    attempt,
    needs,
    units,
    untilMono,
    isShare,
    introduced,
    isClaimed: false
  }
  updateQueue(transition, {
    reservations: [...reservations, reservation],
    draw: isFirst ? String(transition.at.rng.uint32()) : draw
  })
  transition.send(requester, { type: 'free', job, attempt })
  transition.setTimer(timerKey('call', leaseKey(job, attempt)), RESERVATION_MS)
  transition.effects.push({ type: 'emit', event: { event: 'waiting:called', job, attempt, peer: requester, units } })
}

/**
 * Called when a requester declines its reservation or the bid for it, withdraws its claim, or leaves the queue. The
 * next requester is notified at the end of this transition.
 */
export function onFreeRefused(transition: Transition, { from, body }: MessageOf<'refusal'>): void {
  const request = { requester: from, job: body.job }
  // A withdrawal may arrive after the claim of a later attempt, or after the job was called.
  if (body.field === WITHDRAWS_CLAIM_FIELD)
    return dropClaims(transition, (claim) => isSameJob(claim, request) && claim.attempt <= body.attempt)
  if (body.field === LEAVES_QUEUE_FIELD) dequeue(transition, request)
  dropClaims(transition, (claim) => isSameJob(claim, request))
  const { reservations } = queueOf(transition)
  const remaining = reservations.filter((each) => !isSameJob(each, request))
  if (remaining.length < reservations.length) updateQueue(transition, { reservations: remaining })
}

/** Whether a busy provider queues a job that it hears of by gossip. */
export function queuesGossip(transition: Transition, requester: PeerId, { job, needs, waits }: JobOffer): boolean {
  // Its requester would never learn of the entry, and so would never leave.
  if (waits !== true) return false
  const { waiting } = queueOf(transition)
  const requesters = new Set<PeerId>()
  for (const entry of waiting) {
    if (isSameJob(entry, { requester, job })) return true
    // Larger jobs could leave units idle that this one would use.
    if (isSameKind(entry.needs, needs) && sizeOf(entry.needs) <= sizeOf(needs)) requesters.add(entry.requester)
  }
  return requesters.size < ENOUGH_QUEUED || hasPriority(transition, { requester, needs })
}

/** Queues a job that is refused as busy, and returns the queue fields for its Refusal. `line` is the queue length. */
export function queueRefused(transition: Transition, entry: Waiting, via: 'gossip' | 'direct'): Partial<Refusal> {
  const { requester } = entry
  const isNew = !queueOf(transition).waiting.some((each) => each.requester === requester)
  if (!enqueue(transition, entry)) return {}
  if (isNew && trustTierOf(transition.state.live, transition.options.self, requester) === 'member')
    transition.effects.push({ type: 'emit', event: { event: 'waiting:member', peer: requester } })
  return { line: countWaiting(transition), ...reportQueuePosition(transition, entry, via) }
}

/**
 * The units that an attempt can get now, if any.
 * @param isPreemptible selects the holds and leases that it may preempt
 */
export function unitsFor(
  transition: Transition,
  settings: ProviderSettings,
  entry: Waiting,
  isPreemptible?: (row: LeaseRow) => boolean
): UnitOffer[] | undefined {
  const units = allocate(
    settings,
    entry.needs,
    takenUnits(transition, blockingReservations(transition, entry, entry.needs), isPreemptible)
  )
  return units === undefined || backfillRule(transition)(entry, units) ? undefined : units
}

/**
 * The reservations that block this attempt. The owner and friends override those of other peers. Multi-node jobs ignore
 * each other's reservations, since honoring them could deadlock; instead, the attempt with the larger hash of its ID
 * wins (README, section 6).
 */
function blockingReservations(transition: Transition, request: Attempt, needs: Requirements): readonly Reservation[] {
  const { reservations } = queueOf(transition)
  if (reservations.length === 0) return reservations
  const isPrivileged = isOwnerOrFriend(transition, request.requester)
  return reservations.filter(
    (each) =>
      each.untilMono > transition.at.monoMs &&
      !isSameJob(each, request) &&
      !(isPrivileged && each.reclaim === undefined && !isOwnerOrFriend(transition, each.requester)) &&
      !(needs.nodes > 1 && each.needs.nodes > 1)
  )
}

/** The remaining time of each reservation. */
export function reservedMs(transition: Transition): number[] {
  return queueOf(transition).reservations.map(({ untilMono }) => Math.max(1, untilMono - transition.at.monoMs))
}

/**
 * Dequeues a job that got its hold (the grant of units before a lease). If it was served from the share of time
 * reserved for strangers, starts charging that share. Returns the introducer, if the reservation was due to an
 * introduction (another peer lending its priority).
 */
export function endWait(
  transition: Transition,
  request: Attempt,
  granted: readonly UnitOffer[]
): Introducer | undefined {
  if (transition.state.live.queue === undefined) return undefined
  dequeue(transition, request)
  const { reservations, share } = queueOf(transition)
  const reserved = reservations.find((each) => isSameJob(each, request))
  if (reserved === undefined) return undefined
  // The granted slot or count may differ from the reserved one, and must not be counted twice.
  const mayDiffer = reserved.units.some(isSlot) || reserved.needs.totalGpus !== undefined
  const units = mayDiffer ? granted.map(({ unit }) => unit) : reserved.units
  const lease = leaseKey(request.job, request.attempt)
  updateQueue(transition, {
    reservations: reservations.map((each) => (each === reserved ? { ...each, units, isClaimed: true } : each)),
    ...(reserved.isShare ? { share: withRun(share, lease, memberNeeds(reserved.needs, granted.length)) } : {})
  })
  return reserved.introduced
}
