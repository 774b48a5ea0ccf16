/** Estimates the time that a job loses at a provider that lacks its volumes. */
import type { ReceivedBid } from './bid.ts'

/** Limited because a bid lists all of the requester's volumes, and must stay small. */
export const MAX_VOLUMES_PER_REQUESTER = 32

/** The minimum time to rebuild a named volume, since even small files can take long to compute. */
export const MIN_REFILL_MS = 10_000
/** Capped, because a bidder can claim any size. */
const MAX_REFILL_MS = 600_000
/** A lower cap for the default cache volume, which the job may not use at all. */
const MAX_DEFAULT_REFILL_MS = 30_000
const REFILL_BYTES_PER_MS = 12_500

export interface JobVolume {
  name: string
  /** Absolute, below `~/`, or relative to the working directory. */
  path: string
  /** Set for the optional default volume, `~/.cache`. It is a digest of the job's local directory and datasets. */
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
  const totalSavedMs = (row: ReceivedBid): number =>
    volumesAt(row).reduce((sum, volume) => sum + savedMs(row, volume), 0)
  const maxSavedMs = Math.max(0, ...bids.map(totalSavedMs))
  return (row) => (maxSavedMs === 0 ? 0 : maxSavedMs - totalSavedMs(row))
}

function savedMs(row: ReceivedBid, { name, defaultFor }: JobVolume): number {
  const bytes = heldBytes(row, name)
  if (bytes === undefined) return 0
  const ms = Math.floor(bytes / REFILL_BYTES_PER_MS)
  return defaultFor === undefined ? Math.min(MIN_REFILL_MS + ms, MAX_REFILL_MS) : Math.min(ms, MAX_DEFAULT_REFILL_MS)
}
