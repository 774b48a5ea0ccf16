/**
 * Whose turn it is (README, section 5.1): first this machine's owner and her friends, then peers that this provider owes
 * something, then strangers.
 */
import { CALL_MS } from '../../limits.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import type { PeerId, Requirements } from '../../messages/messages.ts'
import { roomOf } from '../../reputation/ledger.ts'
import { expectedRunMs, speedOfUnits } from '../../reputation/worth.ts'
import { takesUnits } from '../lease-phases.ts'
import type { Introducer } from '../state.ts'
import { isShort, leftMs } from '../strangers-share.ts'
import type { Turn } from '../turn.ts'
import { rows } from '../units.ts'
import { type Line, lineOf, type Waiting } from '../waiting.ts'

export interface Next {
  readonly entry: Waiting
  /** It is a stranger, in the strangers' part of the time. */
  readonly isShare: boolean
  /** It comes first by an introduction, and not for what it gave itself. */
  readonly introduced?: Introducer | undefined
}

/** Who comes first of these. */
export function firstOf(turn: Turn, waiting: readonly Waiting[]): Next | undefined {
  const next = (entry: Waiting, isShare = false): Next => ({ entry, isShare })
  const own = waiting.filter(({ requester }) => requester === turn.options.self)
  const [home] = byAge(own.length > 0 ? own : waiting.filter(({ requester }) => isAtHome(turn, requester)))
  if (home !== undefined) return next(home)
  const rooms = Map.groupBy(waiting, (entry) => roomIn(turn, entry))
  const strangers = rooms.get(0) ?? []
  rooms.delete(0)
  const [owed] = byAge(rooms.get(Math.max(...rooms.keys())) ?? [])
  if (owed === undefined) return strangers.length === 0 ? undefined : next(drawn(turn, strangers))
  const short = strangers.filter(({ needs }) => isShort(needs))
  const isTheirs = short.length > 0 && leftMs(turn, lineOf(turn).share) > 0
  return isTheirs ? next(drawn(turn, short), true) : { ...next(owed), introduced: introducer(turn, owed) }
}

type Asking = Pick<Waiting, 'requester' | 'needs' | 'introduced'>

/** The class of a job in this order. A higher one comes first. */
export function priorityOf(turn: Turn, entry: Asking): number {
  if (entry.requester === turn.options.self) return 3
  return isAtHome(turn, entry.requester) ? 2 : Number(roomIn(turn, entry) > 0)
}

/** The room of a peer itself, else that of the one that introduced it, as far as the introduction goes. */
function roomIn(turn: Turn, entry: Asking): number {
  const { requester, needs, introduced } = entry
  const own = roomFor(turn, requester, needs)
  if (own > 0 || introduced === undefined || introduced.untilAt <= turn.at.wallMs) return own
  const stated = { ...needs, durationMs: expectedRunMs(needs) }
  if (introduced.unitMs < worthOf(turn, stated)) return 0
  return Math.min(introduced.unitMs, roomFor(turn, introduced.by, stated))
}

function introducer(turn: Turn, { requester, needs, introduced }: Waiting): Introducer | undefined {
  if (introduced === undefined || roomFor(turn, requester, needs) > 0) return undefined
  return { by: introduced.by, unitMs: introduced.unitMs }
}

/**
 * Whether a requester belongs to this machine's owner or to somebody whom she has named. An owner expects that nobody else
 * gets her machine before these.
 */
export function isAtHome(turn: Turn, requester: PeerId): boolean {
  const { allow = [], friends = [] }: Partial<ProviderSettings> = turn.state.live.settings ?? {}
  return requester === turn.options.self || friends.includes(requester) || allow.includes(requester)
}

/**
 * How much a peer may still take here, in ms of the reference GPU, or 0 for a stranger: that is too little for this job. Its
 * jobs that run here have no receipts yet and count too.
 */
function roomFor(turn: Turn, requester: PeerId, needs: Requirements): number {
  const { reputation, at } = turn
  const running = rows(turn).filter(
    (row) => (row.introduced?.by ?? row.requester) === requester && takesUnits(row.phase)
  )
  const takenMs = running.map((row) => {
    const ms = Math.max(row.needs.durationMs, at.monoMs - row.heldMono)
    return ms * row.grant.units.length * speedOfUnits(row.grant.units, row.needs)
  })
  const roomMs = takenMs.reduce((left, ms) => left - ms, roomOf(reputation, requester, at.wallMs))
  return roomMs > 0 && roomMs >= worthOf(turn, needs) ? roomMs : 0
}

/** What a run here is worth, as far as its requester says how long it takes. */
function worthOf({ state }: Turn, needs: Requirements): number {
  return needs.durationMs * (needs.gpus?.count ?? 1) * speedOfUnits(state.live.settings?.units ?? [], needs)
}

/** Who has waited longest comes first. */
function byAge(waiting: readonly Waiting[]): Waiting[] {
  return waiting.toSorted((a, b) => a.sinceMono - b.sinceMono)
}

/**
 * Draws a network first and then a peer in it, so that a hundred identities at one place count as one. One of an older
 * version goes first while it is about to ask: it cannot be called at any other time.
 */
function drawn(turn: Turn, strangers: readonly Waiting[]): Waiting {
  const here = strangers.find(({ againMono = Infinity }) => againMono <= turn.at.monoMs + CALL_MS)
  if (here !== undefined) return here
  const { draw }: Line = lineOf(turn)
  const largest = <T>(all: readonly T[], name: (one: T) => string): T =>
    all.reduce((most, one) => (turn.compareHashes(`${draw} ${name(one)}`, `${draw} ${name(most)}`) > 0 ? one : most))
  const [, group] = largest([...Map.groupBy(strangers, ({ origin }) => origin)], ([origin]) => `network ${origin}`)
  const [, jobs] = largest([...Map.groupBy(group, ({ requester }) => requester)], ([requester]) => requester)
  return byAge(jobs)[0] as Waiting
}
