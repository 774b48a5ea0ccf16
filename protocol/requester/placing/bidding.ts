/** Collects the answers to an offer, and closes the bidding. A `Funnel` holds the statistics of this search. */
import { BID_GRACE_MS, ENOUGH_BIDS, GOSSIP_GRACE_MS } from '../../limits.ts'
import { neighboursOf } from '../../fit/slots.ts'
import type { Report } from '../../inputs.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import type { Funnel } from '../../market/funnel.ts'
import { type Bid, type JobId, type PeerId, type Refusal, type Signed, RefusalCode } from '../../messages/messages.ts'
import type { PoolStatus } from '../../messages/pool.ts'
import { DEMAND_EVERY_MS } from '../../pool/state.ts'
import { hasFailed } from '../apart.ts'
import { heldBytes } from '../../market/volumes.ts'
import { namedVolumes } from '../volumes.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { restartsOf } from '../losses.ts'
import { refusal } from '../../messages/make.ts'
import { chooseGang, choosePlan, excludedBids, isRuledOut, type PlanChoice } from './plan.ts'
import { awaitsCheaperBid, lookUpOthers } from './cheapest.ts'
import { awaitsMountingBid } from './paths/mounts.ts'
import { awaitsPreferredBid } from './packing.ts'
import { poolFunnel } from './pools.ts'
import { funnelOf } from '../state.ts'
import type { Transition } from '../transition.ts'
import { formerProviders } from '../waiting.ts'
import { isSplit } from '../split.ts'
import { awaitsBenchmark } from '../payment/benchmarks.ts'
import { ceilingMismatch, payingNeeds, paymentMismatch } from '../payment/allowance.ts'
import { firstPrices, lacksPrices } from '../payment/prices.ts'
import { openOffer, publish, sendOfferTo, widenSearch } from './offer.ts'
import { onNoGang, defersSplit } from './failed-search.ts'
import { feasibleBids, allAnswered, isAwaited } from './answers.ts'
import { nodesToSeek } from '../../fit/total.ts'
import { awaitsLargerBid, noteBidderQueue, noteBusyBidders, supplyOf } from './total.ts'

/**
 * Sends the offer directly to the candidates from the DHT lookup, so that a lost gossip message only delays the job.
 */
export function onCandidates(transition: Transition, report: Extract<Report, { type: 'candidates' }>): void {
  const job = offeredJob(transition, report.job, report.attempt)
  if (job === undefined) return
  if (transition.live(job.job).advertPrices !== undefined) {
    const advertPrices = Object.fromEntries(report.peers.map(({ peer, price }) => [peer, price]))
    transition.updateLive(job.job, { advertPrices })
  }
  const former = report.matched > report.peers.length ? [] : formerProviders(transition, job)
  const found = report.peers.map((row) => row.peer)
  const peers = [...found, ...former.filter((peer) => !found.includes(peer))].filter((peer) => !isRuledOut(job, peer))
  const { seen, matched, unfit = [] } = report
  sendOfferTo(transition, job, peers, { lookupDone: true, seen, matched, unfit })
  closeWhenDone(transition, job)
}

/** Neighbors answer long before the lookup ends, because their connections are open. */
export function onNeighbors(transition: Transition, report: Extract<Report, { type: 'neighbors' }>): void {
  const job = offeredJob(transition, report.job, report.attempt)
  if (job === undefined) return
  const peers = report.peers.filter((peer) => !isRuledOut(job, peer))
  sendOfferTo(transition, job, peers, { hasAskedNeighbors: true })
}

/** A peer has one bid for each attempt. A later one replaces it. */
export function onBid(transition: Transition, message: Signed<Bid>): void {
  const job = offeredJob(transition, message.body.job, message.body.attempt)
  if (job === undefined || !transition.allows(job, message.from)) return
  const received: ReceivedBid = { peer: message.from, bid: message.body, atMonoMs: transition.at.monoMs }
  const countBefore = supplyOf(job, feasibleBids(transition, job))
  transition.note(job.job, 'bids', message.from, received)
  const countAfter = supplyOf(job, feasibleBids(transition, job))
  noteBidderQueue(transition, job, message)
  transition.emit(job, 'job:bid', {
    peer: message.from,
    name: message.body.name,
    fault: bidFault(job.spec.needs, message.body) ?? paymentMismatch(transition, job, message.from, message.body)?.code
  })
  // The offer does not show the job's price ceiling. Send a refusal, so that the provider's owner can see how many jobs
  // the price turns away.
  const tooExpensive = ceilingMismatch(job, message.body)
  if (tooExpensive !== undefined) transition.send(message.from, refusal('bid', message.body, tooExpensive))
  const nodes = nodesToSeek(job.spec.needs)
  // A later bidder may hold the run's storage after a loss, or have the image or environment. A dry run lists them all.
  const isUnprepared = (message.body.imageBytes ?? 0) > 0 || message.body.startWaitMs > GOSSIP_GRACE_MS
  // A later bidder may also have the highest price, which sets the job's price ceiling.
  const mayCost = message.body.priceMicroPerGpuHour > 0 || payingNeeds(transition, job).pays !== undefined
  const isWorthWaiting = restartsOf(job) > 0 || isUnprepared || job.spec.dryRun || (mayCost && lacksPrices(job))
  const graceMs = isWorthWaiting ? GOSSIP_GRACE_MS : BID_GRACE_MS
  if (countBefore < nodes && countAfter >= nodes) transition.timer(graceMs, job.job, 'window')
  closeWhenDone(transition, job)
}

/** A refused offer. Other refusals go to the phase that sent the request. */
export function onOfferRefused(transition: Transition, message: Signed<Refusal>): void {
  const job = offeredJob(transition, message.body.job, message.body.attempt)
  if (job !== undefined) noteOfferRefused(transition, job, message.from, message.body)
}

export function noteOfferRefused(transition: Transition, job: Job, from: PeerId, body: Refusal): void {
  // A closed provider's later refusals only repeat its answer, or report the job's position.
  if (transition.live(job.job).refused[from]?.closure !== undefined) return
  transition.note(job.job, 'refused', from, body)
  transition.emit(job, 'job:refused', refusalFields({ from, body }))
  closeWhenDone(transition, job)
}

/** A provider for which the job waits no longer admits it. A new search finds out what is left to wait for. */
export function onTurnedAway(transition: Transition, job: Job, { from, body }: Signed<Refusal>): void {
  if (body.code !== RefusalCode.notAllowed || body.attempt !== job.attempt) return
  if (job.state !== JobState.waiting || job.stopAsked) return
  const { waits, awaited = [] } = transition.live(job.job)
  if (waits !== undefined && awaited.includes(from)) openOffer(transition, job.job)
}

/** Handles a pool's status. The pool counts as a busy provider, and the providers that it lists get the offer too. */
export function onPoolStatus(transition: Transition, { from, body }: Signed<PoolStatus>): void {
  const job = offeredJob(transition, body.job, body.attempt)
  if (job === undefined || !transition.allows(job, from)) return
  // Pools start no providers for a split or a total of GPUs, so such a job does not wait for them.
  const final = isSplit(job) || job.spec.needs.totalGpus !== undefined
  const busy = { code: RefusalCode.busy, retryAfterMs: DEMAND_EVERY_MS, final }
  transition.note(
    job.job,
    'refused',
    from,
    refusal('jobOffer', body, { ...busy, ...(body.price && { price: body.price }) })
  )
  transition.updateLive(job.job, { pools: { ...transition.live(job.job).pools, [from]: body } })
  const providers = [...body.idle, ...body.busy].filter((peer) => !isRuledOut(job, peer))
  sendOfferTo(transition, job, providers)
  closeWhenDone(transition, job)
}

/** No stream could be opened to a candidate. This counts as an answer. */
export function onOfferUnreachable(transition: Transition, job: Job, peer: PeerId): void {
  transition.updateLive(job.job, { unreachable: [...new Set([...transition.live(job.job).unreachable, peer])] })
  closeWhenDone(transition, job)
}

/** The grace period for further bids, or for answers to gossip, has ended. */
export function onWindow(transition: Transition, job: Job): void {
  const enough = supplyOf(job, feasibleBids(transition, job)) >= nodesToSeek(job.spec.needs)
  if (enough || transition.live(job.job).oneIn > 1 || allAnswered(transition, job)) closeBids(transition, job.job, true)
}

/**
 * Closes bidding and ranks the bids. With too few, an offer that only a sample has answered goes to more providers.
 * Failing that, `no-gang.ts` decides.
 * @param isEarly whether the bidding window still has time left
 */
export function closeBids(transition: Transition, id: JobId, isEarly = false): void {
  const job = transition.job(id)
  const bids = feasibleBids(transition, job)
  if (isSplit(job) && defersSplit(transition, job, bids, isEarly)) return
  const choice = chooseGang(transition, job, bids)
  if (transition.live(id).lookups !== undefined && mayImprove(job, choice)) {
    if (isEarly && !transition.live(id).lookupDone) return transition.timer(BID_GRACE_MS, id, 'window')
    if (widenSearch(transition, job, choice.ranked !== undefined)) return
  }
  if (transition.live(id).oneIn > 1 && mayImprove(job, choice)) {
    publish(transition, job, 0)
    transition.emit(job, 'job:offered-to-all', { bids: bids.length })
    return transition.startPhaseTimer(id)
  }
  if (
    isEarly &&
    (awaitsConnectableBid(transition, job, choice) ||
      awaitsCheaperBid(transition, job, choice) ||
      awaitsLargerBid(transition, job, choice.ranked) ||
      awaitsWantedBids(transition, job, bids) ||
      awaitsLessLoadedBid(transition, job, choice) ||
      awaitsPreferredBid(transition, job, choice.ranked?.slice(0, choice.nodes) ?? []) ||
      awaitsMountingBid(transition, job, choice.ranked?.slice(0, choice.nodes) ?? []) ||
      awaitsVolumeHolder(transition, job, choice))
  )
    return transition.timer(BID_GRACE_MS, id, 'window')
  if (awaitsBenchmark(transition, job, choice.ranked !== undefined && choice.nodes >= job.spec.needs.nodes)) return
  if (choice.ranked === undefined) noteBusyBidders(transition, job, bids)
  if (choice.ranked === undefined && lookUpOthers(transition, job)) return
  const funnel: Funnel = {
    ...funnelOf(transition.live(id), bids.length, job.spec.needs, ({ peer, bid }) =>
      paymentMismatch(transition, job, peer, bid)
    ),
    ...excludedBids(choice),
    ...poolFunnel(transition, job),
    ...firstPrices(transition, job)
  }
  if (choice.ranked === undefined) return onNoGang(transition, job, bids, funnel)
  choosePlan(transition, id, job.attempt, { ...choice, ranked: choice.ranked }, funnel)
}

/**
 * Whether to wait for more bids because too few bidders can reach each other over UDP. More may still arrive, by gossip
 * or from peers that have not answered.
 */
function awaitsConnectableBid(transition: Transition, job: Job, { ranked, nodes, excludedByUdp }: PlanChoice): boolean {
  if (excludedByUdp === 0 || (ranked !== undefined && nodes >= job.spec.needs.nodes)) return false
  const { publishedMonoMs } = transition.live(job.job)
  return transition.at.monoMs - publishedMonoMs < GOSSIP_GRACE_MS || !allAnswered(transition, job)
}

/**
 * Whether more bids could lead to a better gang: one with as many members as the job asks for, and without peers that
 * failed it or share their unit with other jobs.
 */
function mayImprove(job: Job, { ranked, nodes }: PlanChoice): boolean {
  if (ranked === undefined || nodes < job.spec.needs.nodes) return true
  return ranked.slice(0, nodes).some(({ peer, bid }) => hasFailed(job, peer) || neighboursOf(bid.units) > 0)
}

/** Whether to wait a moment for providers that have not answered, because the best ones so far already run other jobs. */
function awaitsLessLoadedBid(transition: Transition, job: Job, { ranked = [], nodes }: PlanChoice): boolean {
  if (!ranked.slice(0, nodes).some(({ bid }) => neighboursOf(bid.units) > 0)) return false
  return (
    transition.at.monoMs - transition.live(job.job).publishedMonoMs < GOSSIP_GRACE_MS && !allAnswered(transition, job)
  )
}

/** Whether a job that could start wants more bids to choose from. A queued job would lose its reservation. */
function awaitsWantedBids(transition: Transition, { job, spec }: Job, bids: ReceivedBid[]): boolean {
  const { needs, bidsWanted = 0 } = spec
  return bids.length >= needs.nodes && bids.length < bidsWanted && transition.live(job).waits === undefined
}

/** Whether to wait briefly for a provider that had a volume which the best bidders so far lack. */
function awaitsVolumeHolder(transition: Transition, { job, spec }: Job, { ranked = [], nodes }: PlanChoice): boolean {
  const live = transition.live(job)
  const awaited = spec.volumeHolders?.filter((peer) => live.asked.includes(peer)).filter(isAwaited(live)) ?? []
  if (awaited.length === 0 || transition.at.monoMs - live.publishedMonoMs >= GOSSIP_GRACE_MS) return false
  return ranked.slice(0, nodes).some((row) => namedVolumes(spec).some(({ name }) => heldBytes(row, name) === undefined))
}

/** The fields of a `job:refused` event. */
export function refusalFields(message: Pick<Signed<Refusal>, 'from' | 'body'>): Record<string, unknown> {
  const { of, code, field, asked, have, retryAfterMs, final } = message.body
  return { peer: message.from, of, code, field, asked, have, retryAfterMs, final }
}

function closeWhenDone(transition: Transition, job: Job): void {
  const live = transition.live(job.job)
  const nodes = nodesToSeek(job.spec.needs)
  // Bids from before the offer was sent to all providers do not count, because they did not suffice for a gang.
  const feasible = feasibleBids(transition, job).length - live.bidsBefore
  const awaitsGossip = feasible < nodes && transition.at.monoMs - live.publishedMonoMs < GOSSIP_GRACE_MS
  if (
    feasible >= Math.max(job.spec.bidsWanted ?? ENOUGH_BIDS, nodes) ||
    (!awaitsGossip && allAnswered(transition, job))
  )
    closeBids(transition, job.job, true)
}

function offeredJob(transition: Transition, id: JobId, attempt: number): Job | undefined {
  const job = transition.state.jobs[id]
  return job?.state === JobState.offered && job.attempt === attempt ? job : undefined
}
