/**
 * The grace period is the time that a stopped program has to save its work. This module says how it is billed for a
 * lease that is paid in a currency (README, section 6.4).
 */
import { DEFAULT_TERMS, MAX_GRACE_MS } from '../limits.ts'
import { MAX_UNPAID_MS } from '../payment/channel.ts'

/** The time that it may take to kill a lease's processes. */
const KILL_MS = 3_000

/** A stopped program is killed when it has run this long beyond its signed usage. */
export const KILL_UNPAID_MS: number = MAX_UNPAID_MS - KILL_MS

/** The grace time that always fits within that limit, even just before a renewal. It is never billed. */
export const FREE_GRACE_MS: number = KILL_UNPAID_MS - DEFAULT_TERMS.renewEveryMs

/** The billed part of a grace period. */
export function billedGraceMs(graceMs: number = 0): number {
  return Math.max(0, Math.min(graceMs, MAX_GRACE_MS) - FREE_GRACE_MS)
}
