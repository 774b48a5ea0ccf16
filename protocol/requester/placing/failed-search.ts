/**
 * Takes the steps of `no-gang.ts` after a search whose bids form no gang. A split is a job whose model is divided by
 * layers across several providers.
 */
import { ALTERNATIVE_AFTER_MS, RESTART_SEARCH_MS, MAX_BUSY_MS } from '../../limits.ts'
import { backoffMs } from '../../market/backoff.ts'
import type { ReceivedBid } from '../../market/bid.ts'
import { describeFunnel, type Funnel, refusalExample } from '../../market/funnel.ts'
import { overLimitText } from '../../market/refusal-words.ts'
import { type Outcome, ReasonCode, EndCause, RefusalCode } from '../../messages/messages.ts'
import { endJob, retryAttempt } from '../attempt.ts'
import { chosenRules, describeAudience, hasOnlyDefault, needsAttested } from '../audience.ts'
import { type Job, queuedAt } from '../job.ts'
import { seekIntroductions } from '../introductions.ts'
import { JobState } from '../job-states.ts'
import { fewestNodes, lastStarted, restartsOf } from '../losses.ts'
import { outcomeOf } from '../../messages/make.ts'
import { hasFitting, isRuledOut } from './plan.ts'
import { arePoolsUnresponsive, isUnfitPool, waitForPools } from './pools.ts'
import { relax, takeAlternative } from '../relax.ts'
import { rulesOf } from '../state.ts'
import { UNREADABLE_CHAIN_FIELD } from '../../payment/policy.ts'
import type { Transition } from '../transition.ts'
import { awaitedProviders, busyRefusals, isCleaningUp, mayWait, waitForBusy, waitLeftMs } from '../waiting.ts'
import { asUnsplit, earlierStages, isSplit } from '../split.ts'
import { awaitsSurvivor, fitsAlone, maySplit, withShortfall } from './split.ts'
import { ceilingMismatch, paymentMismatch } from '../payment/allowance.ts'
import { limitUnitOf, obstacleIn, unpaidReason } from '../payment/obstacles.ts'
import { noGangSteps, type NoGangStep } from './no-gang.ts'
import { claimUnits } from './claims.ts'
import { openOffer } from './offer.ts'
import { feasibleBids, allAnswered, silentPeers } from './answers.ts'
import { hasEnoughQueues, noteQueued } from './parking.ts'
import { answersOf, describeShortage, exceedsNetwork } from './total.ts'

/** The delay before retrying unreachable providers. One behind NAT needs time after startup to find a relay. */
const SILENT_RETRY_MS = 2_000
/** The delay before retrying a provider that is cleaning up after an earlier job. */
const CLEANUP_RETRY_MS = 500
/** About every five minutes. */
const SPLIT_EVERY_ATTEMPTS = 7
const STRANGERS_NOT_ASKED =
  "strangers' machines were not asked; make a friend with `swarm invite NAME`, or allow strangers, who can read the job and its paths, with --only anyone"

export function onNoGang(transition: Transition, job: Job, bids: ReceivedBid[], funnel: Funnel): void {
  const { job: id } = job
  const live = transition.live(id)
  // A provider that has just failed this job is busy while it cleans up, and is not worth waiting for.
  const { busy: fitting, hasTime } = awaitedProviders(
    transition,
    job,
    funnel,
    (peer) => !isRuledOut(job, peer) && transition.allows(job, peer) && !isUnfitPool(transition, job, peer)
  )
  const busy = exceedsNetwork(transition, job, answersOf(bids, fitting)) ? [] : fitting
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
    mayTakeAlternative: job.spec.alternatives !== undefined && !expectsProvider(transition, job, bids),
    hasOpenFallback:
      busy.length > 0 &&
      busy.every(([, { closure }]) => closure !== undefined) &&
      (funnel.refused[RefusalCode.versions] ?? funnel.refused[RefusalCode.feature]) !== undefined,
    mayRelax: !hasBidAboveCeiling(transition, job)
  })
  const open = busy.filter(([, { closure }]) => closure === undefined)
  const mayPark = hasTime && funnel.pools === undefined && hasEnoughQueues(transition, job, open.length, bids.length)
  const isPatient = hasTime || isInRestartSearch(transition, job)
  const retry = (waitMs: number, kept = funnel): void =>
    retryAttempt(transition, id, { failure: undefined, counted: false, waitMs, funnel: kept })
  // Pools, fallbacks and failure are for a job that has found nobody in the whole network.
  if (live.isRefresh && !mayPark) {
    transition.updateLive(id, { parked: undefined })
    return retry(1, job.funnel)
  }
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
      noteQueued(transition, job, mayPark ? open : [])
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
    takeAlternative: () =>
      takeAlternative(transition, id, noProvider(transition, job, funnel).detail, funnel) && retry(1),
    retryOrEnd: () => {
      const usable = bids.filter(({ peer }) => !isRuledOut(job, peer))
      retryOrEnd(transition, job, busy.length === 0 || isSplit(job) ? withShortfall(job, usable, funnel) : funnel)
    }
  }
  for (const step of steps) if (actions[step]() !== false) return
}

/**
 * Whether a waiting job may still get providers for its present requirements. One that has never answered may be
 * switched off for days, so it gets only the time for a restart.
 */
function expectsProvider(transition: Transition, job: Job, bids: ReceivedBid[]): boolean {
  if (waitLeftMs(transition, job) <= 0) return false
  const fitting = new Set([...(job.fitting ?? []), ...bids.map(({ peer }) => peer)])
  // A job gets `fitting` only once the providers have had enough GPUs for its total.
  const maySuffice = job.spec.needs.totalGpus === undefined || job.fitting !== undefined
  if (maySuffice && [...fitting].filter((peer) => !isRuledOut(job, peer)).length >= fewestNodes(job)) return true
  if (hasBidAboveCeiling(transition, job) || hasChainOutage(transition, job)) return true
  if (silentPeers(transition, job).length === 0) return false
  // With the user's own minimum, a refused GPU is no evidence against the packages.
  const hasOwnMinimum = !['', '0'].includes(job.spec.needs.gpus?.minCompute ?? '')
  return hasOwnMinimum || transition.at.wallMs - queuedAt(job) < ALTERNATIVE_AFTER_MS
}

function hasBidAboveCeiling(transition: Transition, job: Job): boolean {
  return Object.values(transition.live(job.job).bids).some(({ bid }) => ceilingMismatch(job, bid) !== undefined)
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
export function defersSplit(transition: Transition, job: Job, bids: ReceivedBid[], isEarly: boolean): boolean {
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
  const { reason, reasonCode } = explainFailure(transition, unsplit, funnel)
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
  const detail = [reason, limitText(transition, job), obstacle, outage, restriction].filter(Boolean).join('; ')
  return { ...outcomeOf(EndCause.noProvider, { detail, reasonCode }), ...(restriction !== '' && { restriction }) }
}

function explainFailure(transition: Transition, job: Job, funnel: Funnel): { reason: string; reasonCode?: ReasonCode } {
  if (funnel.shortfall !== undefined) return { reason: funnel.shortfall.why }
  const { totalGpus } = job.spec.needs
  if (totalGpus === undefined)
    return { reason: `${fewestNodes(job)} needed: ${describeFunnel(funnel)}`, reasonCode: ReasonCode.tooFewBids }
  const answers = answersOf(feasibleBids(transition, job), busyRefusals(transition, job.job))
  const shortage = describeShortage(totalGpus, answers)
  return answers.length > 0 && exceedsNetwork(transition, job, answers)
    ? { reason: shortage, reasonCode: ReasonCode.tooFewGpus }
    : { reason: `${shortage}: ${describeFunnel(funnel)}`, reasonCode: ReasonCode.tooFewBids }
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
  const mayFind = mayReturn || mayAttest || mayGetLargerGpu || hasBidAboveCeiling(transition, job)
  const shouldWait = leftMs > 0 && mayFind && !exceedsLimit(transition, job) && !isRefusedByAll(transition, job)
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

/** Which of the network's limits the job exceeds, if a provider has said so. */
function limitText(transition: Transition, { job }: Job): string | undefined {
  return Object.values(transition.live(job).refused)
    .map((refusal) => overLimitText(refusal.code, refusal))
    .find(Boolean)
}

/** The network's limits hold at every provider, except the user's own and those that the job is known to fit. */
function exceedsLimit(transition: Transition, job: Job): boolean {
  const exempt = [...transition.state.contacts.mine, ...(job.fitting ?? [])]
  return limitText(transition, job) !== undefined && !silentPeers(transition, job).some((peer) => exempt.includes(peer))
}

/** Whether the user has chosen the job's providers, and the owners of all that fit have refused it. */
function isRefusedByAll(transition: Transition, job: Job): boolean {
  const { fitting = [] } = job
  const { refused } = transition.live(job.job)
  const isChosen = chosenRules(rulesOf(transition.state, job)).length > 0
  if (!isChosen || fitting.length === 0 || silentPeers(transition, job).length > 0) return false
  return fitting.every((peer) => refused[peer]?.code === RefusalCode.notAllowed)
}

/** Why some providers were not asked, or empty. */
function restrictionText({ state }: Transition, job: Job): string {
  const { contacts } = state
  const rules = rulesOf(state, job)
  if (hasOnlyDefault(contacts, rules)) return STRANGERS_NOT_ASKED
  const description = describeAudience(contacts, rules)
  if (description !== '') return `the job is restricted by ${description}`
  return contacts.banned.length === 0 ? '' : 'providers that you have banned or revoked were not asked'
}

/** Whether a restarting job is still within the period in which finding no provider does not count as a failure. */
function isInRestartSearch(transition: Transition, job: Job): boolean {
  const { lostAt } = job
  return restartsOf(job) > 0 && lostAt !== undefined && transition.at.wallMs - lostAt < RESTART_SEARCH_MS
}
