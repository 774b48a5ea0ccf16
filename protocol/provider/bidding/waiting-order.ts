/**
 * The order of a provider's queue (README, section 5.1): the owner, friends and the members of a private network, then
 * peers with an allowance, then strangers.
 */
import { RESERVATION_MS } from '../../limits.ts'
import type { PeerId, Requirements } from '../../messages/messages.ts'
import { allowanceOf } from '../../reputation/ledger.ts'
import { expectedRunMs, speedOfUnits } from '../../reputation/worth.ts'
import { takesUnits } from '../lease-phases.ts'
import type { Introducer, WaitQueue, Waiting } from '../queue-state.ts'
import { isShort, leftMs } from '../strangers-share.ts'
import type { Transition } from '../transition.ts'
import { rows } from '../units.ts'
import { queueOf } from '../waiting.ts'
import { circleOf, compareRoundRobin, inServingOrder } from './round-robin.ts'

export interface Next {
  readonly entry: Waiting
  /** A stranger that is served from the strangers' share. */
  readonly isShare: boolean
  /** Set if its priority comes from an introduction rather than its own allowance. */
  readonly introduced?: Introducer | undefined
}

/** Picks the entry to serve next. */
export function firstOf(transition: Transition, waiting: readonly Waiting[]): Next | undefined {
  const next = (entry: Waiting, isShare = false): Next => ({ entry, isShare })
  const [known] = inServingOrder(transition.state.live, transition.options.self, waiting)
  if (known !== undefined) return next(known)
  const byAllowance = Map.groupBy(waiting, (entry) => effectiveAllowance(transition, entry))
  const strangers = byAllowance.get(0) ?? []
  byAllowance.delete(0)
  const [owed] = byAge(byAllowance.get(Math.max(...byAllowance.keys())) ?? [])
  if (owed === undefined) return strangers.length === 0 ? undefined : next(drawStranger(transition, strangers))
  const short = strangers.filter(({ needs }) => isShort(needs))
  const isTheirs = short.length > 0 && leftMs(transition, queueOf(transition).share) > 0
  return isTheirs
    ? next(drawStranger(transition, short), true)
    : { ...next(owed), introduced: introducer(transition, owed) }
}

type Asking = Pick<Waiting, 'requester' | 'needs' | 'introduced'>

/** A job's priority class. Higher classes are served first. */
export function priorityOf(transition: Transition, entry: Asking): number {
  const circle = circleOf(transition.state.live, transition.options.self, entry.requester)
  return circle === undefined ? Number(effectiveAllowance(transition, entry) > 0) : PRIORITIES[circle]
}

/** A private network has neither allowances nor strangers in its queues. */
const PRIORITIES = Object.freeze({ own: 3, friend: 2, member: 1 })

type Queued = Pick<Waiting, 'requester' | 'sinceMono'>

/** Whether `a` comes before `b`, which has the same priority. */
export function isAhead({ state, options }: Transition, a: Queued, b: Queued): boolean {
  const isRoundRobin = circleOf(state.live, options.self, a.requester) !== undefined
  return isRoundRobin ? compareRoundRobin(state.live, a, b) < 0 : a.sinceMono < b.sinceMono
}

/** The requester's own allowance, or else its introducer's, capped by the amount of the introduction. */
function effectiveAllowance(transition: Transition, entry: Asking): number {
  const { requester, needs, introduced } = entry
  const own = allowanceFor(transition, requester, needs)
  if (own > 0 || introduced === undefined || introduced.untilAt <= transition.at.wallMs) return own
  const stated = { ...needs, durationMs: expectedRunMs(needs) }
  if (introduced.unitMs < worthOf(transition, stated)) return 0
  return Math.min(introduced.unitMs, allowanceFor(transition, introduced.by, stated))
}

function introducer(transition: Transition, { requester, needs, introduced }: Waiting): Introducer | undefined {
  if (introduced === undefined || allowanceFor(transition, requester, needs) > 0) return undefined
  return { by: introduced.by, unitMs: introduced.unitMs }
}

/**
 * Whether the requester is this node, a friend, or on the allowlist by name. Owners expect these to be served first.
 */
export function isOwnerOrFriend(transition: Transition, requester: PeerId): boolean {
  const circle = circleOf(transition.state.live, transition.options.self, requester)
  return circle === 'own' || circle === 'friend'
}

/**
 * A peer's remaining allowance in ms of the reference GPU, or 0 if it does not cover this job. Its running jobs are
 * deducted too, since they have no receipts yet.
 */
function allowanceFor(transition: Transition, requester: PeerId, needs: Requirements): number {
  const { reputation, at } = transition
  const running = rows(transition).filter(
    (row) => (row.introduced?.by ?? row.requester) === requester && takesUnits(row.phase)
  )
  const takenMs = running.map((row) => {
    const ms = Math.max(row.needs.durationMs, at.monoMs - row.heldMono)
    return ms * row.grant.units.length * speedOfUnits(row.grant.units, row.needs)
  })
  const allowanceMs = takenMs.reduce((left, ms) => left - ms, allowanceOf(reputation, requester, at.wallMs))
  return allowanceMs > 0 && allowanceMs >= worthOf(transition, needs) ? allowanceMs : 0
}

/** The ledger value of a run here, based on its declared duration. */
function worthOf({ state }: Transition, needs: Requirements): number {
  return needs.durationMs * (needs.gpus?.count ?? 1) * speedOfUnits(state.live.settings?.units ?? [], needs)
}

/** Oldest first. */
function byAge(waiting: readonly Waiting[]): Waiting[] {
  return waiting.toSorted((a, b) => a.sinceMono - b.sinceMono)
}

/**
 * The lottery among strangers. It draws an IP network and then a peer in it, so that Sybil identities in one network
 * count once. An older version that is about to poll wins, because it cannot be served at any other time.
 */
function drawStranger(transition: Transition, strangers: readonly Waiting[]): Waiting {
  const here = strangers.find(({ againMono = Infinity }) => againMono <= transition.at.monoMs + RESERVATION_MS)
  if (here !== undefined) return here
  const { draw }: WaitQueue = queueOf(transition)
  const largest = <T>(all: readonly T[], name: (one: T) => string): T =>
    all.reduce((most, one) =>
      transition.compareHashes(`${draw} ${name(one)}`, `${draw} ${name(most)}`) > 0 ? one : most
    )
  const [, group] = largest([...Map.groupBy(strangers, ({ origin }) => origin)], ([origin]) => `network ${origin}`)
  const [, jobs] = largest([...Map.groupBy(group, ({ requester }) => requester)], ([requester]) => requester)
  return byAge(jobs)[0] as Waiting
}
