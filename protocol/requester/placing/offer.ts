/**
 * Publishes a job's offer, and collects the bids. A `Funnel` holds the statistics of this search. A split is a job
 * whose model is divided by layers across several providers.
 */
import { needsOtherRay } from '../../fit/features.ts'
import {
  BID_GRACE_MS,
  RESTART_SEARCH_MS,
  ENOUGH_BIDS,
  GOSSIP_GRACE_MS,
  MAX_DIRECT_OFFERS,
  MAX_BUSY_MS,
  OFFER_TTL_MS
} from '../../limits.ts'
import { neighboursOf } from '../../fit/slots.ts'
import { offerTopics } from '../../advert/keys.ts'
import type { Command, Report } from '../../inputs.ts'
import { oneInFor } from '../../market/answers.ts'
import { backoffMs } from '../../market/backoff.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import { describeFunnel, type Funnel, refusalExample } from '../../market/funnel.ts'
import {
  type Bid,
  type JobId,
  type Outcome,
  type PeerId,
  type Refusal,
  type Signed,
  ReasonCode
} from '../../messages/messages.ts'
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
import { arePoolsUnresponsive, isUnfitPool, poolFunnel, waitForPools } from './pools.ts'
import { relax } from '../relax.ts'
import { funnelOf, type JobLive, rulesOf } from '../state.ts'
import { UNREADABLE_CHAIN_FIELD } from '../../payment/policy.ts'
import type { Transition } from '../transition.ts'
import { awaitedProviders, formerProviders, isCleaningUp, mayWait, waitForBusy, waitLeftMs } from '../waiting.ts'
import { asUnsplit, earlierStages, isSplit } from '../split.ts'
import { awaitsSurvivor, fitsAlone, maySplit, withShortfall } from './split.ts'
import { awaitsBenchmark } from '../payment/benchmarks.ts'
import { ceilingMismatch, payingNeeds, paymentMismatch } from '../payment/allowance.ts'
import { firstPrices, lacksPrices } from '../payment/prices.ts'
import { limitUnitOf, obstacleIn, unpaidReason } from '../payment/obstacles.ts'
import { noGangSteps, type NoGangStep } from './no-gang.ts'
import { claimUnits } from './claims.ts'

/** The delay before retrying unreachable providers. One behind NAT needs time after startup to find a relay. */
const SILENT_RETRY_MS = 2_000
/** The delay before retrying a provider that is cleaning up after an earlier job. */
const CLEANUP_RETRY_MS = 500
/** About every five minutes. */
const SPLIT_EVERY_ATTEMPTS = 7

/** Submits a job. A job that exists already is not changed, so the command may be repeated. */
export function submitJob(transition: Transition, command: Extract<Command, { type: 'submitJob' }>): void {
  if (transition.state.jobs[command.job] !== undefined) return
  const { job: id, trace, spec } = command
  transition.record({ type: 'requester/submitted', job: id, spec, trace, at: transition.at.wallMs })
  const job = transition.job(id)
  transition.emit(job, 'job:submitted', { name: job.spec.name, nodes: job.spec.needs.nodes, dryRun: job.spec.dryRun })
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
  const audience = transition.audience(job)
  if (audience !== undefined) return offerPrivately(transition, job, audience)
  const needs = payingNeeds(transition, job)
  const limit = Math.max(MAX_DIRECT_OFFERS, 4 * needs.nodes)
  const oneIn = oneInFor(needs.nodes, transition.state.networkNodes)
  publish(transition, job, oneIn)
  transition.effects.push({ type: 'lookup', job: id, attempt: job.attempt, needs, limit })
  transition.emit(job, 'job:offered', { topics: offerTopics(needs), oneIn })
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
  if (directPeers.size > 0) sendOfferTo(transition, job, [...directPeers])
  transition.scheduleRepeat(id)
}

function volumeHolders({ state, context }: Transition, { spec }: Job): PeerId[] {
  return (spec.volumeHolders ?? [])
    .filter((peer) => peer !== context.self || state.offering)
    .slice(0, MAX_DIRECT_OFFERS)
}

/** Asks the allowed providers directly. Gossip and a DHT lookup would show the job's requirements to others. */
function offerPrivately(transition: Transition, job: Job, audience: PeerId[]): void {
  const peers = audience.filter(
    (peer) => !isRuledOut(job, peer) && (peer !== transition.context.self || transition.state.offering)
  )
  transition.emit(job, 'job:offered', { topics: [], oneIn: 0, ...(isSplit(job) && { isSplit: true }) })
  sendOfferTo(transition, job, peers, { lookupDone: true, publishedMonoMs: transition.at.monoMs })
  transition.timer(GOSSIP_GRACE_MS, job.job, 'window')
  transition.scheduleRepeat(job.job)
}

/**
 * Gossips the offer and starts the timer for responses. One in `oneIn` of the matching providers should respond; 0
 * means all.
 */
function publish(transition: Transition, job: Job, oneIn: number): void {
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

/**
 * Sends the offer directly to the candidates from the DHT lookup, so that a lost gossip message only delays the job.
 */
export function onCandidates(transition: Transition, report: Extract<Report, { type: 'candidates' }>): void {
  const job = offeredJob(transition, report.job, report.attempt)
  if (job === undefined) return
  const former = report.matched > report.peers.length ? [] : formerProviders(transition, job)
  const found = report.peers.map((row) => row.peer)
  const peers = [...found, ...former.filter((peer) => !found.includes(peer))].filter((peer) => !isRuledOut(job, peer))
  const { seen, matched, unfit = [] } = report
  sendOfferTo(transition, job, peers, { lookupDone: true, seen, matched, unfit })
  closeWhenDone(transition, job)
}

/** A peer has one bid for each attempt. A later one replaces it. */
export function onBid(transition: Transition, message: Signed<Bid>): void {
  const job = offeredJob(transition, message.body.job, message.body.attempt)
  if (job === undefined || !transition.allows(job, message.from)) return
  const received: ReceivedBid = { peer: message.from, bid: message.body, atMonoMs: transition.at.monoMs }
  const countBefore = feasibleBids(transition, job).length
  transition.note(job.job, 'bids', message.from, received)
  const countAfter = feasibleBids(transition, job).length
  transition.emit(job, 'job:bid', {
    peer: message.from,
    name: message.body.name,
    fault: bidFault(job.spec.needs, message.body) ?? paymentMismatch(transition, job, message.from, message.body)?.code
  })
  // The offer does not show the job's price ceiling. Send a refusal, so that the provider's owner can see how many jobs
  // the price turns away.
  const tooExpensive = ceilingMismatch(job, message.body)
  if (tooExpensive !== undefined) transition.send(message.from, refusal('bid', message.body, tooExpensive))
  const nodes = job.spec.needs.nodes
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
  if (job === undefined) return
  // A closed provider's later refusals only repeat its answer, or report the job's position.
  if (transition.live(job.job).refused[message.from]?.closure !== undefined) return
  transition.note(job.job, 'refused', message.from, message.body)
  transition.emit(job, 'job:refused', refusalFields(message))
  closeWhenDone(transition, job)
}

/** Handles a pool's status. The pool counts as a busy provider, and the providers that it lists get the offer too. */
export function onPoolStatus(transition: Transition, { from, body }: Signed<PoolStatus>): void {
  const job = offeredJob(transition, body.job, body.attempt)
  if (job === undefined || !transition.allows(job, from)) return
  // Pools start no providers for a split, so a split job does not wait for them.
  const busy = { code: RefusalCode.busy, retryAfterMs: DEMAND_EVERY_MS, final: isSplit(job) }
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

/** Sends the offer again to candidates that have not answered. */
export function repeatOffer(transition: Transition, job: Job): void {
  const live = transition.live(job.job)
  for (const peer of live.asked.filter(isAwaited(live)))
    if (transition.allows(job, peer)) transition.send(peer, offerOf(transition, job))
  transition.scheduleRepeat(job.job)
}

/** The grace period for further bids, or for answers to gossip, has ended. */
export function onWindow(transition: Transition, job: Job): void {
  const enough = feasibleBids(transition, job).length >= job.spec.needs.nodes
  if (enough || transition.live(job.job).oneIn > 1 || allAnswered(transition, job)) closeBids(transition, job.job, true)
}

/**
 * Closes bidding and ranks the bids. With too few, a sampled offer is repeated to all providers. Failing that,
 * `no-gang.ts` decides.
 * @param isEarly whether the bidding window still has time left
 */
export function closeBids(transition: Transition, id: JobId, isEarly = false): void {
  const job = transition.job(id)
  const bids = feasibleBids(transition, job)
  if (isSplit(job) && defersSplit(transition, job, bids, isEarly)) return
  const choice = chooseGang(transition, job, bids)
  if (transition.live(id).oneIn > 1 && mayImprove(job, choice)) {
    publish(transition, job, 0)
    transition.emit(job, 'job:offered-to-all', { bids: bids.length })
    return transition.startPhaseTimer(id)
  }
  if (
    isEarly &&
    (awaitsConnectableBid(transition, job, choice) ||
      awaitsLessLoadedBid(transition, job, choice) ||
      awaitsVolumeHolder(transition, job, choice))
  )
    return transition.timer(BID_GRACE_MS, id, 'window')
  if (awaitsBenchmark(transition, job, choice.ranked !== undefined && choice.nodes >= job.spec.needs.nodes)) return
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

function onNoGang(transition: Transition, job: Job, bids: ReceivedBid[], funnel: Funnel): void {
  const { job: id } = job
  const live = transition.live(id)
  // A provider that has just failed this job is busy while it cleans up, and is not worth waiting for.
  const { busy, hasTime } = awaitedProviders(
    transition,
    job,
    funnel,
    (peer) => !isRuledOut(job, peer) && transition.allows(job, peer) && !isUnfitPool(transition, job, peer)
  )
  const steps = noGangSteps({
    bids: bids.length,
    busy: busy.length,
    silent: silentPeers(transition, job).length,
    fewestNodes: fewestNodes(job),
    attempt: job.attempt,
    wasCalled: live.calledBy !== undefined,
    arePoolsUnresponsive: arePoolsUnresponsive(transition, job),
    isSoonFree: busy.some((answer) => isCleaningUp(transition, job, answer)),
    isSplit: isSplit(job),
    isWholeBusy: live.isWholeBusy === true,
    splitsBeforeQueueing: splitsBeforeQueueing(transition, job),
    maySplit: maySplit(transition, job),
    mayWait: hasTime || mayWait(transition, job),
    hasOpenFallback:
      busy.length > 0 &&
      busy.every(([, { closure }]) => closure !== undefined) &&
      (funnel.refused[RefusalCode.versions] ?? funnel.refused[RefusalCode.feature]) !== undefined,
    mayRelax: !hasBidAboveCeiling(transition, job) && !awaitsOtherRay(transition, job, funnel)
  })
  const isPatient = hasTime || isInRestartSearch(transition, job)
  const retry = (waitMs: number, kept = funnel): void =>
    retryAttempt(transition, id, { failure: undefined, counted: false, waitMs, funnel: kept })
  // An action returns false to pass on to the next step.
  const actions: Record<NoGangStep, () => unknown> = {
    waitForPools: () => waitForPools(transition, job, { bids, funnel, isPatient }),
    askEveryone: () => retry(1 + transition.at.rng.below(250), job.funnel),
    retryPools: () => retry(SILENT_RETRY_MS),
    relaxWhileClosed: () => actions.relax(),
    splitWhileBusy: () => offerSplit(transition, job, funnel, true),
    queueUnsplit: () => queueUnsplit(transition, job),
    queue: () => {
      claimUnits(transition, job, bids, busy)
      waitForBusy(transition, job, { busy, counted: !isPatient, funnel })
      const queues = busy.filter(([, { line = 0 }]) => line > 0)
      const soonestFirst = queues.toSorted(([, a], [, b]) => a.retryAfterMs - b.retryAfterMs).map(([peer]) => peer)
      seekIntroductions(transition, transition.job(id), soonestFirst)
    },
    clearWaiting: () => {
      if (live.waits !== undefined) transition.updateLive(id, { waits: undefined })
      return false
    },
    retryAfterCleanup: () => retry(CLEANUP_RETRY_MS),
    retrySilent: () => retry(SILENT_RETRY_MS),
    relax: () =>
      relax(transition, id, (job.lastFailure ?? noProvider(transition, job, funnel)).detail, funnel) && retry(1),
    split: () => offerSplit(transition, job, funnel),
    retryOrEnd: () => {
      const usable = bids.filter(({ peer }) => !isRuledOut(job, peer))
      retryOrEnd(transition, job, busy.length === 0 || isSplit(job) ? withShortfall(job, usable, funnel) : funnel)
    }
  }
  for (const step of steps) if (actions[step]() !== false) return
}

function hasBidAboveCeiling(transition: Transition, job: Job): boolean {
  return Object.values(transition.live(job.job).bids).some(({ bid }) => ceilingMismatch(job, bid) !== undefined)
}

/**
 * Whether to keep the job's requirement for its own Ray version and wait for a silent provider. Dropping it gains
 * nothing, because no older provider has refused the job for lacking that feature.
 */
function awaitsOtherRay(transition: Transition, job: Job, { refused }: Funnel): boolean {
  const shouldWait = waitLeftMs(transition, job) > 0 && silentPeers(transition, job).length > 0
  return shouldWait && needsOtherRay(job.spec.needs) && refused[RefusalCode.feature] === undefined
}

/**
 * Whether to try a split before queueing for busy providers. A split offer can cost a queued job its position, so it is
 * retried only if surviving members of an earlier split still have the job's layers, and now and then in a long wait.
 */
function splitsBeforeQueueing(transition: Transition, job: Job): boolean {
  if (transition.live(job.job).hasTriedSplit === true || !maySplit(transition, job)) return false
  const isDue = job.spec.waitsWhileBusy === true && job.attempt % SPLIT_EVERY_ATTEMPTS === 0
  return isDue || !hasFitting(job) || earlierStages(job).length > 0
}

/** Offers the job as a split to the user's own machines and friends, because no single free provider fits it. */
function offerSplit(
  transition: Transition,
  { job: id, funnel: { shortfall } }: Job,
  funnel: Funnel,
  isWholeBusy = false
): void {
  retryAttempt(transition, id, {
    failure: undefined,
    counted: false,
    waitMs: 1,
    funnel: { ...funnel, ...(shortfall && { shortfall }) }
  })
  if (transition.job(id).state !== JobState.waiting) return
  openOffer(transition, id, true)
  transition.updateLive(id, { isWholeBusy })
}

/** No split is possible either, so the job is offered unsplit again, to queue at the busy providers that fit it. */
function queueUnsplit(transition: Transition, { job: id, funnel }: Job): void {
  retryAttempt(transition, id, { failure: undefined, counted: false, waitMs: 1, funnel })
  if (transition.job(id).state !== JobState.waiting) return
  openOffer(transition, id)
  transition.updateLive(id, { hasTriedSplit: true })
}

/** Waits or begins another attempt if these bids may not give the best split. Returns whether it did. */
function defersSplit(transition: Transition, job: Job, bids: ReceivedBid[], isEarly: boolean): boolean {
  if (isEarly && !allAnswered(transition, job)) return true
  const isSplitUnneeded = bids.some((row) => !isRuledOut(job, row.peer) && fitsAlone(job, row))
  // Counted, so that a provider that bids only for splits cannot delay the job forever.
  const counted = isSplitUnneeded && job.failures === 0
  if (!counted && !awaitsSurvivor(transition, job)) return false
  retryAttempt(transition, job.job, { failure: undefined, counted, waitMs: CLEANUP_RETRY_MS, funnel: job.funnel })
  return true
}

function noProvider(transition: Transition, job: Job, funnel: Funnel): Outcome {
  const unsplit = asUnsplit(job)
  const reason = funnel.shortfall?.why ?? `${fewestNodes(unsplit)} needed: ${describeFunnel(funnel)}`
  const untrusted = Object.values(transition.live(job.job).bids).find(
    ({ peer, bid }) => paymentMismatch(transition, job, peer, bid)?.field === 'trust'
  )
  const obstacle =
    untrusted === undefined
      ? obstacleIn(refusalExample(funnel, RefusalCode.price), limitUnitOf(job.spec.needs))
      : unpaidReason('trust', untrusted.peer).detail
  const outage =
    hasChainOutage(transition, job) && 'a provider cannot check deposits now, because its RPC endpoint fails'
  const restriction = restrictionText(transition, unsplit)
  const detail = [reason, obstacle, outage, restriction].filter(Boolean).join('; ')
  const reasonCode = funnel.shortfall === undefined ? ReasonCode.tooFewBids : undefined
  return { ...outcomeOf(EndCause.noProvider, { detail, reasonCode }), ...(restriction !== '' && { restriction }) }
}

/** Whether a matching provider refused only because it cannot read its payment chain. It bids again once it can. */
function hasChainOutage(transition: Transition, { job }: Job): boolean {
  return Object.values(transition.live(job).refused).some(
    ({ code, field }) => code === RefusalCode.noRuntime && field === UNREADABLE_CHAIN_FIELD
  )
}

/** The search has failed. Repeats it if providers may still become available, and ends the job otherwise. */
function retryOrEnd(transition: Transition, job: Job, funnel: Funnel): void {
  const { job: id } = job
  const noProviderOutcome = noProvider(transition, job, funnel)
  const leftMs = waitLeftMs(transition, job)
  const mayGetLargerGpu = isSplit(job) && feasibleBids(transition, job).some(({ bid }) => bid.largerGpuBusy === true)
  // Matching providers can be unavailable for a while: one may be restarting, or testing its GPUs.
  const mayReturn = silentPeers(transition, job).length > 0 || hasFitting(job) || hasChainOutage(transition, job)
  // An attested machine that reboots disappears rather than timing out, and returns under a new peer ID.
  const mayAttest = needsAttested(transition.state.contacts, rulesOf(transition.state, job))
  const shouldWait = leftMs > 0 && (mayReturn || mayAttest || mayGetLargerGpu || hasBidAboveCeiling(transition, job))
  if (shouldWait || isInRestartSearch(transition, job)) {
    const waitMs = backoffMs(job.attempt - lastStarted(job), transition.at.rng, MAX_BUSY_MS)
    return retryAttempt(transition, id, {
      failure: noProviderOutcome,
      counted: false,
      waitMs: shouldWait ? Math.min(waitMs, leftMs) : waitMs,
      funnel
    })
  }
  if (restartsOf(job) > 0) return retryAttempt(transition, id, { failure: noProviderOutcome, counted: true, funnel })
  endJob(transition, id, job.lastFailure ?? noProviderOutcome, { funnel })
}

/** Why some providers were not asked, or empty. */
function restrictionText({ state }: Transition, job: Job): string {
  const { contacts } = state
  const rules = describeAudience(contacts, rulesOf(state, job))
  if (rules !== '') return `the job is restricted by ${rules}`
  return contacts.banned.length === 0 ? '' : 'providers that you have banned or revoked were not asked'
}

/** Whether a restarting job is still within the period in which finding no provider does not count as a failure. */
function isInRestartSearch(transition: Transition, job: Job): boolean {
  const { lostAt } = job
  return restartsOf(job) > 0 && lostAt !== undefined && transition.at.wallMs - lostAt < RESTART_SEARCH_MS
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

/** Whether to wait briefly for a provider that had a volume which the best bidders so far lack. */
function awaitsVolumeHolder(transition: Transition, { job, spec }: Job, { ranked = [], nodes }: PlanChoice): boolean {
  const live = transition.live(job)
  const awaited = spec.volumeHolders?.filter((peer) => live.asked.includes(peer)).filter(isAwaited(live)) ?? []
  if (awaited.length === 0 || transition.at.monoMs - live.publishedMonoMs >= GOSSIP_GRACE_MS) return false
  return ranked.slice(0, nodes).some((row) => namedVolumes(spec).some(({ name }) => heldBytes(row, name) === undefined))
}

/** This attempt's bids that meet the job's requirements, can be paid, and come from allowed providers. */
export function feasibleBids(transition: Transition, job: Job): ReceivedBid[] {
  return Object.values(transition.live(job.job).bids).filter(
    (row) =>
      bidFault(job.spec.needs, row.bid) === undefined &&
      transition.allows(job, row.peer) &&
      paymentMismatch(transition, job, row.peer, row.bid) === undefined
  )
}

/** The fields of a `job:refused` event. */
export function refusalFields(message: Signed<Refusal>): Record<string, unknown> {
  const { of, code, field, asked, have, retryAfterMs, final } = message.body
  return { peer: message.from, of, code, field, asked, have, retryAfterMs, final }
}

function closeWhenDone(transition: Transition, job: Job): void {
  const live = transition.live(job.job)
  const nodes = job.spec.needs.nodes
  // Bids from before the offer was sent to all providers do not count, because they did not suffice for a gang.
  const feasible = feasibleBids(transition, job).length - live.bidsBefore
  const awaitsGossip = feasible < nodes && transition.at.monoMs - live.publishedMonoMs < GOSSIP_GRACE_MS
  if (feasible >= Math.max(ENOUGH_BIDS, nodes) || (!awaitsGossip && allAnswered(transition, job)))
    closeBids(transition, job.job, true)
}

/**
 * Whether all directly asked peers have answered. False if the DHT lists nobody, so that gossip gets the full window.
 */
function allAnswered(transition: Transition, job: Job): boolean {
  const live = transition.live(job.job)
  const { lookupDone, asked, seen } = live
  return lookupDone && (asked.length > 0 || seen > 0) && !asked.some(isAwaited(live))
}

/** Peers that were asked and have not answered, whether unreachable or slow. */
function silentPeers(transition: Transition, job: Job): PeerId[] {
  const live = transition.live(job.job)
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

function offeredJob(transition: Transition, id: JobId, attempt: number): Job | undefined {
  const job = transition.state.jobs[id]
  return job?.state === JobState.offered && job.attempt === attempt ? job : undefined
}
