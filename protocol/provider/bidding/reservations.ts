/** When units become free, reserves them for the next queued requester and sends it Free (README, section 5.1). */
import { RESERVATION_MS } from '../../limits.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { isSlot } from '../../fit/slots.ts'
import {
  type JobOffer,
  LEAVES_QUEUE_FIELD,
  type MessageOf,
  type Refusal,
  type Requirements,
  type UnitOffer
} from '../../messages/messages.ts'
import { allocate, takenUnits } from '../allocation.ts'
import type { Attempt } from '../bids.ts'
import type { Reservation, Introducer, Waiting } from '../queue-state.ts'
import { type LeaseRow, leaseKey } from '../state.ts'
import { settled, withRun } from '../strangers-share.ts'
import { timerKey, type Transition } from '../transition.ts'
import { countWaiting, dequeue, enqueue, expectAgain, forgetOld, isSameJob, queueOf, updateQueue } from '../waiting.ts'
import { backfillRule } from './backfill.ts'
import { tellPlace } from './places.ts'
import { circleOf, markServed } from './round-robin.ts'
import { firstOf, isOwnerOrFriend, type Next } from './waiting-order.ts'

/**
 * Older versions do not understand Free and must poll. At the front of the queue, they are told to retry after this
 * time per queued peer: often enough to get their share of freed units, without flooding the network with offers.
 */
const POLL_PER_PEER_MS = 1_500
/** How late a polling requester may be. */
const LATE_MS = 500

/** Reserves free units for queued jobs, in order. Runs after every transition, so that no unit stays idle. */
export function reserveForWaiting(transition: Transition): void {
  const { settings, queue } = transition.state.live
  if (settings === undefined || queue === undefined) return
  const share = settled(transition, queue.share)
  if (share !== queue.share) updateQueue(transition, { share })
  if (queue.waiting.length === 0 && queue.reservations.length === 0) return
  forgetOld(transition)
  if (!settings.offering) return
  for (let next = nextFor(transition, settings); next !== undefined; next = nextFor(transition, settings))
    reserve(transition, settings, next)
}

function nextFor(transition: Transition, settings: ProviderSettings): Next | undefined {
  const { waiting, reservations } = queueOf(transition)
  if (waiting.length === 0) return undefined
  const taken = takenUnits(transition, reservations)
  if (settings.units.every(({ unit }) => taken.some((each) => each.unit === unit))) return undefined
  const isHeldBack = backfillRule(transition, settings)
  const fitting = waiting.filter(
    (entry) => canBeServed(transition, entry) && allocate(settings, entry.needs, taken) !== undefined
  )
  return firstOf(
    transition,
    fitting.filter((entry) => !isHeldBack(entry, entry.needs))
  )
}

/** Whether a requester can be notified, or will poll before a reservation would expire. */
function canBeServed({ at }: Transition, { againMono }: Waiting): boolean {
  if (againMono === undefined) return true
  return againMono <= at.monoMs + RESERVATION_MS - LATE_MS && againMono > at.monoMs - LATE_MS
}

function reserve(transition: Transition, settings: ProviderSettings, { entry, isShare, introduced }: Next): void {
  const { requester, job, attempt, needs, againMono } = entry
  const { reservations, waiting, draw } = queueOf(transition)
  // Redraw the lottery only if its winner is served, so that a polling requester keeps its place.
  const isFirst = firstOf(transition, waiting)?.entry === entry
  const units = (allocate(settings, needs, takenUnits(transition, reservations)) ?? []).map(({ unit }) => unit)
  const untilMono = transition.at.monoMs + RESERVATION_MS
  dequeue(transition, entry)
  markServed(transition, requester)
  const made: Reservation = { requester, job, attempt, needs, units, untilMono, isShare, introduced, isClaimed: false }
  updateQueue(transition, {
    reservations: [...reservations, made],
    draw: isFirst ? String(transition.at.rng.uint32()) : draw
  })
  if (againMono === undefined) transition.send(requester, { type: 'free', job, attempt })
  transition.setTimer(timerKey('call', leaseKey(job, attempt)), RESERVATION_MS)
  transition.effects.push({ type: 'emit', event: { event: 'waiting:called', job, attempt, peer: requester, units } })
}

/**
 * The requester declined its reservation or the bid for it, or has left the queue. The next one is notified at the end
 * of this transition.
 */
export function onFreeRefused(transition: Transition, { from, body }: MessageOf<'refusal'>): void {
  if (body.field === LEAVES_QUEUE_FIELD) dequeue(transition, { requester: from, job: body.job })
  const { reservations } = queueOf(transition)
  const left = reservations.filter((each) => !isSameJob(each, { requester: from, job: body.job }))
  if (left.length < reservations.length) updateQueue(transition, { reservations: left })
}

/** Queues a job that is refused as busy, and returns the queue fields for its Refusal. */
export function queueRefused(
  transition: Transition,
  asking: Attempt,
  offer: JobOffer,
  retryAfterMs: number,
  via: 'gossip' | 'direct'
): Partial<Refusal> {
  const { requester } = asking
  // Its requester would never learn of the entry, and so not leave. One that polls asks directly as well.
  if (via === 'gossip' && offer.waits !== true && transition.state.live.settings?.tellsPlaces === true) return {}
  const isNew = !queueOf(transition).waiting.some((each) => each.requester === requester)
  const entry = enqueue(transition, asking, offer)
  if (entry === undefined) return {}
  if (isNew && circleOf(transition.state.live, transition.options.self, requester) === 'member')
    transition.effects.push({ type: 'emit', event: { event: 'waiting:member', peer: requester } })
  const line = countWaiting(transition)
  const place = tellPlace(transition, entry, via)
  if (entry.againMono === undefined) return { line, ...place }
  const isNext = firstOf(transition, queueOf(transition).waiting)?.entry === entry
  const afterMs = isNext ? Math.min(retryAfterMs, POLL_PER_PEER_MS * line) : retryAfterMs
  expectAgain(transition, entry, afterMs)
  return { retryAfterMs: afterMs, ...place }
}

/** The units that an attempt can get now, if any. @param yields selects the holds and leases that it may preempt */
export function unitsFor(
  transition: Transition,
  settings: ProviderSettings,
  asking: Attempt,
  needs: Requirements,
  yields?: (row: LeaseRow) => boolean
): UnitOffer[] | undefined {
  const units = allocate(
    settings,
    needs,
    takenUnits(transition, blockingReservations(transition, asking, needs), yields)
  )
  return units === undefined || backfillRule(transition, settings)(asking, needs) ? undefined : units
}

/**
 * The reservations that block this attempt. The owner and friends override those of other peers. Multi-node jobs ignore
 * each other's reservations, which could deadlock; their gang hashes decide instead (README, section 6).
 */
function blockingReservations(transition: Transition, asking: Attempt, needs: Requirements): readonly Reservation[] {
  const { reservations } = queueOf(transition)
  if (reservations.length === 0) return reservations
  const isPrivileged = isOwnerOrFriend(transition, asking.requester)
  return reservations.filter(
    (each) =>
      each.untilMono > transition.at.monoMs &&
      !isSameJob(each, asking) &&
      !(isPrivileged && !isOwnerOrFriend(transition, each.requester)) &&
      !(needs.nodes > 1 && each.needs.nodes > 1)
  )
}

/** The remaining time of each reservation. */
export function reservedMs(transition: Transition): number[] {
  return queueOf(transition).reservations.map(({ untilMono }) => Math.max(1, untilMono - transition.at.monoMs))
}

/**
 * Dequeues a job that got its hold, and starts charging the strangers' share if it used that. Returns the introducer,
 * if the reservation was due to an introduction.
 */
export function endWait(
  transition: Transition,
  asking: Attempt,
  granted: readonly UnitOffer[]
): Introducer | undefined {
  markServed(transition, asking.requester)
  if (transition.state.live.queue === undefined) return undefined
  dequeue(transition, asking)
  const { reservations, share } = queueOf(transition)
  const reserved = reservations.find((each) => isSameJob(each, asking))
  if (reserved === undefined) return undefined
  // The granted slot may differ from the reserved one, and must not be counted twice.
  const units = reserved.units.some(isSlot) ? granted.map(({ unit }) => unit) : reserved.units
  const lease = leaseKey(asking.job, asking.attempt)
  updateQueue(transition, {
    reservations: reservations.map((each) => (each === reserved ? { ...each, units, isClaimed: true } : each)),
    ...(reserved.isShare ? { share: withRun(share, lease, reserved.needs) } : {})
  })
  return reserved.introduced
}
