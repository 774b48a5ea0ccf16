/** A job prefers providers that can mount its user's paths, and its members' one directory. Others are a last resort. */
import { canShare, mountsPaths } from '../../../fit/features.ts'
import type { JobSpec } from '../../../job-spec.ts'
import { GOSSIP_GRACE_MS } from '../../../limits.ts'
import type { ReceivedBid } from '../../../market/bid.ts'
import type { Job } from '../../job.ts'
import type { Transition } from '../../transition.ts'
import { isAwaited } from '../answers.ts'

export function lacksPaths({ inPlace }: Pick<JobSpec, 'inPlace'>, { bid }: ReceivedBid): boolean {
  return inPlace === true && !mountsPaths(bid.versions)
}

export function lacksSharing({ oneDirectory }: Pick<JobSpec, 'oneDirectory'>, { bid }: ReceivedBid): boolean {
  return oneDirectory === true && !canShare(bid.versions)
}

export function lacksMounts(spec: JobSpec, row: ReceivedBid): boolean {
  return lacksPaths(spec, row) || lacksSharing(spec, row)
}

export function lackingMountsLast<Row extends ReceivedBid>(ranked: readonly Row[], spec: JobSpec): Row[] {
  const lacking = (row: Row): number => Number(lacksPaths(spec, row)) + Number(lacksSharing(spec, row))
  return ranked.toSorted((a, b) => lacking(a) - lacking(b))
}

/** Whether to wait briefly for a provider that may have the mounts which one of the best bidders so far lacks. */
export function awaitsMountingBid(transition: Transition, { job, spec }: Job, best: readonly ReceivedBid[]): boolean {
  const live = transition.live(job)
  if (transition.at.monoMs - live.publishedMonoMs >= GOSSIP_GRACE_MS) return false
  return best.some((row) => lacksMounts(spec, row)) && live.asked.some(isAwaited(live))
}
