/**
 * Reports a straggler to the user, and replaces it if the user allows that (README, section 9.1). Replacement happens
 * right after a checkpoint, and only if a faster provider bids.
 */
import { MAX_ASKED } from '../../limits.ts'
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
import type { Turn } from '../turn.ts'
import { canReplaceInPlace } from './amendment.ts'
import { requestBenchmarks } from '../payment/benchmarks.ts'
import { payingNeeds, paymentMismatch } from '../payment/allowance.ts'

/** The limit on replacements per job. If that many do not help, the program itself is the cause. */
const MAX_REPLACED = 3
/** Rate-limits requests for bids, because a program may checkpoint every few seconds. */
const ASK_OTHERS_EVERY_MS = 5 * 60_000
/** Bids arriving later than this after a checkpoint are ignored, because a restart would lose too much work. */
const ANSWER_MS = 15_000

export function onStepsMeasured(turn: Turn, report: Extract<Report, { type: 'stepsMeasured' }>): void {
  const job = turn.state.jobs[report.job]
  if (job?.state !== JobState.running || job.attempt !== report.attempt) return
  noteMeasuredPace(turn, job, report.peer, report)
  nameSlowMember(turn, job)
}

/** Reports a straggler to the user, once per attempt. */
export function nameSlowMember(turn: Turn, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running || turn.live(job.job).slow !== undefined) return
  const slow = slowMemberOf(turn, job, gang)
  if (slow === undefined) return
  turn.updateLive(job.job, { slow: slow.peer })
  const restarts = job.spec.needs.minNodes >= 1 && restartLimit(turn, job) > 0
  const replaces = mayReplace(turn, job, slow.peer)
  const only = gang.commit !== undefined && !canReplaceInPlace(job, slow.peer) && { onlyByRestart: true }
  turn.emit(job, 'job:held-up', { ...slow, name: memberOf(gang, slow.peer)?.name ?? '', replaces, restarts, ...only })
}

/** Looks for a faster provider. Called right after a checkpoint, when a restart loses the least work. */
export function askForQuicker(turn: Turn, job: Job, gang: Gang): void {
  const { askedQuickerMonoMs: askedMonoMs } = turn.live(job.job)
  const { monoMs } = turn.at
  if (askedMonoMs !== undefined && monoMs - askedMonoMs < ASK_OTHERS_EVERY_MS) return
  const slow = slowMemberOf(turn, job, gang)
  if (slow === undefined || !mayReplace(turn, job, slow.peer) || canReplaceInPlace(job, slow.peer)) return
  turn.updateLive(job.job, { askedQuickerMonoMs: monoMs })
  const audience = turn.audience(job)
  if (audience !== undefined) return askOthers(turn, job, gang, audience)
  const needs = payingNeeds(turn, job)
  const limit = Math.max(MAX_ASKED, 4 * needs.nodes)
  turn.effects.push({ type: 'lookup', job: job.job, attempt: job.attempt, needs, limit })
}

/** Asks the lookup's candidates to bid for the next attempt, which starts only if a bid is good enough. */
export function onOthers(turn: Turn, { job: id, attempt, peers }: Extract<Report, { type: 'candidates' }>): void {
  const job = turn.state.jobs[id]
  const gang = gangOf(job)
  if (job?.state !== JobState.running || gang === undefined || job.attempt !== attempt) return
  // Ignore a late result of the job's initial lookup.
  if (!hasJustAsked(turn, job)) return
  askOthers(
    turn,
    job,
    gang,
    peers.map(({ peer }) => peer)
  )
}

function askOthers(turn: Turn, job: Job, gang: Gang, peers: readonly PeerId[]): void {
  for (const peer of peers)
    if (mayJoin(turn, job, gang, peer)) turn.send(peer, offerOf(turn, { ...job, attempt: job.attempt + 1 }))
}

/** Replaces the straggler with the bidder if the program would then finish sooner. */
export function onQuickerBid(turn: Turn, { from: peer, body: bid }: Signed<Bid>): void {
  const job = turn.state.jobs[bid.job]
  const gang = gangOf(job)
  if (job?.state !== JobState.running || gang === undefined || bid.attempt !== job.attempt + 1) return
  if (!hasJustAsked(turn, job) || !mayJoin(turn, job, gang, peer) || bidFault(job.spec.needs, bid) !== undefined) return
  requestBenchmarks(turn, job, [{ peer, bid }])
  if (paymentMismatch(turn, job, peer, bid) !== undefined) return
  const received: ReceivedBid = { peer, bid, atMonoMs: turn.at.monoMs }
  const newcomerMs = expectedComputeMs(turn, job, received)
  const slow = slowMemberOf(turn, job, gang, newcomerMs)
  if (slow === undefined || !mayReplace(turn, job, slow.peer)) return
  // The next attempt asks this provider directly. Without it, the slow one would be taken again.
  turn.note(job.job, 'bids', peer, received)
  replaceNow(
    turn,
    job,
    gang,
    slow.peer,
    `it held up the others; without it the job is done about ${roughTime(slow.gainMs)} sooner`
  )
}

/** The member that this provider, or any that is as fast as the others, should replace. */
export function stragglerToReplace(turn: Turn, job: Job, gang: Gang, newcomer?: ReceivedBid): PeerId | undefined {
  const slow = slowMemberOf(turn, job, gang, newcomer && expectedComputeMs(turn, job, newcomer))
  return slow !== undefined && mayReplace(turn, job, slow.peer) ? slow.peer : undefined
}

function hasJustAsked(turn: Turn, { job }: Job): boolean {
  const { askedQuickerMonoMs: askedMonoMs = -Infinity } = turn.live(job)
  return turn.at.monoMs - askedMonoMs <= ANSWER_MS
}

/** There is no straggler once the program has ended, during an inspection or while it saves its last files. */
function slowMemberOf(turn: Turn, job: Job, gang: Gang, newcomerMs?: number): SlowMember | undefined {
  if (job.state !== JobState.running || turn.live(job.job).inspection !== undefined) return undefined
  // The members of a split have unequal work.
  if (gang.layers !== undefined) return undefined
  const pace = gangPace(turn, job, gang)
  return pace && findSlowMember(pace, newcomerMs)
}

/** A provider is replaced at most once. If it was chosen again, there was no alternative. */
function mayReplace(turn: Turn, job: Job, peer: PeerId): boolean {
  const { spec, gangs } = job
  if (spec.replaceSlow !== true) return false
  if (!canReplaceInPlace(job, peer) && !judgeLoss(turn, job, outcomeOf(EndCause.providerLost, '')).again) return false
  const replaced = Object.values(gangs).flatMap((gang) =>
    Object.keys(gang.lost ?? {}).filter((lost) => isReplaced(gang, lost))
  )
  return replaced.length < MAX_REPLACED && !replaced.includes(peer)
}

function mayJoin(turn: Turn, job: Job, gang: Gang, peer: PeerId): boolean {
  return memberOf(gang, peer) === undefined && !isRuledOut(job, peer) && !hasFailed(job, peer) && turn.allows(job, peer)
}

/** Estimates a bidder's compute time per step by scaling the members' times by their relative speeds. */
function expectedComputeMs(turn: Turn, job: Job, newcomer: ReceivedBid): number {
  const { speeds } = viewFor(turn, job, [newcomer])
  const { family = '' } = job.spec.needs
  const logOf = (provider: PeerId, gpu: string): number => speedOf(speeds, { family, gpu, provider }).log
  const own = logOf(newcomer.peer, newcomer.bid.units[0]?.model ?? '')
  const expected = Object.entries(gangPace(turn, job, gangOf(job) as Gang)?.computeMs ?? {}).map(
    ([peer, computeMs]) => {
      const model = job.plan.find((row) => row.peer === peer)?.model ?? ''
      return computeMs * exp(logOf(peer, model) - own)
    }
  )
  // The lower median, because with two members the other value is the straggler's.
  return expected.toSorted((a, b) => a - b)[(expected.length - 1) >> 1] ?? Infinity
}

function roughTime(ms: number): string {
  const minutes = Math.max(1, Math.round(ms / 60_000))
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`
}
