/** Asks the node to benchmark bidders' GPUs before they are paid through a channel. */
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import type { Job } from '../job.ts'
import type { Transition } from '../transition.ts'
import { paymentMismatch } from './allowance.ts'
import { bidsByCount } from '../../market/total.ts'
import type { Bid, PeerId } from '../../messages/messages.ts'

/** How long to wait for benchmarks: longer than a benchmark may take, and shorter than a bid is valid. */
const WAIT_MS = 20_000
const POLL_MS = 1_000

/**
 * Requests benchmarks for the bids that are otherwise acceptable, and returns whether there are any. The results arrive
 * in a `trust` report.
 */
export function requestBenchmarks(
  transition: Transition,
  job: Job,
  bids: ReadonlyArray<Pick<ReceivedBid, 'peer' | 'bid'>>
): boolean {
  const isUnmeasured = (peer: PeerId, bid: Bid): boolean => {
    const { field, have } = paymentMismatch(transition, job, peer, bid) ?? {}
    return (
      field === 'gpuCheck' &&
      have === 'pending' &&
      transition.allows(job, peer) &&
      bidFault(job.spec.needs, bid) === undefined
    )
  }
  const unmeasured = bids.flatMap(({ peer, bid: whole }) => {
    const bid = bidsByCount(job.spec.needs, whole).find((each) => isUnmeasured(peer, each))
    return bid === undefined ? [] : { peer, bid }
  })
  for (const { peer, bid } of unmeasured) transition.emit(job, 'provider:unmeasured', { peer, units: bid.units })
  return unmeasured.length > 0
}

/**
 * Keeps bidding open if the job needs a bidder that is being benchmarked. Bidders are benchmarked even if the job has
 * enough others (`hasGang`), or a newcomer would never get a job.
 */
export function awaitsBenchmark(transition: Transition, job: Job, hasGang: boolean): boolean {
  const { bids, benchmarkMonoMs = transition.at.monoMs } = transition.live(job.job)
  if (
    !requestBenchmarks(transition, job, Object.values(bids)) ||
    hasGang ||
    transition.at.monoMs - benchmarkMonoMs >= WAIT_MS
  )
    return false
  transition.updateLive(job.job, { benchmarkMonoMs })
  transition.timer(POLL_MS, job.job, 'phase')
  return true
}
