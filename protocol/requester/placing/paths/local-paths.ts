/** A job that runs in place prefers providers that can mount its user's paths. The others are a last resort. */
import { mountsPaths } from '../../../fit/features.ts'
import type { JobSpec } from '../../../job-spec.ts'
import { GOSSIP_GRACE_MS } from '../../../limits.ts'
import type { ReceivedBid } from '../../../market/bid.ts'
import type { Job } from '../../job.ts'
import type { Transition } from '../../transition.ts'
import { isAwaited } from '../answers.ts'

export function lacksPaths({ inPlace }: Pick<JobSpec, 'inPlace'>, { bid }: ReceivedBid): boolean {
  return inPlace === true && !mountsPaths(bid.versions)
}

export function lackingPathsLast<Row extends ReceivedBid>(ranked: readonly Row[], spec: JobSpec): Row[] {
  return ranked.toSorted((a, b) => Number(lacksPaths(spec, a)) - Number(lacksPaths(spec, b)))
}

/** Whether to wait briefly for a provider that may have the paths which one of the best bidders so far lacks. */
export function awaitsMountingBid(transition: Transition, { job, spec }: Job, best: readonly ReceivedBid[]): boolean {
  const live = transition.live(job)
  if (transition.at.monoMs - live.publishedMonoMs >= GOSSIP_GRACE_MS) return false
  return best.some((row) => lacksPaths(spec, row)) && live.asked.some(isAwaited(live))
}
