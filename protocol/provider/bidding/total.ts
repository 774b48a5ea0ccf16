/** The counts of GPUs with which this provider can take part in a job that asks for a total (README, section 5.8). */
import { memberNeeds } from '../../fit/total.ts'
import { countsOf } from '../../market/total.ts'
import type { RefusalReason } from '../../messages/make.ts'
import {
  type Award,
  type Bid,
  type PeerId,
  RefusalCode,
  type Requirements,
  type UnitOffer
} from '../../messages/messages.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { allocate } from '../allocation.ts'
import { validBids } from '../bids.ts'
import type { Waiting } from '../queue-state.ts'
import type { Transition } from '../transition.ts'
import { outlookOf } from './backfill.ts'

/**
 * The requirements for each count that this provider could lease if it were idle, the smallest first. Any other job,
 * and one that does not fit, has only its own.
 */
export function needsByCount(settings: ProviderSettings | undefined, needs: Requirements): Requirements[] {
  if (settings === undefined || needs.totalGpus === undefined) return [needs]
  const length = Math.min(needs.totalGpus, settings.units.length)
  const fitting = Array.from({ length }, (_, index) => memberNeeds(needs, index + 1)).filter(
    (each) => allocate({ ...settings, testing: [] }, each, []) !== undefined
  )
  return fitting.length > 0 ? fitting : [needs]
}

/** The `gpuCounts` field of an answer, from the job's queue entry for each count, and the units that are free for it. */
export function countsField(
  transition: Transition,
  entries: readonly Waiting[],
  freeUnits: ReadonlyArray<UnitOffer[] | undefined> = []
): Pick<Bid, 'gpuCounts'> {
  if (entries[0]?.needs.totalGpus === undefined) return {}
  const gpuCounts = entries.map((entry, index) => {
    const count = entry.needs.gpus?.count ?? 0
    if (freeUnits[index] !== undefined) return { count, isFree: true }
    const { startsInMs } = outlookOf(transition, entry)
    return { count, isFree: false, ...(startsInMs !== undefined && { startsInMs }) }
  })
  return { gpuCounts }
}

/** Refuses an Award for a count that no valid bid has offered. The requester then asks for new bids. */
export function awardCountProblem(
  { state, at }: Transition,
  from: PeerId,
  { job, needs }: Award
): RefusalReason | undefined {
  if (needs.totalGpus === undefined) return undefined
  const counts = validBids(state.live.bids, from, job, at.monoMs).flatMap(countsOf)
  if (counts.some(({ count, isFree }) => isFree && count === needs.gpus?.count)) return undefined
  const asked = String(needs.gpus?.count)
  return { code: RefusalCode.busy, field: 'gpus.count', asked, have: 'no valid bid for it', final: false }
}
