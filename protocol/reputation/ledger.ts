/**
 * The reputation ledger: how much compute this peer and each other peer have given each other. Every peer keeps its
 * own, from countersigned receipts only, so third-party claims earn nothing. A busy provider first serves the peers
 * that have an allowance with it: a positive balance, including an overdraft (`allowanceOf`).
 *
 * Amounts are in milliseconds of the reference GPU (`worth.ts`), and decay with a half-life of 90 days.
 */
import type { PeerId } from '../messages/messages.ts'
import { pow } from '../math.ts'

export interface Ledger {
  accounts: Readonly<Record<PeerId, Account>>
  /** Peers with a double-lease proof against them, and until when they have no allowance (`proof.ts`). */
  broken?: Readonly<Record<PeerId, number>>
}

/** The history with one peer, in ten-day buckets. */
export type Account = readonly Bucket[]

export interface Bucket {
  /** Days since 1970, divided by ten and rounded down. */
  tenDays: number
  /** The compute that the other peer gave this one. */
  gaveMs: number
  /** The compute that the other peer took from this one. */
  tookMs: number
  /** The other peer's net credit from introductions (see `bookIntroduction`). */
  introducedMs: number
  /** What this peer gave to requesters that the other one introduced. Already in `introducedMs`; only for display. */
  gaveFriendsMs?: number
}

/** A change to the account with `peer`. */
export interface Booking extends Partial<Omit<Bucket, 'tenDays'>> {
  peer: PeerId
  /** When it happened, by this peer's clock. */
  wallMs: number
}

/**
 * An introduction, which is a credit transfer: provider `at` gives `unitMs` to requester `to`. This reduces both the
 * debt of `at` to the introducer `by`, and the debt of `by` to `to`.
 */
export interface Introduced {
  by: PeerId
  to: PeerId
  at: PeerId
  unitMs: number
}

const DAY_MS = 86_400_000
const BUCKET_MS = 10 * DAY_MS
const HALF_LIFE_BUCKETS = 9
/** A peer may overdraw by this multiple of the compute that it has given, so that an exchange can get started. */
export const OVERDRAFT_FACTOR = 1
/** The overdraft limit. */
export const MAX_CREDIT_MS = 100 * 3_600_000
/** Buckets per account. The oldest has by then lost more than 99 % of its weight. */
const MAX_BUCKETS = 72

export function emptyLedger(): Ledger {
  return { accounts: {} }
}

/** How much `peer` may still use here with priority. At 0 or below it is queued as a stranger. */
export function allowanceOf(ledger: Ledger, peer: PeerId, wallMs: number): number {
  const { gaveMs, tookMs, introducedMs } = balanceOf(ledger, peer, wallMs)
  const allowance = gaveMs - tookMs + introducedMs + overdraftFor(gaveMs)
  return (ledger.broken?.[peer] ?? 0) > wallMs ? Math.min(0, allowance) : allowance
}

/** How much this peer may still use at `peer` with priority, assuming that both have the same receipts. */
export function allowanceAt(ledger: Ledger, peer: PeerId, wallMs: number): number {
  const { gaveMs, tookMs, introducedMs } = balanceOf(ledger, peer, wallMs)
  return tookMs - gaveMs - introducedMs + overdraftFor(tookMs)
}

/** The decayed totals of the account with `peer`. */
export function balanceOf(
  { accounts }: Ledger,
  peer: PeerId,
  wallMs: number
): Omit<Bucket, 'tenDays' | 'gaveFriendsMs'> {
  const now = bucketIndexOf(wallMs)
  const sum = { gaveMs: 0, tookMs: 0, introducedMs: 0 }
  for (const { tenDays, gaveMs, tookMs, introducedMs } of accounts[peer] ?? []) {
    const weight = weightAfter(now - tenDays)
    sum.gaveMs += weight * gaveMs
    sum.tookMs += weight * tookMs
    sum.introducedMs += weight * introducedMs
  }
  return sum
}

/** The ledger after these bookings. The accounts are copied once for all of them. */
export function book(ledger: Ledger, bookings: readonly Booking[]): Ledger {
  if (bookings.length === 0) return ledger
  const accounts = { ...ledger.accounts }
  for (const booking of bookings) accounts[booking.peer] = withBooking(accounts[booking.peer] ?? [], booking)
  return { ...ledger, accounts }
}

/**
 * Books an introduction at any of its three parties. Both debts change by the same amount, so the introducer breaks
 * even. A negative `unitMs` refunds unused credit.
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

function overdraftFor(givenMs: number): number {
  return Math.min(MAX_CREDIT_MS, OVERDRAFT_FACTOR * givenMs)
}

function withBooking(
  account: Account,
  { wallMs, gaveMs = 0, tookMs = 0, introducedMs = 0, gaveFriendsMs = 0 }: Booking
): Account {
  const tenDays = bucketIndexOf(wallMs)
  const index = account.findIndex((bucket) => bucket.tenDays === tenDays)
  const bucket: Bucket = account[index] ?? { tenDays, gaveMs: 0, tookMs: 0, introducedMs: 0 }
  const friendsMs = (bucket.gaveFriendsMs ?? 0) + gaveFriendsMs
  const next: Bucket = {
    tenDays,
    gaveMs: bucket.gaveMs + gaveMs,
    tookMs: bucket.tookMs + tookMs,
    introducedMs: bucket.introducedMs + introducedMs,
    ...(friendsMs === 0 ? {} : { gaveFriendsMs: friendsMs })
  }
  // Prune by count rather than by age, because the clock may temporarily be far off.
  return index === -1 ? [...account, next].slice(-MAX_BUCKETS) : account.with(index, next)
}

function bucketIndexOf(wallMs: number): number {
  return Math.floor(wallMs / BUCKET_MS)
}

/** Buckets dated in the future get full weight. */
function weightAfter(ageInBuckets: number): number {
  return ageInBuckets <= 0 ? 1 : (WEIGHTS[ageInBuckets] ?? 0)
}

const WEIGHTS: readonly number[] = Array.from({ length: 400 }, (_, ageInBuckets) =>
  pow(0.5, ageInBuckets / HALF_LIFE_BUCKETS)
)
