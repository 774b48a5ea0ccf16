/** What it costs a job to run where its volumes are missing. */
import type { ReceivedBid } from './bid.ts'

/** A bid lists all of them, and has to stay small. */
export const MAX_VOLUMES_PER_REQUESTER = 32

/** Small files can take long to compute. */
export const MIN_REFILL_MS = 10_000
/** Capped, because a bidder can claim any size. */
const MAX_REFILL_MS = 600_000
/** Lower for the default cache, which the job may not use at all. */
const MAX_DEFAULT_REFILL_MS = 30_000
const REFILL_BYTES_PER_MS = 12_500

export interface JobVolume {
  name: string
  /** Absolute, below `~/`, or relative to the working directory. */
  path: string
  /** Marks the default `~/.cache`, which the job can do without. A digest of its local directory and its datasets. */
  defaultFor?: string | undefined
}

export function heldBytes({ bid }: ReceivedBid, name: string): number | undefined {
  return bid.volumes?.find((held) => held.name === name)?.sizeBytes
}

/** Returns each bidder's time penalty relative to the bidder whose volumes save the most time. */
export function refillTimes(
  bids: readonly ReceivedBid[],
  volumesAt: (row: ReceivedBid) => JobVolume[] = () => []
): (row: ReceivedBid) => number {
  const saved = (row: ReceivedBid): number => volumesAt(row).reduce((sum, volume) => sum + savedMs(row, volume), 0)
  const most = Math.max(0, ...bids.map(saved))
  return (row) => (most === 0 ? 0 : most - saved(row))
}

function savedMs(row: ReceivedBid, { name, defaultFor }: JobVolume): number {
  const bytes = heldBytes(row, name)
  if (bytes === undefined) return 0
  const ms = Math.floor(bytes / REFILL_BYTES_PER_MS)
  return defaultFor === undefined ? Math.min(MIN_REFILL_MS + ms, MAX_REFILL_MS) : Math.min(ms, MAX_DEFAULT_REFILL_MS)
}
