/** Sends a job's offer, by gossip and directly (README, section 5). */
import { GOSSIP_GRACE_MS, MAX_DIRECT_OFFERS, OFFER_TTL_MS } from '../../limits.ts'
import { offerTopics } from '../../advert/keys.ts'
import type { Effect } from '../../effects.ts'
import type { Command } from '../../inputs.ts'
import { oneInFor } from '../../market/answers.ts'
import type { JobId, PeerId } from '../../messages/messages.ts'
import type { Job } from '../job.ts'
import { offerOf } from '../job-offer.ts'
import { restartsOf, storageHolders } from '../losses.ts'
import { seeksCheapest } from './cheapest.ts'
import { isRuledOut } from './plan.ts'
import type { JobLive } from '../state.ts'
import type { Transition } from '../transition.ts'
import { isSplit } from '../split.ts'
import { payingNeeds } from '../payment/allowance.ts'
import { feasibleBids, isAwaited } from './answers.ts'
import { isKnownBusy, peersToRefresh } from './parking.ts'
import { asksNeighbors, beginsWithSample, hasLongQueues, nextSamplingStep, sampleSize } from '../sampling/sampling.ts'
import { nodesToSeek, totalField } from '../../fit/total.ts'

/** Submits a job. A job that exists already is not changed, so the command may be repeated. */
export function submitJob(transition: Transition, command: Extract<Command, { type: 'submitJob' }>): void {
  if (transition.state.jobs[command.job] !== undefined) return
  const { job: id, trace, spec } = command
  transition.record({ type: 'requester/submitted', job: id, spec, trace, at: transition.at.wallMs })
  const job = transition.job(id)
  transition.emit(job, 'job:submitted', {
    name: job.spec.name,
    nodes: job.spec.needs.nodes,
    dryRun: job.spec.dryRun,
    ...totalField(spec.needs)
  })
  openOffer(transition, id)
}

/** Begins a new attempt with a new offer. */
export function openOffer(transition: Transition, id: JobId, isSplitOffer = false): void {
  const attempt = transition.job(id).attempt + 1
  // A provider that is to replace a slow member has already bid for this attempt, and would ignore the same offer by
  // gossip.
  const earlyBids = Object.values(transition.live(id).bids).filter(({ bid }) => bid.attempt === attempt)
  transition.record({ type: 'requester/offered', job: id, attempt, ...(isSplitOffer && { isSplit: true }) })
  const job = transition.job(id)
  // Gossip and a DHT lookup would show a restricted job's requirements to others.
  const audience = transition.audience(job)
  if (audience !== undefined) return offerDirectly(transition, job, audience)
  // Peers that may hold the run's storage are asked directly, because gossip reaches only some providers in a large
  // network.
  const holders = restartsOf(job) > 0 ? storageHolders(job) : []
  const pools = transition.live(id).demanded?.pools ?? []
  const candidates = [
    ...earlyBids.map(({ peer }) => peer),
    ...holders,
    ...pools,
    ...volumeHolders(transition, job)
  ].filter((peer) => !isRuledOut(job, peer))
  const directPeers = new Set(transition.state.offering ? [transition.context.self, ...candidates] : candidates)
  const queues = peersToRefresh(transition, job)
  if (queues !== undefined) {
    const { seen, matched, unfit = [] } = job.funnel
    return offerDirectly(transition, job, [...new Set([...directPeers, ...queues])], {
      isRefresh: true,
      seen,
      matched,
      unfit
    })
  }
  search(transition, job)
  if (directPeers.size > 0) sendOfferTo(transition, job, [...directPeers])
  transition.scheduleRepeat(id)
}

/** Looks up providers in the DHT. Meanwhile, the offer goes out by gossip, or to this node's neighbors. */
function search(transition: Transition, job: Job): void {
  const { job: id } = job
  if (transition.live(id).parked !== undefined) transition.updateLive(id, { parked: undefined })
  const isBusy = isKnownBusy(transition, job)
  const order = seeksCheapest(transition, job) && !isBusy && { byPrice: true as const }
  if (order) transition.updateLive(id, { advertPrices: {} })
  if (beginsWithSample(transition, job)) {
    transition.updateLive(id, { lookups: 1, publishedMonoMs: transition.at.monoMs })
    transition.timer(GOSSIP_GRACE_MS, id, 'window')
    const neighbors = asksNeighbors(transition) && { withNeighbors: true as const }
    transition.effects.push({ ...lookupOf(transition, job), ...order, ...neighbors })
    return transition.emit(job, 'job:offered', { topics: [], oneIn: 0, isSample: true })
  }
  const oneIn = isBusy ? 0 : respondersOneIn(transition, job)
  publish(transition, job, oneIn)
  transition.effects.push({ ...lookupOf(transition, job), ...order })
  transition.emit(job, 'job:offered', { topics: offerTopics(job.spec.needs), oneIn })
}

/** Asks another sample, or gossips, after the samples so far did not suffice. Returns whether it did. */
export function widenSearch(transition: Transition, job: Job, hasGang: boolean): boolean {
  const { job: id } = job
  const { lookups = 0 } = transition.live(id)
  const step = nextSamplingStep(transition, job, feasibleBids(transition, job).length, hasGang)
  transition.updateLive(id, { lookups: step === 'lookUp' ? lookups + 1 : undefined })
  if (step === 'settle') return false
  if (step === 'lookUp') {
    transition.updateLive(id, { advertPrices: undefined, lookupDone: false })
    transition.effects.push(lookupOf(transition, job))
  } else {
    const isScarce = transition.live(id).matched < MAX_DIRECT_OFFERS || hasLongQueues(transition, job)
    const oneIn = isScarce ? 0 : respondersOneIn(transition, job)
    publish(transition, job, oneIn)
    transition.emit(job, 'job:gossiped', { topics: offerTopics(job.spec.needs), oneIn })
  }
  transition.startPhaseTimer(id)
  return true
}

function lookupOf(transition: Transition, job: Job): Extract<Effect, { type: 'lookup' }> {
  const needs = payingNeeds(transition, job)
  return { type: 'lookup', job: job.job, attempt: job.attempt, needs, limit: sampleSize(job) }
}

function respondersOneIn({ state }: Transition, { spec }: Job): number {
  return oneInFor(Math.max(nodesToSeek(spec.needs), spec.bidsWanted ?? 0), state.networkNodes)
}

function volumeHolders({ state, context }: Transition, { spec }: Job): PeerId[] {
  return (spec.volumeHolders ?? [])
    .filter((peer) => peer !== context.self || state.offering)
    .slice(0, MAX_DIRECT_OFFERS)
}

/** Asks only these providers. */
function offerDirectly(transition: Transition, job: Job, audience: PeerId[], liveChange: Partial<JobLive> = {}): void {
  const peers = audience.filter(
    (peer) => !isRuledOut(job, peer) && (peer !== transition.context.self || transition.state.offering)
  )
  transition.emit(job, 'job:offered', { topics: [], oneIn: 0, ...(isSplit(job) && { isSplit: true }) })
  sendOfferTo(transition, job, peers, { ...liveChange, lookupDone: true, publishedMonoMs: transition.at.monoMs })
  transition.timer(GOSSIP_GRACE_MS, job.job, 'window')
  transition.scheduleRepeat(job.job)
}

/**
 * Gossips the offer and starts the timer for responses. One in `oneIn` of the matching providers should respond; 0
 * means all.
 */
export function publish(transition: Transition, job: Job, oneIn: number): void {
  const topics = offerTopics(job.spec.needs)
  const bidsBefore = feasibleBids(transition, job).length
  transition.updateLive(job.job, { publishedMonoMs: transition.at.monoMs, oneIn, bidsBefore })
  transition.effects.push({
    type: 'publish',
    topics,
    body: { ...offerOf(transition, job), oneIn },
    ttlMs: OFFER_TTL_MS
  })
  transition.timer(GOSSIP_GRACE_MS, job.job, 'window')
}

/** Sends the offer again to candidates that have not answered. */
export function repeatOffer(transition: Transition, job: Job): void {
  const live = transition.live(job.job)
  for (const peer of live.asked.filter(isAwaited(live)))
    if (transition.allows(job, peer)) transition.send(peer, offerOf(transition, job))
  transition.scheduleRepeat(job.job)
}

/**
 * Sends the offer to those of these peers that are allowed, unless they have already bid after receiving it by gossip.
 */
export function sendOfferTo(
  transition: Transition,
  job: Job,
  candidates: PeerId[],
  liveChange: Partial<JobLive> = {}
): void {
  const peers = candidates.filter((peer) => transition.allows(job, peer))
  const { asked, bids } = transition.live(job.job)
  transition.updateLive(job.job, { ...liveChange, asked: [...new Set([...asked, ...peers])] })
  const offer = offerOf(transition, job)
  for (const peer of peers) if (bids[peer] === undefined && !asked.includes(peer)) transition.send(peer, offer)
}
