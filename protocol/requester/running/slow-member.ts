/**
 * Reports a straggler to the user, and replaces it if the user allows that (README, section 9.1). Replacement happens
 * right after a checkpoint, and only if a faster provider bids.
 */
import { MAX_DIRECT_OFFERS } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import { findSlowMember, type SlowMember } from '../../market/slow-member.ts'
import { speedOf } from '../../market/speeds.ts'
import { exp } from '../../math.ts'
import { type Bid, EndCause, type PeerId, type Signed } from '../../messages/messages.ts'
import { hasFailed } from '../apart.ts'
import { judgeLoss, restartLimit } from '../headway.ts'
import { type Gang, gangOf, type Job, memberOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import { isReplaced } from '../losses.ts'
import { offerOf } from '../job-offer.ts'
import { outcomeOf } from '../../messages/make.ts'
import { gangPace, noteMeasuredPace } from '../pace.ts'
import { isRuledOut, viewFor } from '../placing/plan.ts'
import { replaceNow } from './replace.ts'
import type { Transition } from '../transition.ts'
import { canReplaceInPlace } from './amendment.ts'
import { requestBenchmarks } from '../payment/benchmarks.ts'
import { payingNeeds, paymentMismatch } from '../payment/allowance.ts'
import { survivesLosses } from '../../messages/roster.ts'

/** The limit on replacements per job. If that many do not help, the program itself is the cause. */
const MAX_REPLACED = 3
/** Rate-limits requests for bids, because a program may checkpoint every few seconds. */
const ASK_OTHERS_EVERY_MS = 5 * 60_000
/** Bids arriving later than this after a checkpoint are ignored, because a restart would lose too much work. */
const BID_DEADLINE_MS = 15_000

export function onStepsMeasured(transition: Transition, report: Extract<Report, { type: 'stepsMeasured' }>): void {
  const job = transition.state.jobs[report.job]
  if (job?.state !== JobState.running || job.attempt !== report.attempt) return
  noteMeasuredPace(transition, job, report.peer, report)
  reportSlowMember(transition, job)
}

/** Reports a straggler to the user, once per attempt. */
export function reportSlowMember(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running || transition.live(job.job).slow !== undefined) return
  const slow = slowMemberOf(transition, job, gang)
  if (slow === undefined) return
  transition.updateLive(job.job, { slow: slow.peer })
  const restarts = job.spec.needs.minNodes >= 1 && restartLimit(transition, job) > 0
  const replaces = mayReplace(transition, job, slow.peer)
  const restartField = survivesLosses(job.spec.needs) && !canReplaceInPlace(job, slow.peer) && { onlyByRestart: true }
  transition.emit(job, 'job:held-up', {
    ...slow,
    name: memberOf(gang, slow.peer)?.name ?? '',
    replaces,
    restarts,
    ...restartField
  })
}

/** Looks for a faster provider. Called right after a checkpoint, when a restart loses the least work. */
export function seekFasterProvider(transition: Transition, job: Job, gang: Gang): void {
  const { askedQuickerMonoMs: askedMonoMs } = transition.live(job.job)
  const { monoMs } = transition.at
  if (askedMonoMs !== undefined && monoMs - askedMonoMs < ASK_OTHERS_EVERY_MS) return
  const slow = slowMemberOf(transition, job, gang)
  if (slow === undefined || !mayReplace(transition, job, slow.peer) || canReplaceInPlace(job, slow.peer)) return
  transition.updateLive(job.job, { askedQuickerMonoMs: monoMs })
  const audience = transition.audience(job)
  if (audience !== undefined) return askOthers(transition, job, gang, audience)
  const needs = payingNeeds(transition, job)
  const limit = Math.max(MAX_DIRECT_OFFERS, 4 * needs.nodes)
  transition.effects.push({ type: 'lookup', job: job.job, attempt: job.attempt, needs, limit })
}

/** Asks the lookup's candidates to bid for the next attempt, which starts only if a bid is good enough. */
export function onFasterCandidates(
  transition: Transition,
  { job: id, attempt, peers }: Extract<Report, { type: 'candidates' }>
): void {
  const job = transition.state.jobs[id]
  const gang = gangOf(job)
  if (job?.state !== JobState.running || gang === undefined || job.attempt !== attempt) return
  // Ignore a late result of the job's initial lookup.
  if (!hasJustAsked(transition, job)) return
  askOthers(
    transition,
    job,
    gang,
    peers.map(({ peer }) => peer)
  )
}

function askOthers(transition: Transition, job: Job, gang: Gang, peers: readonly PeerId[]): void {
  for (const peer of peers)
    if (mayJoin(transition, job, gang, peer))
      transition.send(peer, offerOf(transition, { ...job, attempt: job.attempt + 1 }))
}

/** Replaces the straggler with the bidder if the program would then finish sooner. */
export function onQuickerBid(transition: Transition, { from: peer, body: bid }: Signed<Bid>): void {
  const job = transition.state.jobs[bid.job]
  const gang = gangOf(job)
  if (job?.state !== JobState.running || gang === undefined || bid.attempt !== job.attempt + 1) return
  if (
    !hasJustAsked(transition, job) ||
    !mayJoin(transition, job, gang, peer) ||
    bidFault(job.spec.needs, bid) !== undefined
  )
    return
  requestBenchmarks(transition, job, [{ peer, bid }])
  if (paymentMismatch(transition, job, peer, bid) !== undefined) return
  const received: ReceivedBid = { peer, bid, atMonoMs: transition.at.monoMs }
  const newcomerMs = expectedComputeMs(transition, job, received)
  const slow = slowMemberOf(transition, job, gang, newcomerMs)
  if (slow === undefined || !mayReplace(transition, job, slow.peer)) return
  // Store the bid, so that the next attempt asks this provider directly. Otherwise the straggler would be chosen again.
  transition.note(job.job, 'bids', peer, received)
  replaceNow(
    transition,
    job,
    gang,
    slow.peer,
    `it held up the others; without it the job is done about ${roughTime(slow.gainMs)} sooner`
  )
}

/**
 * The member that `newcomer` should replace. Without `newcomer`, assumes a provider that is as fast as the other
 * members.
 */
export function stragglerToReplace(
  transition: Transition,
  job: Job,
  gang: Gang,
  newcomer?: ReceivedBid
): PeerId | undefined {
  const slow = slowMemberOf(transition, job, gang, newcomer && expectedComputeMs(transition, job, newcomer))
  return slow !== undefined && mayReplace(transition, job, slow.peer) ? slow.peer : undefined
}

function hasJustAsked(transition: Transition, { job }: Job): boolean {
  const { askedQuickerMonoMs: askedMonoMs = -Infinity } = transition.live(job)
  return transition.at.monoMs - askedMonoMs <= BID_DEADLINE_MS
}

/**
 * Finds the straggler. There is none once the program has ended: while its sandbox is kept for debugging
 * (`inspection`), or while its last files are saved.
 */
function slowMemberOf(transition: Transition, job: Job, gang: Gang, newcomerMs?: number): SlowMember | undefined {
  if (job.state !== JobState.running || transition.live(job.job).inspection !== undefined) return undefined
  // If a model is split by layers across the members, they have unequal work.
  if (gang.layers !== undefined) return undefined
  const pace = gangPace(transition, job, gang)
  return pace && findSlowMember(pace, newcomerMs)
}

/** A provider is replaced at most once. If it was chosen again, there was no alternative. */
function mayReplace(transition: Transition, job: Job, peer: PeerId): boolean {
  const { spec, gangs } = job
  if (spec.replaceSlow !== true || spec.needs.totalGpus !== undefined) return false
  if (!canReplaceInPlace(job, peer) && !judgeLoss(transition, job, outcomeOf(EndCause.providerLost, '')).again)
    return false
  const replaced = Object.values(gangs).flatMap((gang) =>
    Object.keys(gang.lost ?? {}).filter((lost) => isReplaced(gang, lost))
  )
  return replaced.length < MAX_REPLACED && !replaced.includes(peer)
}

function mayJoin(transition: Transition, job: Job, gang: Gang, peer: PeerId): boolean {
  return (
    memberOf(gang, peer) === undefined &&
    !isRuledOut(job, peer) &&
    !hasFailed(job, peer) &&
    transition.allows(job, peer)
  )
}

/** Estimates a bidder's compute time per step by scaling the members' times by their relative speeds. */
function expectedComputeMs(transition: Transition, job: Job, newcomer: ReceivedBid): number {
  const { speeds } = viewFor(transition, job, [newcomer])
  const { family = '' } = job.spec.needs
  const logSpeedOf = (provider: PeerId, gpu: string): number => speedOf(speeds, { family, gpu, provider }).log
  const newcomerLogSpeed = logSpeedOf(newcomer.peer, newcomer.bid.units[0]?.model ?? '')
  const expected = Object.entries(gangPace(transition, job, gangOf(job) as Gang)?.computeMs ?? {}).map(
    ([peer, computeMs]) => {
      const model = job.plan.find((row) => row.peer === peer)?.model ?? ''
      return computeMs * exp(logSpeedOf(peer, model) - newcomerLogSpeed)
    }
  )
  // The lower median, because with two members the other value is the straggler's.
  return expected.toSorted((a, b) => a - b)[(expected.length - 1) >> 1] ?? Infinity
}

function roughTime(ms: number): string {
  const minutes = Math.max(1, Math.round(ms / 60_000))
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`
}
