/** Bids as the requester receives them, and whether they fit a job. */
import { unitMismatch } from '../fit/units.ts'
import { type Mismatch, mismatch } from '../fit/mismatch.ts'
import { type Bid, type PeerId, type Requirements, RefusalCode } from '../messages/messages.ts'
import { featureMismatch } from '../fit/features.ts'
import { imageMismatch, hubMismatch } from '../fit/image.ts'
import { driverMismatch } from '../fit/nvidia.ts'
import { satisfiesMinor } from '../fit/versions.ts'
import { isolationMismatch } from '../fit/isolation.ts'
import { priceMismatch } from '../fit/price.ts'
import { memberNeeds } from '../fit/total.ts'

/** A bid with its sender and this peer's monotonic time when it arrived. It is valid for `bid.validMs` from then. */
export interface ReceivedBid {
  peer: PeerId
  bid: Bid
  atMonoMs: number
}

/**
 * How many units one node of the job leases: the requested number of GPUs, or one unit of any kind (README section 6).
 */
export function unitsPerNode(needs: Partial<Pick<Requirements, 'gpus'>>): number {
  return needs.gpus?.count ?? 1
}

/**
 * The fields of a bid or grant (a provider's reservation of the units that it bid) that are checked against the job.
 */
type OfferedTerms = Pick<Bid, 'units' | 'priceMicroPerGpuHour' | 'payment' | 'versions'>

/** The kind of mismatch of a bid or grant that does not fit the job, or undefined if it does. */
export function bidFault(needs: Requirements, bid: OfferedTerms): RefusalCode | undefined {
  return bidMismatch(needs, bid)?.code
}

/**
 * Why a bid or grant does not fit the job, or undefined if it does. The requester checks this again, because the bidder
 * may be wrong or dishonest.
 */
export function bidMismatch(jobNeeds: Requirements, bid: OfferedTerms): Mismatch | undefined {
  const { units, versions } = bid
  const needs = memberNeeds(jobNeeds, Math.max(1, Math.min(units.length, jobNeeds.totalGpus ?? 1)))
  const count = unitsPerNode(needs)
  const distinctCount = new Set(units.map(({ unit }) => unit)).size
  if (units.length !== count || distinctCount !== count)
    return mismatch(RefusalCode.gpuCount, 'gpus.count', count, distinctCount)
  const firstMismatch =
    unitMismatch(needs, units) ??
    driverMismatch(needs.gpus, versions, units) ??
    hubMismatch(needs, versions) ??
    isolationMismatch(needs, versions) ??
    featureMismatch(needs, versions) ??
    imageMismatch(needs, versions) ??
    priceMismatch(needs, bid)
  if (firstMismatch !== undefined) return firstMismatch
  for (const field of ['ray', 'python'] as const)
    if (!satisfiesMinor(needs[field], versions[field]))
      return mismatch(RefusalCode.versions, field, needs[field], versions[field])
  return undefined
}
