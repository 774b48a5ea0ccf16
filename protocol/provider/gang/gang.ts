/**
 * The lead's decisions for a gang (a job's members): it collects their Ready messages, starts or ends the attempt, and
 * notifies them.
 */
import { outcomeOf, briefReason } from '../../messages/make.ts'
import { BACKOFF_END_CAP_MS, STRAGGLERS_MS } from '../../limits.ts'
import { EndCause, type MessageOf, type Outcome, type PeerId, type Reason } from '../../messages/messages.ts'
import type { Gang } from '../state.ts'
import { isLive } from '../lease-phases.ts'
import { distinct, timerKey, type Transition } from '../transition.ts'
import { rankField, startRank } from '../lease/ranks.ts'
import { isLost, sendMemberList } from './losses.ts'
import { epochOf } from '../lease/mesh.ts'
import { startRunningTimers, isLeaseOf } from '../lease/start.ts'
import { GangPhase } from '../gang-phases.ts'
import { graceMs } from '../lease/ending.ts'
import { syncField } from '../lease/sync.ts'
import { isReplacement } from '../../messages/roster.ts'

/** Journals a member's Ready. A late one gets the attempt's current state in response. */
export function onReady(transition: Transition, gang: Gang, { from, body }: MessageOf<'ready'>): void {
  const isLeased = isReplacement(gang.commit, from) || isLeaseOf(gang, from, body.lease)
  if (body.epoch !== epochOf(gang.commit, from) || !isLeased)
    return transition.drop(from, body, 'not a member’s lease under this Commit')
  if (gang.phase !== GangPhase.forming) return sendStatusOrMemberList(transition, gang, from)
  if (gang.readys[from] !== undefined) return
  transition.record({ type: 'provider/gangReady', lease: gang.lease, epoch: gang.epoch, peer: from, ready: body.lease })
}

/** How long a failed program's sandbox is kept. 0 with `--no-attach`, because nobody could inspect it. */
export function inspectionMs({ state }: Transition, { commit }: Gang): number {
  return state.live.settings?.attach === false ? 0 : (commit.terms.holdMs ?? 0)
}

/** Sends Finish if there is an outcome, else Started. */
export function sendLatest(transition: Transition, gang: Gang, to: PeerId): void {
  const { job, attempt, outcome, started } = gang
  if (outcome !== undefined) return transition.send(to, { type: 'finish', job, attempt, outcome })
  const holdMs = inspectionMs(transition, gang)
  const holdField = holdMs > 0 ? { holdMs } : {}
  if (started !== undefined) transition.send(to, { type: 'started', job, attempt, leases: started, ...holdField })
}

/** Sends a member its current status: the member list if it is lost, and otherwise Started or Finish. */
export function sendStatusOrMemberList(transition: Transition, gang: Gang, to: PeerId): void {
  if (gang.outcome === undefined && isLost(gang, to)) sendMemberList(transition, gang, to)
  else sendLatest(transition, gang, to)
}

/** Once all members are ready: journals Started, sends it, and starts the program exactly once (I7). */
export function settleStart(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  const row = transition.row(lease)
  if (gang?.phase !== GangPhase.forming || row === undefined || !isLive(row.phase)) return
  const leases = gang.commit.members.flatMap(({ peer }) => gang.readys[peer] ?? [])
  if (leases.length < gang.commit.members.length) return
  const { epoch, commit } = gang
  transition.record({
    type: 'provider/gangStarted',
    lease,
    epoch,
    leases,
    mono: transition.at.monoMs,
    wall: transition.at.wallMs
  })
  sendStarted(transition, lease)
  if (commit.perNode) startRank(transition, gang, commit)
  else
    transition.effects.push({ type: 'startProgram', lease, epoch, command: commit.command, requester: gang.requester })
  transition.emit('program:started', gang, { members: leases.length, ...rankField(transition, commit) })
  startRunningTimers(transition, row)
}

/**
 * Sends Started to the peers that have not confirmed it. If this peer is also the requester, it sends one to itself.
 */
export function sendStarted(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.phase !== GangPhase.running || gang.started === undefined) return
  const { confirmed } = transition.member(lease)
  const needsNoStarted = (peer: PeerId): boolean =>
    confirmed.includes(peer) || (isLost(gang, peer) && peer !== gang.requester)
  const waiting = recipients(transition, gang).filter((peer) => !needsNoStarted(peer))
  for (const peer of waiting) sendLatest(transition, gang, peer)
  if (waiting.length > 0) transition.scheduleRepeat(timerKey('started', lease))
}

/** All other members and the requester, each once. The lead itself is only included as the requester. */
function recipients(transition: Transition, gang: Gang): PeerId[] {
  const others = gang.commit.members.map(({ peer }) => peer).filter((peer) => peer !== transition.options.self)
  return distinct([...others, gang.requester])
}

/**
 * A member wants to cancel its Ready. Before Started, the lead agrees. After Started, it responds with the attempt's
 * current state.
 */
export function onWithdraw(transition: Transition, gang: Gang, { from, body }: MessageOf<'withdraw'>): void {
  if (body.epoch !== epochOf(gang.commit, from)) return transition.drop(from, body, 'another epoch')
  if (gang.started !== undefined) return sendStatusOrMemberList(transition, gang, from)
  endUnstarted(transition, gang, 'a member withdrew at its phase timeout', firstUnready(gang) ?? from)
  transition.send(from, { type: 'withdrawn', job: gang.job, attempt: gang.attempt })
}

/** Ends the attempt without starting it. `peer` is the provider that the requester should exclude. */
export function endUnstarted(transition: Transition, gang: Gang, why: string | Reason, peer: PeerId): void {
  decideOutcome(transition, gang, outcomeOf(EndCause.notStarted, why, peer))
}

export interface FailedStart extends Reason {
  cause: EndCause
  lastLines?: string[]
  /** The member that it could not connect to. The requester then avoids this pairing, but excludes neither peer. */
  apart?: PeerId | undefined
}

/**
 * A member failed before the start. A failure of the job's own environment or data keeps its cause, because another
 * attempt would fail in the same way.
 */
export function failBeforeStart(transition: Transition, gang: Gang, failed: FailedStart, peer: PeerId): void {
  const { cause, detail, lastLines = [], apart } = failed
  const jobFaults: EndCause[] = [EndCause.environmentFailed, EndCause.dataFailed]
  const outcome = jobFaults.includes(cause)
    ? outcomeOf(cause, failed, peer, lastLines)
    : outcomeOf(EndCause.notStarted, { ...failed, detail: detail || cause }, peer, lastLines)
  const isPair = apart !== undefined && apart !== peer && epochOf(gang.commit, apart) !== undefined
  decideOutcome(transition, gang, { ...outcome, ...(isPair ? { apart } : {}) })
}

/** The first member whose Ready is missing. */
export function firstUnready(gang: Gang): PeerId | undefined {
  return gang.commit.members.find(({ peer }) => gang.readys[peer] === undefined)?.peer
}

/**
 * Journals the outcome, once. A failure whose sandbox is kept for debugging (`gang.held`) overrides `proposed`. Finish
 * is then retransmitted until every member has ended and the requester has responded.
 */
export function decideOutcome(transition: Transition, gang: Gang, proposed: Outcome): void {
  if (gang.outcome !== undefined) return
  const { lease, epoch } = gang
  const outcome = gang.held?.outcome ?? proposed
  const { lastReport, scalars } = transition.member(lease)
  transition.record({
    type: 'provider/gangOutcome',
    lease,
    epoch,
    outcome,
    lastReport,
    ...(scalars && { scalars }),
    ...syncField(transition, gang),
    wall: transition.at.wallMs
  })
  transition.clearTimers(lease, 'started', 'members', 'inspection')
  transition.setTimer(timerKey('gang', lease), STRAGGLERS_MS + graceMs(gang.commit, outcome.cause))
  transition.updateMember(lease, { answered: false })
  transition.emit('gang:decided', gang, { cause: outcome.cause, peer: outcome.peer, ...briefReason(outcome) })
  if (gang.startedMono !== undefined && transition.member(lease).joinedMono !== undefined)
    transition.span(gang, 'driver', gang.startedMono)
  sendFinish(transition, lease)
}

/** Sends Finish to members that have not ended, and to the requester until it responds or there is a Result for it. */
export function sendFinish(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.outcome === undefined || gang.phase === GangPhase.closed) return
  const { answered } = transition.member(lease)
  const isRequesterInformed = answered || gang.result !== undefined
  const waiting = recipients(transition, gang).filter((peer) => {
    const isOtherMember = epochOf(gang.commit, peer) !== undefined && peer !== transition.options.self
    return (isOtherMember && gang.ends[peer] === undefined) || (peer === gang.requester && !isRequesterInformed)
  })
  for (const peer of waiting) sendLatest(transition, gang, peer)
  if (waiting.length > 0) transition.scheduleRepeat(timerKey('finish', lease), BACKOFF_END_CAP_MS)
}

/** Ends the attempt if the lead's lease ended first: its work failed, its term expired or its provider stopped. */
export function settleOutcome(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  const row = transition.row(lease)
  if (gang === undefined || gang.outcome !== undefined || (row !== undefined && isLive(row.phase))) return
  const { self } = transition.options
  const why = row?.ending ?? 'the driver’s member lost its lease'
  if (gang.started === undefined) return endUnstarted(transition, gang, why, self)
  decideOutcome(transition, gang, outcomeOf(leadCause(row?.ending?.cause), why, self))
}

/**
 * Specific causes are kept. Any other, such as a provider's stop or restart, counts as the loss of the lead
 * (`driverLost`).
 */
function leadCause(cause: EndCause | undefined): EndCause {
  const specificCauses: Array<EndCause | undefined> = [
    EndCause.termOver,
    EndCause.lapsed,
    EndCause.unpaid,
    EndCause.runtimeFailed,
    EndCause.outOfMemory,
    EndCause.dataFailed
  ]
  return cause !== undefined && specificCauses.includes(cause) ? cause : EndCause.driverLost
}
