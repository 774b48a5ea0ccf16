/**
 * A provider's recent bids. Each incoming offer is checked against them, and a busy provider has about thirty, so the
 * search scans an array of numeric hashes instead of the bids.
 */
import { BID_VALID_MS } from '../limits.ts'
import type { Bid, JobId, PeerId } from '../messages/messages.ts'
import { labelHash } from '../rng.ts'
import type { Attempt, Waiting } from './queue-state.ts'

/** A bid that was sent, with its requester and the monotonic time. */
export interface BidRow {
  readonly requester: PeerId
  readonly bid: Bid
  /** The offer, whose rank also holds for the Award. */
  readonly entry?: Waiting
  readonly mono: number
}

/** Bids, oldest first. `marks` has a hash of the requester, job and attempt for each row. */
interface BidList {
  readonly marks: readonly number[]
  readonly rows: readonly BidRow[]
}

/** Two generations, so that expiry drops a whole list and an insert copies only the recent one. */
export interface Bids {
  readonly recent: BidList
  readonly earlier: BidList
  /** When the recent list was started. */
  readonly sinceMono: number
}

/**
 * The cap on remembered bids. The older generation is dropped all at once, so a flood of offers may leave only half.
 */
export const MAX_BIDS = 256

const NO_ROWS: BidList = Object.freeze({ marks: Object.freeze([]), rows: Object.freeze([]) })

export const NO_BIDS: Bids = Object.freeze({ recent: NO_ROWS, earlier: NO_ROWS, sinceMono: 0 })

export type { Attempt }

/** The latest bid for an attempt, which may have expired. */
export function bidFor({ recent, earlier }: Bids, wanted: Attempt): BidRow | undefined {
  const hash = hashOf(wanted)
  return findRow(recent, hash, wanted) ?? findRow(earlier, hash, wanted)
}

/** All bids for a job that can still be accepted. */
export function validBids({ recent, earlier }: Bids, requester: PeerId, job: JobId, mono: number): Bid[] {
  return [...earlier.rows, ...recent.rows].flatMap((row) =>
    row.bid.job === job && row.requester === requester && mono - row.mono <= BID_VALID_MS ? [row.bid] : []
  )
}

/** The offer that got the latest bid for a job. */
export function bidEntry({ recent, earlier }: Bids, { requester, job }: Attempt): Waiting | undefined {
  return [...earlier.rows, ...recent.rows].findLast((row) => row.bid.job === job && row.requester === requester)?.entry
}

export function withBid(bids: Bids, newRow: BidRow): Bids {
  const { requester, bid, mono } = newRow
  const hash = hashOf({ requester, job: bid.job, attempt: bid.attempt })
  const { recent } = bids
  // The earlier list is dropped here. Its bids are older than the recent list, so they have expired, unless the recent
  // list was filled by a flood.
  if (mono - bids.sinceMono <= BID_VALID_MS && recent.rows.length < MAX_BIDS / 2)
    return { ...bids, recent: { marks: recent.marks.concat(hash), rows: recent.rows.concat(newRow) } }
  return { recent: { marks: [hash], rows: [newRow] }, earlier: recent, sinceMono: mono }
}

function findRow({ marks, rows }: BidList, hash: number, wanted: Attempt): BidRow | undefined {
  let at = marks.lastIndexOf(hash)
  while (at > 0 && !isFor(rows[at] as BidRow, wanted)) at = marks.lastIndexOf(hash, at - 1)
  const row = rows[at]
  return row !== undefined && isFor(row, wanted) ? row : undefined
}

function isFor({ requester, bid }: BidRow, wanted: Attempt): boolean {
  return bid.job === wanted.job && bid.attempt === wanted.attempt && requester === wanted.requester
}

function hashOf({ requester, job, attempt }: Attempt): number {
  return (labelHash(requester) ^ Math.imul(labelHash(job) + attempt, 0x9e3779b1)) | 0
}
