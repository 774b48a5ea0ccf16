/** Places a job that asks for a total of GPUs (README, section 5.8). */
import { GOSSIP_GRACE_MS, MAX_BUSY_MS } from '../../limits.ts'
import type { ReceivedBid } from '../../market/bid.ts'
import { compatibleGroups } from '../../market/gang.ts'
import { Preference, type RankedBid } from '../../market/ranker.ts'
import { bidsByCount, compareDivisions, countsOf, divideTotal, type Portion } from '../../market/total.ts'
import { refusal } from '../../messages/make.ts'
import { type Bid, type PeerId, type Refusal, RefusalCode, type Signed } from '../../messages/messages.ts'
import { failedToConnectIn } from '../apart.ts'
import type { Job } from '../job.ts'
import { holdersFirst } from '../losses.ts'
import { paymentMismatch } from '../payment/allowance.ts'
import { onQueued } from '../queues.ts'
import type { Transition } from '../transition.ts'
import { allAnswered, silentPeers } from './answers.ts'

type Answers = ReadonlyArray<readonly [PeerId, Bid | Refusal]>

/** The members in the order of ranks. Each bid is cut down to its member's count. */
export function chooseMembers(transition: Transition, job: Job, ranked: RankedBid[]): RankedBid[] | undefined {
  const { needs } = job.spec
  const portionsOf = (row: RankedBid): Array<Portion & { row: RankedBid }> =>
    bidsByCount(needs, row.bid)
      .filter((bid) => paymentMismatch(transition, job, row.peer, bid) === undefined)
      .map((bid) => {
        const count = bid.units.length
        return { row: { ...row, bid }, count, rank: row.order.first, price: row.priceMicroPerHour * count }
      })
  const alone = ranked.map((row) => [row])
  const isCheap = job.spec.prefer === Preference.cheap
  const [preferred = [], ...others] = compatibleGroups(ranked, needs, failedToConnectIn(job))
  // Several providers may cost less than one that has the whole total.
  const firstTiers = isCheap ? [[...alone, ...preferred]] : [alone, preferred]
  for (const groups of [...firstTiers, ...others]) {
    const [best] = groups
      .map((group) => divideTotal(needs.totalGpus ?? 0, holdersFirst(job, group).map(portionsOf), isCheap))
      .filter((division) => division !== undefined)
      .sort((a, b) => compareDivisions(a, b, isCheap))
    if (best !== undefined) return best.map(({ row }) => row)
  }
  return undefined
}

/** What these bids give the job: GPUs if it asks for a total, and otherwise nodes. */
export function supplyOf({ spec }: Job, bids: readonly ReceivedBid[]): number {
  return spec.needs.totalGpus === undefined ? bids.length : bids.reduce((sum, { bid }) => sum + bid.units.length, 0)
}

/** Whether a provider that has not answered yet could complete the total, or replace several members. */
export function awaitsLargerBid(transition: Transition, job: Job, members: readonly RankedBid[] | undefined): boolean {
  if (job.spec.needs.totalGpus === undefined || members?.length === 1 || allAnswered(transition, job)) return false
  return members === undefined || transition.at.monoMs - transition.live(job.job).publishedMonoMs < GOSSIP_GRACE_MS
}

/** A bidder that has further GPUs in use is also a busy provider, which has queued the job for those. */
function busyPartOf(bid: Bid): Refusal | undefined {
  const { gpuCounts = [], queued } = bid
  if (gpuCounts.every(({ count }) => count <= bid.units.length)) return undefined
  const reason = { code: RefusalCode.busy, field: 'units', have: `${bid.units.length} free`, final: false }
  return { ...refusal('jobOffer', bid, { ...reason, ...queued, retryAfterMs: MAX_BUSY_MS }), gpuCounts }
}

/** Notes the queue of a partly busy bidder, so that the job leaves it later. */
export function noteBidderQueue(transition: Transition, job: Job, message: Signed<Bid>): void {
  const body = job.spec.needs.totalGpus === undefined ? undefined : busyPartOf(message.body)
  if (body !== undefined) onQueued(transition, job, { ...message, body })
}

/** Counts the partly busy bidders as busy, once their free GPUs have turned out to be too few. */
export function noteBusyBidders(transition: Transition, job: Job, bids: readonly ReceivedBid[]): void {
  if (job.spec.needs.totalGpus === undefined) return
  for (const { peer, bid } of bids) {
    const busyPart = busyPartOf(bid)
    if (busyPart !== undefined) transition.note(job.job, 'refused', peer, busyPart)
  }
}

/** One answer for each provider. A bid states all of its provider's counts. */
export function answersOf(bids: readonly ReceivedBid[], busy: ReadonlyArray<[PeerId, Refusal]>): Answers {
  return [...new Map<PeerId, Bid | Refusal>([...busy, ...bids.map(({ peer, bid }) => [peer, bid] as const)])]
}

/** Whether these providers could lease exactly the total if they were idle. */
export function canReachTotal(totalGpus: number, answers: Answers): boolean {
  const providers = answers.map(([, answer]) => countsOf(answer).map(({ count }) => ({ count, rank: 0, price: 0 })))
  return divideTotal(totalGpus, providers) !== undefined
}

/** Whether waiting is in vain: every provider that fits has answered, and they never had enough GPUs for this job. */
export function exceedsNetwork(transition: Transition, job: Job, answers: Answers): boolean {
  const { totalGpus } = job.spec.needs
  if (totalGpus === undefined || job.fitting !== undefined) return false
  const { matched, asked, lookupDone } = transition.live(job.job)
  const hasHeardAll = lookupDone && matched <= asked.length && silentPeers(transition, job).length === 0
  return hasHeardAll && !canReachTotal(totalGpus, answers)
}

/** The counts to claim: those with which the job can start first, at as few providers as possible. */
export function earliestDivision(
  totalGpus: number,
  answers: Answers
): Array<{ peer: PeerId; count: number; isFree: boolean; startsInMs: number }> {
  const providers = answers.map(([peer, answer]) =>
    countsOf(answer).flatMap(({ count, isFree, startsInMs: laterMs }) => {
      const startsInMs = isFree ? 0 : laterMs
      return startsInMs === undefined || count > totalGpus
        ? []
        : { peer, count, isFree, startsInMs, rank: 0, price: isFree ? 0 : count }
    })
  )
  const times = new Set(providers.flat().map(({ startsInMs }) => startsInMs))
  for (const ms of [...times].sort((a, b) => a - b)) {
    const ready = providers.map((portions) => portions.filter(({ startsInMs }) => startsInMs <= ms))
    const division = divideTotal(totalGpus, ready)
    if (division !== undefined) return division
  }
  return []
}

/** Why these answers give no gang: `6 GPUs needed, and the providers that fit have 4`. */
export function describeShortage(totalGpus: number, answers: Answers): string {
  const counts = answers.map(([, answer]) => countsOf(answer))
  const sumOfLargest = (lists: typeof counts): number =>
    lists.reduce((sum, list) => sum + Math.max(0, ...list.map(({ count }) => count)), 0)
  const fitting = sumOfLargest(counts)
  const free = sumOfLargest(counts.map((list) => list.filter(({ isFree }) => isFree)))
  const text = `${totalGpus} ${totalGpus === 1 ? 'GPU' : 'GPUs'} needed, and the providers that fit have ${fitting}`
  if (fitting < totalGpus) return text
  if (!canReachTotal(totalGpus, answers))
    return `${text}, but lease them only in counts that do not add up to ${totalGpus}`
  return free < fitting ? `${text}, with ${free} free` : text
}
