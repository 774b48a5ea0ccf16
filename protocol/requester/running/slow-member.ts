/**
 * A member that holds up the others is named, and another provider takes its place where the user allows that (README,
 * section 9.1). That happens right after the program has stored something, and only if a quicker provider bids for it.
 */
import { MAX_ASKED } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import { bidFault, type ReceivedBid } from '../../market/bid.ts'
import { findSlowMember, type SlowMember } from '../../market/slow-member.ts'
import { speedOf } from '../../market/speeds.ts'
import { exp } from '../../math.ts'
import { type Bid, EndCause, type PeerId, type Signed } from '../../messages/messages.ts'
import { hasFailed } from '../apart.ts'
import { judgeLoss, mostRestarts } from '../headway.ts'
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

/** So many members of a job are replaced in this way. If that does not help, its program is what makes it slow. */
const MOST_REPLACED = 3
/** Programs may store something every few seconds. Others are asked for bids at most this often. */
const ASK_OTHERS_EVERY_MS = 5 * 60_000
/** A bid that comes later than this after a checkpoint is not worth the work that was done since. */
const ANSWER_MS = 15_000

export function onStepsMeasured(turn: Turn, report: Extract<Report, { type: 'stepsMeasured' }>): void {
  const job = turn.state.jobs[report.job]
  if (job?.state !== JobState.running || job.attempt !== report.attempt) return
  noteMeasuredPace(turn, job, report.peer, report)
  nameSlowMember(turn, job)
}

/** Tells the user once in an attempt that a member holds up the others. */
export function nameSlowMember(turn: Turn, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.running || turn.live(job.job).slow !== undefined) return
  const slow = slowMemberOf(turn, job, gang)
  if (slow === undefined) return
  turn.updateLive(job.job, { slow: slow.peer })
  const restarts = job.spec.needs.minNodes >= 1 && mostRestarts(turn, job) > 0
  const replaces = mayReplace(turn, job, slow.peer)
  const only = gang.commit !== undefined && !canReplaceInPlace(job, slow.peer) && { onlyByRestart: true }
  turn.emit(job, 'job:held-up', { ...slow, name: memberOf(gang, slow.peer)?.name ?? '', replaces, restarts, ...only })
}

/** To be called when the program has just stored something: it loses least if it starts again now. */
export function askForQuicker(turn: Turn, job: Job, gang: Gang): void {
  const { askedQuickerMonoMs: askedMonoMs } = turn.live(job.job)
  const { monoMs } = turn.at
  if (askedMonoMs !== undefined && monoMs - askedMonoMs < ASK_OTHERS_EVERY_MS) return
  const slow = slowMemberOf(turn, job, gang)
  if (slow === undefined || !mayReplace(turn, job, slow.peer) || canReplaceInPlace(job, slow.peer)) return
  turn.updateLive(job.job, { askedQuickerMonoMs: monoMs })
  const audience = turn.audience(job)
  if (audience !== undefined) return askOthers(turn, job, gang, audience)
  const { needs } = job.spec
  const limit = Math.max(MAX_ASKED, 4 * needs.nodes)
  turn.effects.push({ type: 'lookup', job: job.job, attempt: job.attempt, needs, limit })
}

/** Asks providers for a bid while the program runs. They are asked for the next attempt, which only a good bid brings. */
export function onOthers(turn: Turn, { job: id, attempt, peers }: Extract<Report, { type: 'candidates' }>): void {
  const job = turn.state.jobs[id]
  const gang = gangOf(job)
  if (job?.state !== JobState.running || gang === undefined || job.attempt !== attempt) return
  // The lookup of a job that began quickly may end only now.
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

/** Another provider is free. If the program will be done sooner with it, it takes the place of the slow member. */
export function onQuickerBid(turn: Turn, { from: peer, body: bid }: Signed<Bid>): void {
  const job = turn.state.jobs[bid.job]
  const gang = gangOf(job)
  if (job?.state !== JobState.running || gang === undefined || bid.attempt !== job.attempt + 1) return
  if (!hasJustAsked(turn, job) || !mayJoin(turn, job, gang, peer) || bidFault(job.spec.needs, bid) !== undefined) return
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

/** Nobody is slow in a gang whose program has ended: its sandbox may be kept because it failed, or it stores its last files. */
function slowMemberOf(turn: Turn, job: Job, gang: Gang, newcomerMs?: number): SlowMember | undefined {
  if (job.state !== JobState.running || turn.live(job.job).inspection !== undefined) return undefined
  const pace = gangPace(turn, job, gang)
  return pace && findSlowMember(pace, newcomerMs)
}

/** A provider is replaced once at most. If it is back, nobody else was there. */
function mayReplace(turn: Turn, job: Job, peer: PeerId): boolean {
  const { spec, gangs } = job
  if (spec.replaceSlow !== true) return false
  if (!canReplaceInPlace(job, peer) && !judgeLoss(turn, job, outcomeOf(EndCause.providerLost, '')).again) return false
  const replaced = Object.values(gangs).flatMap((gang) =>
    Object.keys(gang.lost ?? {}).filter((lost) => isReplaced(gang, lost))
  )
  return replaced.length < MOST_REPLACED && !replaced.includes(peer)
}

function mayJoin(turn: Turn, job: Job, gang: Gang, peer: PeerId): boolean {
  return memberOf(gang, peer) === undefined && !isRuledOut(job, peer) && !hasFailed(job, peer) && turn.allows(job, peer)
}

/** How long a bidder will probably compute for a step: as long as the members do, by what is known of all their speeds. */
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
  // Of two members, the quicker one: the other is the slow one.
  return expected.toSorted((a, b) => a - b)[(expected.length - 1) >> 1] ?? Infinity
}

function roughTime(ms: number): string {
  const minutes = Math.max(1, Math.round(ms / 60_000))
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`
}
