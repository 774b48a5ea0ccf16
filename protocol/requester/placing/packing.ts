/**
 * Of equally good bids, the ranker prefers a friend's to a stranger's, and then the fullest machine (README, section
 * 5). That machine may answer last, so the requester waits a moment for it.
 */
import { PACKING_GRACE_MS } from '../../limits.ts'
import type { ReceivedBid } from '../../market/bid.ts'
import { gpusLeftOf } from '../../market/ranker.ts'
import type { PeerId } from '../../messages/messages.ts'
import { relationOf } from '../audience.ts'
import type { Job } from '../job.ts'
import type { RequesterState } from '../state.ts'
import type { Transition } from '../transition.ts'
import { isAwaited } from './answers.ts'

/** Tells own machines, friends and members from strangers. */
export function trustTest({ policy, contacts }: RequesterState): (peer: PeerId) => boolean {
  return (peer) => policy?.isPrivate === true || relationOf(contacts, peer) !== 'stranger'
}

/** Whether a best bidder so far is a stranger or would have GPUs left, while a trusted machine has not answered. */
export function awaitsPreferredBid(transition: Transition, job: Job, best: readonly ReceivedBid[]): boolean {
  const live = transition.live(job.job)
  if (transition.at.monoMs - live.publishedMonoMs >= PACKING_GRACE_MS) return false
  const isTrusted = trustTest(transition.state)
  if (!best.some(({ peer }) => !isTrusted(peer) || (gpusLeftAt(transition, job, peer) ?? 0) > 0)) return false
  return live.asked.filter(isAwaited(live)).some(isTrusted)
}

/** Whether `first` wins if its bid is as good as that of `second`. */
export function winsTie(transition: Transition, job: Job, first: PeerId, second: PeerId): boolean {
  const isTrusted = trustTest(transition.state)
  if (isTrusted(first) !== isTrusted(second)) return isTrusted(first)
  return (gpusLeftAt(transition, job, first) ?? Infinity) < (gpusLeftAt(transition, job, second) ?? Infinity)
}

function gpusLeftAt(transition: Transition, { job, spec }: Job, peer: PeerId): number | undefined {
  const row = transition.live(job).bids[peer]
  return row && gpusLeftOf(row, spec.needs, trustTest(transition.state))
}
