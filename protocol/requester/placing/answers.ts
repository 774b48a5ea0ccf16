/** Who has answered the current offer, and how. */
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import type { PeerId } from '../../messages/messages.ts'
import type { Job } from '../job.ts'
import type { JobLive } from '../state.ts'
import type { Transition } from '../transition.ts'
import { paymentMismatch } from '../payment/allowance.ts'
import { bidsByCount } from '../../market/total.ts'

/** This attempt's bids that meet the job's requirements, can be paid, and come from allowed providers. */
export function feasibleBids(transition: Transition, job: Job): ReceivedBid[] {
  return Object.values(transition.live(job.job).bids).filter(
    (row) =>
      bidFault(job.spec.needs, row.bid) === undefined &&
      transition.allows(job, row.peer) &&
      bidsByCount(job.spec.needs, row.bid).some((bid) => paymentMismatch(transition, job, row.peer, bid) === undefined)
  )
}

/**
 * Whether all directly asked peers have answered. False if the DHT lists nobody, so that gossip gets the full window.
 */
export function allAnswered(transition: Transition, job: Job): boolean {
  const live = transition.live(job.job)
  const { lookupDone, asked, seen } = live
  return lookupDone && (asked.length > 0 || seen > 0) && !asked.some(isAwaited(live))
}

/** Peers that were asked and have not answered, whether unreachable or slow. */
export function silentPeers(transition: Transition, job: Job): PeerId[] {
  const live = transition.live(job.job)
  return live.asked.filter(isSilent(live))
}

function isSilent({ bids, refused }: JobLive): (peer: PeerId) => boolean {
  return (peer) => bids[peer] === undefined && refused[peer] === undefined
}

/** Whether a peer that was asked may still answer. */
export function isAwaited(live: JobLive): (peer: PeerId) => boolean {
  const silent = isSilent(live)
  return (peer) => silent(peer) && !live.unreachable.includes(peer)
}
