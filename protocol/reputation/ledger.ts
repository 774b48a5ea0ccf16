/**
 * Reputation: what this peer and others gave each other. Each peer counts for itself, from receipts that both sides have
 * signed, so nobody can gain anything by what others say. When machines are short, a provider serves those first who
 * have room with it (`roomOf`).
 *
 * All amounts are milliseconds of the reference GPU (`worth.ts`). They lose half of their weight every 90 days.
 */
import type { PeerId } from '../messages/messages.ts'
import { pow } from '../math.ts'

/** What this peer and others gave each other, in milliseconds of a reference GPU. */
export interface Ledger {
  accounts: Readonly<Record<PeerId, Account>>
  /**
   * The ids of receipts that were booked while those of earlier releases are still being read, so that none is counted twice.
   * Absent once the ledger is complete.
   */
  unread?: readonly string[]
  /** Peers that leased a unit twice, and until when they are strangers for that (`proof.ts`). */
  broken?: Readonly<Record<PeerId, number>>
}

/** What passed between this peer and another one, a row for each ten days. */
export type Account = readonly Passed[]

export interface Passed {
  /** Days since 1970, divided by ten and rounded down. */
  tenDays: number
  /** What the other peer gave this one. */
  gaveMs: number
  /** What the other peer took from this one. */
  tookMs: number
  /** What it gave by introducing this peer to others, less what it took by being introduced. */
  introducedMs: number
  /** What this peer gave to those whom the other one had introduced. It is a part of `introducedMs`, and shown to people. */
  gaveFriendsMs?: number
}

/** An amount that passes between this peer and `peer`. */
export interface Booking extends Partial<Omit<Passed, 'tenDays'>> {
  peer: PeerId
  /** When it passed, by the clock of this peer. */
  wallMs: number
}

/** `by` lets `to` take `unitMs` at `at`: `at` gives it for what it owes `by`, and `by` for what it owes `to`. */
export interface Introduced {
  by: PeerId
  to: PeerId
  at: PeerId
  unitMs: number
}

const DAY_MS = 86_400_000
const ROW_MS = 10 * DAY_MS
const HALF_LIFE_ROWS = 9
/** A peer may take more than it gave by this part of what it ever gave, so that a beginning is possible. */
export const CREDIT = 1
/** The most that a peer may take on credit: 100 h. */
export const MOST_CREDIT_MS = 100 * 3_600_000
/** Rows of an account. With so many, the oldest has lost more than 99 % of its weight. */
const MOST_ROWS = 72

/** The ledger of a new peer. */
export function emptyLedger(): Ledger {
  return { accounts: {} }
}

/** The ledger of a peer whose receipts of earlier releases are still to be read. */
export function unreadLedger(): Ledger {
  return { accounts: {}, unread: [] }
}

/** Whether the ledger has all receipts. The snapshot of an earlier release has no ledger. */
export function isComplete(ledger: Ledger | undefined): boolean {
  return ledger !== undefined && ledger.unread === undefined
}

/** What `peer` may still take here before strangers. With 0 or less it is a stranger itself. */
export function roomOf(ledger: Ledger, peer: PeerId, wallMs: number): number {
  const { gaveMs, tookMs, introducedMs } = balanceOf(ledger, peer, wallMs)
  const room = gaveMs - tookMs + introducedMs + creditFor(gaveMs)
  return (ledger.broken?.[peer] ?? 0) > wallMs ? Math.min(0, room) : room
}

/** What this peer may still take at `peer` before strangers, if both have the same receipts. */
export function roomAt(ledger: Ledger, peer: PeerId, wallMs: number): number {
  const { gaveMs, tookMs, introducedMs } = balanceOf(ledger, peer, wallMs)
  return tookMs - gaveMs - introducedMs + creditFor(tookMs)
}

/** What passed between this peer and another one, at the weight that it has now. */
export function balanceOf(
  { accounts }: Ledger,
  peer: PeerId,
  wallMs: number
): Omit<Passed, 'tenDays' | 'gaveFriendsMs'> {
  const now = rowOf(wallMs)
  const sum = { gaveMs: 0, tookMs: 0, introducedMs: 0 }
  for (const { tenDays, gaveMs, tookMs, introducedMs } of accounts[peer] ?? []) {
    const weight = weightAfter(now - tenDays)
    sum.gaveMs += weight * gaveMs
    sum.tookMs += weight * tookMs
    sum.introducedMs += weight * introducedMs
  }
  return sum
}

/** The ledger with what earlier receipts say. Only a ledger that lacks them takes them. */
export function withPast(ledger: Ledger, past: Ledger['accounts']): Ledger {
  if (ledger.unread === undefined) return ledger
  const rows = Object.entries(past).flatMap(([peer, account]) =>
    account.map(({ tenDays, ...amounts }) => ({ peer, wallMs: tenDays * ROW_MS, ...amounts }))
  )
  return { accounts: book(ledger, rows).accounts }
}

/** The ledger after these bookings. The accounts are copied once for all of them. */
export function book(ledger: Ledger, bookings: readonly Booking[]): Ledger {
  if (bookings.length === 0) return ledger
  const accounts = { ...ledger.accounts }
  for (const booking of bookings) accounts[booking.peer] = withBooking(accounts[booking.peer] ?? [], booking)
  return { ...ledger, accounts }
}

/**
 * The ledger after an introduction, at any of the three peers. It moves the same debt on both pairs, so the one that
 * introduces neither wins nor loses. A negative `unitMs` takes back what was not used.
 */
export function bookIntroduction(
  ledger: Ledger,
  self: PeerId,
  { by, to, at, unitMs }: Introduced,
  wallMs: number
): Ledger {
  const bookings: Booking[] = []
  if (self === by) {
    bookings.push({ peer: to, introducedMs: -unitMs, wallMs })
    bookings.push({ peer: at, introducedMs: unitMs, wallMs })
  }
  if (self === to) bookings.push({ peer: by, introducedMs: unitMs, wallMs })
  if (self === at) bookings.push({ peer: by, introducedMs: -unitMs, gaveFriendsMs: unitMs, wallMs })
  return book(ledger, bookings)
}

function creditFor(givenMs: number): number {
  return Math.min(MOST_CREDIT_MS, CREDIT * givenMs)
}

function withBooking(
  account: Account,
  { wallMs, gaveMs = 0, tookMs = 0, introducedMs = 0, gaveFriendsMs = 0 }: Booking
): Account {
  const tenDays = rowOf(wallMs)
  const at = account.findIndex((row) => row.tenDays === tenDays)
  const row: Passed = account[at] ?? { tenDays, gaveMs: 0, tookMs: 0, introducedMs: 0 }
  const friendsMs = (row.gaveFriendsMs ?? 0) + gaveFriendsMs
  const next: Passed = {
    tenDays,
    gaveMs: row.gaveMs + gaveMs,
    tookMs: row.tookMs + tookMs,
    introducedMs: row.introducedMs + introducedMs,
    ...(friendsMs === 0 ? {} : { gaveFriendsMs: friendsMs })
  }
  // What is dropped follows from the number of rows and not from the clock, which may be a year off for a while.
  return at === -1 ? [...account, next].slice(-MOST_ROWS) : account.with(at, next)
}

function rowOf(wallMs: number): number {
  return Math.floor(wallMs / ROW_MS)
}

/** What a clock puts into the future counts as new. */
function weightAfter(rows: number): number {
  return rows <= 0 ? 1 : (WEIGHTS[rows] ?? 0)
}

const WEIGHTS: readonly number[] = Array.from({ length: 400 }, (_, rows) => pow(0.5, rows / HALF_LIFE_ROWS))
