/** Offers: a job's call for proposals, and the collection of bids. */
import { needsOtherRay } from '../../fit/features.ts'
import {
  BID_GRACE_MS,
  RESTART_SEARCH_MS,
  ENOUGH_BIDS,
  GOSSIP_GRACE_MS,
  MAX_ASKED,
  MAX_BUSY_MS,
  OFFER_TTL_MS
} from '../../limits.ts'
import { neighboursOf } from '../../fit/slots.ts'
import { offerTopics } from '../../advert/keys.ts'
import type { Command, Report } from '../../inputs.ts'
import { oneInFor } from '../../market/answers.ts'
import { backoffMs } from '../../market/backoff.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import { describeFunnel, type Funnel } from '../../market/funnel.ts'
import type { Bid, JobId, Outcome, PeerId, Refusal, Signed } from '../../messages/messages.ts'
import { EndCause, RefusalCode } from '../../messages/messages.ts'
import type { PoolStatus } from '../../messages/pool.ts'
import { DEMAND_EVERY_MS } from '../../pool/state.ts'
import { hasFailed } from '../apart.ts'
import { endJob, retryAttempt } from '../attempt.ts'
import { describeAudience, needsAttested } from '../audience.ts'
import { heldBytes } from '../../market/volumes.ts'
import { namedVolumes } from '../volumes.ts'
import type { Job } from '../job.ts'
import { seekIntroductions } from '../introductions.ts'
import { offerOf } from '../job-offer.ts'
import { JobState } from '../job-states.ts'
import { fewestNodes, lastStarted, restartsOf, storageHolders } from '../losses.ts'
import { outcomeOf, refusal } from '../../messages/make.ts'
import { chooseGang, choosePlan, excludedBids, hasFitting, isRuledOut, type PlanChoice } from './plan.ts'
import { arePoolsAway, isUnfitPool, poolFunnel, waitForPools } from './pools.ts'
import { relax } from '../relax.ts'
import { funnelOf, type JobLive, rulesOf } from '../state.ts'
import { UNREADABLE_CHAIN_FIELD } from '../../payment/policy.ts'
import type { Turn } from '../turn.ts'
import { busyRefusals, isCleaningUp, mayWait, waitForBusy, waitLeftMs } from '../waiting.ts'
import { asUnsplit, earlierStages, isSplit } from '../split.ts'
import { awaitsSurvivor, fitsAlone, maySplit, withShortfall } from './split.ts'
import { awaitsBenchmark } from '../payment/benchmarks.ts'
import { ceilingMismatch, payingNeeds, paymentMismatch } from '../payment/allowance.ts'
import { firstPrices, lacksPrices } from '../payment/prices.ts'
import { limitUnitOf, obstacleAt, obstacleIn } from '../payment/obstacles.ts'

/** The delay before retrying unreachable providers. One behind NAT needs time after startup to find a relay. */
const SILENT_RETRY_MS = 2_000
/** When a provider that cleans up after an earlier job is asked again, in ms. */
const CLEANUP_RETRY_MS = 500

/** Submits a job. A job that exists already is not changed, so the command may be repeated. */
export function submitJob(turn: Turn, command: Extract<Command, { type: 'submitJob' }>): void {
  if (turn.state.jobs[command.job] !== undefined) return
  const { job: id, trace, spec } = command
  turn.record({ type: 'requester/submitted', job: id, spec, trace, at: turn.at.wallMs })
  const job = turn.job(id)
  turn.emit(job, 'job:submitted', { name: job.spec.name, nodes: job.spec.needs.nodes, dryRun: job.spec.dryRun })
  openOffer(turn, id)
}

/** Begins a new attempt with a new call for proposals. */
export function openOffer(turn: Turn, id: JobId, splits = false): void {
  const attempt = turn.job(id).attempt + 1
  // A straggler's replacement has already bid for this attempt, and would ignore the same offer by gossip.
  const early = Object.values(turn.live(id).bids).filter(({ bid }) => bid.attempt === attempt)
  turn.record({ type: 'requester/offered', job: id, attempt, ...(splits && { isSplit: true }) })
  const job = turn.job(id)
  const audience = turn.audience(job)
  if (audience !== undefined) return offerPrivately(turn, job, audience)
  const needs = payingNeeds(turn, job)
  const limit = Math.max(MAX_ASKED, 4 * needs.nodes)
  const oneIn = oneInFor(needs.nodes, turn.state.networkNodes)
  publish(turn, job, oneIn)
  turn.effects.push({ type: 'lookup', job: id, attempt: job.attempt, needs, limit })
  turn.emit(job, 'job:offered', { topics: offerTopics(needs), oneIn })
  // Peers that may hold the run's storage are asked directly, because gossip reaches only some providers in a large
  // network.
  const holders = restartsOf(job) > 0 ? storageHolders(job) : []
  const pools = turn.live(id).demanded?.pools ?? []
  const wanted = [...early.map(({ peer }) => peer), ...holders, ...pools, ...volumeHolders(turn, job)].filter(
    (peer) => !isRuledOut(job, peer)
  )
  const known = new Set(turn.state.offering ? [turn.context.self, ...wanted] : wanted)
  if (known.size > 0) ask(turn, job, [...known])
  turn.scheduleRepeat(id)
}

function volumeHolders({ state, context }: Turn, { spec }: Job): PeerId[] {
  return (spec.volumeHolders ?? []).filter((peer) => peer !== context.self || state.offering).slice(0, MAX_ASKED)
}

/** Asks the allowed providers directly. Gossip and a DHT lookup would show the job's requirements to others. */
function offerPrivately(turn: Turn, job: Job, audience: PeerId[]): void {
  const peers = audience.filter((peer) => !isRuledOut(job, peer) && (peer !== turn.context.self || turn.state.offering))
  turn.emit(job, 'job:offered', { topics: [], oneIn: 0, ...(isSplit(job) && { isSplit: true }) })
  ask(turn, job, peers, { lookupDone: true, publishedMonoMs: turn.at.monoMs })
  turn.timer(GOSSIP_GRACE_MS, job.job, 'window')
  turn.scheduleRepeat(job.job)
}

/**
 * Sends the offer by gossip and starts the timer for its answers. One in `oneIn` of the fitting providers shall answer;
 * 0: all.
 */
function publish(turn: Turn, job: Job, oneIn: number): void {
  const topics = offerTopics(job.spec.needs)
  const bidsBefore = feasibleBids(turn, job).length
  turn.updateLive(job.job, { publishedMonoMs: turn.at.monoMs, oneIn, bidsBefore })
  turn.effects.push({ type: 'publish', topics, body: { ...offerOf(turn, job), oneIn }, ttlMs: OFFER_TTL_MS })
  turn.timer(GOSSIP_GRACE_MS, job.job, 'window')
}

/** The lookup's candidates are asked directly, so that a lost gossip message costs time and not the job. */
export function onCandidates(turn: Turn, report: Extract<Report, { type: 'candidates' }>): void {
  const job = offeredJob(turn, report.job, report.attempt)
  if (job === undefined) return
  const peers = report.peers.map((row) => row.peer).filter((peer) => !isRuledOut(job, peer))
  const { seen, matched, unfit = [] } = report
  ask(turn, job, peers, { lookupDone: true, seen, matched, unfit })
  closeWhenDone(turn, job)
}

/** A peer has one bid for each attempt. A later one replaces it. */
export function onBid(turn: Turn, message: Signed<Bid>): void {
  const job = offeredJob(turn, message.body.job, message.body.attempt)
  if (job === undefined || !turn.allows(job, message.from)) return
  const received: ReceivedBid = { peer: message.from, bid: message.body, atMonoMs: turn.at.monoMs }
  const before = feasibleBids(turn, job).length
  turn.note(job.job, 'bids', message.from, received)
  const after = feasibleBids(turn, job).length
  turn.emit(job, 'job:bid', {
    peer: message.from,
    name: message.body.name,
    fault: bidFault(job.spec.needs, message.body) ?? paymentMismatch(turn, job, message.from, message.body)?.code
  })
  // Its owner cannot see the ceiling in the offer, and wants to know how many jobs the price turns away.
  const tooExpensive = ceilingMismatch(job, message.body)
  if (tooExpensive !== undefined) turn.send(message.from, refusal('bid', message.body, tooExpensive))
  const nodes = job.spec.needs.nodes
  // A later bidder may hold the run's storage after a loss, or have the image or environment. A dry run lists them all.
  const isUnprepared = (message.body.imageBytes ?? 0) > 0 || message.body.startWaitMs > GOSSIP_GRACE_MS
  // Its price may also be the highest, and so the ceiling.
  const mayCost = message.body.priceMicroPerGpuHour > 0 || payingNeeds(turn, job).pays !== undefined
  const isWorthWaiting = restartsOf(job) > 0 || isUnprepared || job.spec.dryRun || (mayCost && lacksPrices(job))
  const graceMs = isWorthWaiting ? GOSSIP_GRACE_MS : BID_GRACE_MS
  if (before < nodes && after >= nodes) turn.timer(graceMs, job.job, 'window')
  closeWhenDone(turn, job)
}

/** A refused offer. Other refusals go to the phase that sent the request. */
export function onOfferRefused(turn: Turn, message: Signed<Refusal>): void {
  const job = offeredJob(turn, message.body.job, message.body.attempt)
  if (job === undefined) return
  turn.note(job.job, 'refused', message.from, message.body)
  turn.emit(job, 'job:refused', refusalFields(message))
  closeWhenDone(turn, job)
}

/** A pool counts as a busy provider, and the providers that it names are asked too. */
export function onPoolStatus(turn: Turn, { from, body }: Signed<PoolStatus>): void {
  const job = offeredJob(turn, body.job, body.attempt)
  if (job === undefined || !turn.allows(job, from)) return
  // Pools start no providers for a split, so it does not wait for them.
  const busy = { code: RefusalCode.busy, retryAfterMs: DEMAND_EVERY_MS, final: isSplit(job) }
  turn.note(job.job, 'refused', from, refusal('jobOffer', body, { ...busy, ...(body.price && { price: body.price }) }))
  turn.updateLive(job.job, { pools: { ...turn.live(job.job).pools, [from]: body } })
  const providers = [...body.idle, ...body.busy].filter((peer) => !isRuledOut(job, peer))
  ask(turn, job, providers)
  closeWhenDone(turn, job)
}

/** No stream could be opened to a candidate. This counts as an answer. */
export function onOfferUnreachable(turn: Turn, job: Job, peer: PeerId): void {
  turn.updateLive(job.job, { unreachable: [...new Set([...turn.live(job.job).unreachable, peer])] })
  closeWhenDone(turn, job)
}

/** Sends the offer again to candidates that have not answered. */
export function repeatOffer(turn: Turn, job: Job): void {
  const live = turn.live(job.job)
  for (const peer of live.asked.filter(isAwaited(live))) if (turn.allows(job, peer)) turn.send(peer, offerOf(turn, job))
  turn.scheduleRepeat(job.job)
}

/** The grace period for further bids, or for answers to gossip, has ended. */
export function onWindow(turn: Turn, job: Job): void {
  const enough = feasibleBids(turn, job).length >= job.spec.needs.nodes
  if (enough || turn.live(job.job).oneIn > 1 || allAnswered(turn, job)) closeBids(turn, job.job, true)
}

/**
 * Closes bidding and ranks the bids. With too few, a sampled offer is repeated to all providers. Failing that, the job
 * waits for busy providers if it may, or ends with a report of the search.
 * @param isEarly whether the bidding window still has time left
 */
export function closeBids(turn: Turn, id: JobId, isEarly = false): void {
  const job = turn.job(id)
  const bids = feasibleBids(turn, job)
  if (isSplit(job) && defersSplit(turn, job, bids, isEarly)) return
  const choice = chooseGang(turn, job, bids)
  if (turn.live(id).oneIn > 1 && mayImprove(job, choice)) {
    publish(turn, job, 0)
    turn.emit(job, 'job:offered-to-all', { bids: bids.length })
    return turn.exitTimer(id)
  }
  if (
    isEarly &&
    (awaitsConnectableBid(turn, job, choice) ||
      awaitsEmptierBid(turn, job, choice) ||
      awaitsVolumeHolder(turn, job, choice))
  )
    return turn.timer(BID_GRACE_MS, id, 'window')
  if (awaitsBenchmark(turn, job, choice.ranked !== undefined && choice.nodes >= job.spec.needs.nodes)) return
  const funnel: Funnel = {
    ...funnelOf(turn.live(id), bids.length, job.spec.needs, ({ peer, bid }) => paymentMismatch(turn, job, peer, bid)),
    ...excludedBids(choice),
    ...poolFunnel(turn, job),
    ...firstPrices(turn, job)
  }
  const leftMs = waitLeftMs(turn, job)
  if (choice.ranked !== undefined)
    return choosePlan(turn, id, job.attempt, { ...choice, ranked: choice.ranked }, funnel)
  if (!isSplit(job) && waitForPools(turn, job, { bids, funnel, isPatient: leftMs > 0 || isInRestartSearch(turn, job) }))
    return
  // A provider that has just failed this job is busy while it cleans up, and is not worth waiting for.
  const busy = busyRefusals(turn, id).filter(
    ([peer]) => !isRuledOut(job, peer) && turn.allows(job, peer) && !isUnfitPool(turn, job, peer)
  )
  if (turn.live(id).calledBy !== undefined)
    // Only the sender of Free was asked, so try all providers before giving up.
    return retryAttempt(turn, id, {
      failure: undefined,
      counted: false,
      waitMs: 1 + turn.at.rng.below(250),
      funnel: job.funnel
    })
  if (arePoolsAway(turn, job))
    return retryAttempt(turn, id, { failure: undefined, counted: false, waitMs: SILENT_RETRY_MS, funnel })
  const isSoonFree = busy.some((answer) => isCleaningUp(turn, job, answer))
  if (busy.length > 0 && !isSoonFree && splitsBeforeQueueing(turn, job)) return offerSplit(turn, job, funnel, true)
  if (isSplit(job) && turn.live(id).isWholeBusy === true) return queueWhole(turn, job)
  const isTooFew = isSplit(job) && bids.length + busy.length < 2
  if (busy.length > 0 && !isTooFew && mayWait(turn, job)) {
    waitForBusy(turn, job, { busy, counted: leftMs <= 0 && !isInRestartSearch(turn, job), funnel })
    const callers = busy
      .filter(([, { line = 0 }]) => line > 0)
      .toSorted(([, a], [, b]) => a.retryAfterMs - b.retryAfterMs)
    return seekIntroductions(
      turn,
      turn.job(id),
      callers.map(([peer]) => peer)
    )
  }
  // What it waited for before is no longer the reason.
  if (turn.live(id).waits !== undefined) turn.updateLive(id, { waits: undefined })
  if (isSoonFree)
    return retryAttempt(turn, id, { failure: undefined, counted: false, waitMs: CLEANUP_RETRY_MS, funnel })
  const silent = silentPeers(turn, job).length
  if (job.attempt === 1 && silent > 0 && bids.length + silent >= fewestNodes(job))
    return retryAttempt(turn, id, { failure: undefined, counted: false, waitMs: SILENT_RETRY_MS, funnel })
  // Do not relax the requirements if a busy or more expensive provider meets them.
  const mayRelax = busy.length === 0 && !hasBidAboveCeiling(turn, job) && !awaitsOtherRay(turn, job, funnel)
  if (mayRelax && relax(turn, id, job.lastFailure?.detail ?? noProvider(turn, job, funnel).detail, funnel))
    return retryAttempt(turn, id, { failure: undefined, counted: false, waitMs: 1, funnel })
  if (busy.length === 0 && maySplit(turn, job)) return offerSplit(turn, job, funnel)
  const usable = bids.filter(({ peer }) => !isRuledOut(job, peer))
  retryOrEnd(turn, job, busy.length === 0 || isSplit(job) ? withShortfall(job, usable, funnel) : funnel)
}

function hasBidAboveCeiling(turn: Turn, job: Job): boolean {
  return Object.values(turn.live(job.job).bids).some(({ bid }) => ceilingMismatch(job, bid) !== undefined)
}

/** Whether the job keeps its own Ray for a silent provider, since no older one would take it without. */
function awaitsOtherRay(turn: Turn, job: Job, { refused }: Funnel): boolean {
  const isPatient = waitLeftMs(turn, job) > 0 && silentPeers(turn, job).length > 0
  return isPatient && needsOtherRay(job.spec.needs) && refused[RefusalCode.feature] === undefined
}

/** A split offer can cost a queued job its place, so only a job whose survivors have its layers tries more than once. */
function splitsBeforeQueueing(turn: Turn, job: Job): boolean {
  if (turn.live(job.job).hasTriedSplit === true || !maySplit(turn, job)) return false
  return !hasFitting(job) || earlierStages(job).length > 0
}

/** No single provider fits and is free, so own machines and friends are asked for a part each. */
function offerSplit(turn: Turn, { job: id, funnel: { shortfall } }: Job, funnel: Funnel, isWholeBusy = false): void {
  retryAttempt(turn, id, {
    failure: undefined,
    counted: false,
    waitMs: 1,
    funnel: { ...funnel, ...(shortfall && { shortfall }) }
  })
  if (turn.job(id).state !== JobState.waiting) return
  openOffer(turn, id, true)
  turn.updateLive(id, { isWholeBusy })
}

/** There is no split either, so the job returns to the busy providers that fit. */
function queueWhole(turn: Turn, { job: id, funnel }: Job): void {
  retryAttempt(turn, id, { failure: undefined, counted: false, waitMs: 1, funnel })
  if (turn.job(id).state !== JobState.waiting) return
  openOffer(turn, id)
  turn.updateLive(id, { hasTriedSplit: true })
}

/** Waits or begins another attempt if these bids may not give the best split. Returns whether it did. */
function defersSplit(turn: Turn, job: Job, bids: ReceivedBid[], isEarly: boolean): boolean {
  if (isEarly && !allAnswered(turn, job)) return true
  const isNeedless = bids.some((row) => !isRuledOut(job, row.peer) && fitsAlone(job, row))
  // Counted, so that a provider that bids only for splits cannot delay the job forever.
  const counted = isNeedless && job.failures === 0
  if (!counted && !awaitsSurvivor(turn, job)) return false
  retryAttempt(turn, job.job, { failure: undefined, counted, waitMs: CLEANUP_RETRY_MS, funnel: job.funnel })
  return true
}

function noProvider(turn: Turn, job: Job, funnel: Funnel): Outcome {
  const unsplit = asUnsplit(job)
  const why = funnel.shortfall?.why ?? `${fewestNodes(unsplit)} needed: ${describeFunnel(funnel)}`
  const untrusted = Object.values(turn.live(job.job).bids).find(
    ({ peer, bid }) => paymentMismatch(turn, job, peer, bid)?.field === 'trust'
  )
  const obstacle =
    untrusted === undefined
      ? obstacleIn(funnel.examples?.price, limitUnitOf(job.spec.needs))
      : obstacleAt('trust', untrusted.peer)
  const outage = hasChainOutage(turn, job)
    ? '; a provider cannot check deposits now, because its RPC endpoint fails'
    : ''
  return outcomeOf(
    EndCause.noProvider,
    `${why}${obstacle === undefined ? '' : `; ${obstacle}`}${outage}${whyFewer(turn, unsplit)}`
  )
}

/** Such a provider fits, and bids again when it can read its chain. */
function hasChainOutage(turn: Turn, { job }: Job): boolean {
  return Object.values(turn.live(job).refused).some(
    ({ code, field }) => code === RefusalCode.noRuntime && field === UNREADABLE_CHAIN_FIELD
  )
}

/** The search has failed. Repeats it if providers may still come, and ends the job otherwise. */
function retryOrEnd(turn: Turn, job: Job, funnel: Funnel): void {
  const { job: id } = job
  const none = noProvider(turn, job, funnel)
  const leftMs = waitLeftMs(turn, job)
  const mayGrow = isSplit(job) && feasibleBids(turn, job).some(({ bid }) => bid.largerGpuBusy === true)
  // Providers that fit can be away for a while: one may be restarting, or testing its GPUs.
  const mayReturn = silentPeers(turn, job).length > 0 || hasFitting(job) || hasChainOutage(turn, job)
  // An attested machine that reboots is not silent but gone, and returns under a new peer ID.
  const mayAttest = needsAttested(turn.state.contacts, rulesOf(turn.state, job))
  const isPatient = leftMs > 0 && (mayReturn || mayAttest || mayGrow || hasBidAboveCeiling(turn, job))
  if (isPatient || isInRestartSearch(turn, job)) {
    const waitMs = backoffMs(job.attempt - lastStarted(job), turn.at.rng, MAX_BUSY_MS)
    return retryAttempt(turn, id, {
      failure: none,
      counted: false,
      waitMs: isPatient ? Math.min(waitMs, leftMs) : waitMs,
      funnel
    })
  }
  if (restartsOf(job) > 0) return retryAttempt(turn, id, { failure: none, counted: true, funnel })
  endJob(turn, id, job.lastFailure ?? none, { funnel })
}

/** Why some providers were not asked, as the end of a sentence. */
function whyFewer({ state }: Turn, job: Job): string {
  const { contacts } = state
  const rules = describeAudience(contacts, rulesOf(state, job))
  if (rules !== '') return `; the job is restricted by ${rules}`
  return contacts.banned.length === 0 ? '' : '; providers that you have banned or revoked were not asked'
}

/** Whether a restarting job is still within the period in which finding no provider does not count as a failure. */
function isInRestartSearch(turn: Turn, job: Job): boolean {
  const { lostAt } = job
  return restartsOf(job) > 0 && lostAt !== undefined && turn.at.wallMs - lostAt < RESTART_SEARCH_MS
}

/**
 * Whether to wait for more bids because too few bidders can reach each other over UDP. More may still arrive, by gossip
 * or from peers that have not answered.
 */
function awaitsConnectableBid(turn: Turn, job: Job, { ranked, nodes, excludedByUdp }: PlanChoice): boolean {
  if (excludedByUdp === 0 || (ranked !== undefined && nodes >= job.spec.needs.nodes)) return false
  const { publishedMonoMs } = turn.live(job.job)
  return turn.at.monoMs - publishedMonoMs < GOSSIP_GRACE_MS || !allAnswered(turn, job)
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
function awaitsEmptierBid(turn: Turn, job: Job, { ranked = [], nodes }: PlanChoice): boolean {
  if (!ranked.slice(0, nodes).some(({ bid }) => neighboursOf(bid.units) > 0)) return false
  return turn.at.monoMs - turn.live(job.job).publishedMonoMs < GOSSIP_GRACE_MS && !allAnswered(turn, job)
}

/** Whether to wait a moment for a provider that had a volume which the best ones so far lack. */
function awaitsVolumeHolder(turn: Turn, { job, spec }: Job, { ranked = [], nodes }: PlanChoice): boolean {
  const live = turn.live(job)
  const awaited = spec.volumeHolders?.filter((peer) => live.asked.includes(peer)).filter(isAwaited(live)) ?? []
  if (awaited.length === 0 || turn.at.monoMs - live.publishedMonoMs >= GOSSIP_GRACE_MS) return false
  return ranked.slice(0, nodes).some((row) => namedVolumes(spec).some(({ name }) => heldBytes(row, name) === undefined))
}

/** Bids of this attempt that fit the job, from providers that it may go to. */
export function feasibleBids(turn: Turn, job: Job): ReceivedBid[] {
  return Object.values(turn.live(job.job).bids).filter(
    (row) =>
      bidFault(job.spec.needs, row.bid) === undefined &&
      turn.allows(job, row.peer) &&
      paymentMismatch(turn, job, row.peer, row.bid) === undefined
  )
}

/** The fields of a `job:refused` event. */
export function refusalFields(message: Signed<Refusal>): Record<string, unknown> {
  const { of, code, field, asked, have, retryAfterMs, final } = message.body
  return { peer: message.from, of, code, field, asked, have, retryAfterMs, final }
}

function closeWhenDone(turn: Turn, job: Job): void {
  const live = turn.live(job.job)
  const nodes = job.spec.needs.nodes
  // Bids from before the offer went to all do not count, because they did not suffice for a gang.
  const feasible = feasibleBids(turn, job).length - live.bidsBefore
  const patient = feasible < nodes && turn.at.monoMs - live.publishedMonoMs < GOSSIP_GRACE_MS
  if (feasible >= Math.max(ENOUGH_BIDS, nodes) || (!patient && allAnswered(turn, job))) closeBids(turn, job.job, true)
}

/**
 * Whether all directly asked peers have answered. False if the DHT lists nobody, so that gossip gets the full window.
 */
function allAnswered(turn: Turn, job: Job): boolean {
  const live = turn.live(job.job)
  const { lookupDone, asked, seen } = live
  return lookupDone && (asked.length > 0 || seen > 0) && !asked.some(isAwaited(live))
}

/** Peers that were asked and have not answered, whether unreachable or slow. */
function silentPeers(turn: Turn, job: Job): PeerId[] {
  const live = turn.live(job.job)
  return live.asked.filter(isSilent(live))
}

function isSilent({ bids, refused }: JobLive): (peer: PeerId) => boolean {
  return (peer) => bids[peer] === undefined && refused[peer] === undefined
}

/** Whether a peer that was asked may still answer. */
function isAwaited(live: JobLive): (peer: PeerId) => boolean {
  const silent = isSilent(live)
  return (peer) => silent(peer) && !live.unreachable.includes(peer)
}

/** Sends the offer to those of these peers that are allowed, unless they have already bid after hearing it by gossip. */
export function ask(turn: Turn, job: Job, wanted: PeerId[], found: Partial<JobLive> = {}): void {
  const peers = wanted.filter((peer) => turn.allows(job, peer))
  const { asked, bids } = turn.live(job.job)
  turn.updateLive(job.job, { ...found, asked: [...new Set([...asked, ...peers])] })
  for (const peer of peers) {
    if (bids[peer] === undefined && !asked.includes(peer)) turn.send(peer, offerOf(turn, job))
  }
}

function offeredJob(turn: Turn, id: JobId, attempt: number): Job | undefined {
  const job = turn.state.jobs[id]
  return job?.state === JobState.offered && job.attempt === attempt ? job : undefined
}
