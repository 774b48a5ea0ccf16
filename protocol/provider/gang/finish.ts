/**
 * After the outcome: every member ends its lease, and the lead (`commit.driver`) collects the outputs and sends the
 * Result. A `Gang` is the lead's state for the attempt. In names such as `keepOutputs` and `kept`, to keep means to
 * download to this disk.
 */
import { outcomeOf, reasonFrom } from '../../messages/make.ts'
import { ANSWER_TTL_MS, BACKOFF_END_CAP_MS, LOST_MS, REFETCH_MS } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import {
  type Blob,
  type MessageOf,
  type Outcome,
  type Output,
  type PeerId,
  EndCause,
  RefusalCode,
  type Reason
} from '../../messages/messages.ts'
import { endLease } from '../lease/ending.ts'
import { dropHold } from '../lease/hold.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { isLive, isRunning, LeasePhase } from '../lease-phases.ts'
import { distinct, timerKey, type Transition } from '../transition.ts'
import { lastLinesOf, recordExit, truncateOutput } from './exits.ts'
import { decideOutcome, failBeforeStart } from './gang.ts'
import { canContinueWithout, isLost, recordLoss, isJoining, lossOf } from './losses.ts'
import { inspectOrDecide } from './inspection.ts'
import { epochOf } from '../lease/mesh.ts'
import { isAnyMemberPacking } from './preparing.ts'
import { rankField } from '../lease/ranks.ts'
import { GangPhase } from '../gang-phases.ts'
import { unbilledUsage } from '../units.ts'
import { othersContinueWithoutSelf } from '../lease/drop-out.ts'
import { isReturned } from '../../messages/roster.ts'
import { outageLimitMs } from './outage.ts'
import { keepsForUpdate } from '../update/outdated.ts'

/** At a member: the attempt is over. If its lease has already ended, LeaseEnd is sent again. */
export function onFinish(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'finish'>): void {
  if (row.commit === undefined || from !== row.commit.driver || from === transition.options.self) return
  if (isLive(row.phase)) return endLease(transition, row, body.outcome.cause, body.outcome, { afterLead: true })
  if (row.phase === LeasePhase.ended && row.end !== undefined) transition.send(from, row.end)
}

/**
 * At the lead: a member's lease has ended, which is a loss if there is no outcome yet. If this peer is also the
 * requester, the requester state machine sends the acknowledgement.
 */
export function onLeaseEnd(transition: Transition, gang: Gang, { from, body }: MessageOf<'leaseEnd'>): void {
  if (body.epoch !== epochOf(gang.commit, from)) return transition.drop(from, body, 'another epoch')
  const { job, attempt, lease, epoch } = gang
  const { cause, detail, output, apart } = body
  if (gang.ends[from] === undefined) {
    const oomDetail = cause === EndCause.outOfMemory ? { detail } : {}
    transition.record({
      type: 'provider/gangEnded',
      lease,
      epoch,
      peer: from,
      cause,
      ...oomDetail,
      ...(output ? { output } : {})
    })
    if (!isLost(gang, from)) onMemberLost(transition, gang, from, cause, body, apart)
    keepLostOutput(transition, lease, from)
  }
  if (transition.options.self === gang.requester) return
  transition.send(from, { type: 'leaseEndAck', job, attempt, epoch: body.epoch, signature: undefined, dispute: '' })
}

/**
 * Ends the attempt after the loss of a member, unless it can continue without that member. Some causes go into the
 * outcome unchanged: a failed runtime, out of memory, failed datasets, a stopped payment, and an expired term.
 */
export function onMemberLost(
  transition: Transition,
  gang: Gang,
  peer: PeerId,
  cause: EndCause,
  why: string | Reason,
  apart?: PeerId
): void {
  const reason = reasonFrom(why)
  if (gang.started === undefined) return failBeforeStart(transition, gang, { cause, ...reason, apart }, peer)
  if (gang.phase === GangPhase.running && isJoining(transition, gang, peer))
    return recordLoss(transition, gang, peer, EndCause.notStarted, reason)
  if (canContinueWithout(transition, gang, peer, cause)) return recordLoss(transition, gang, peer, cause, reason)
  const specificCauses: EndCause[] = [
    EndCause.runtimeFailed,
    EndCause.outOfMemory,
    EndCause.termOver,
    EndCause.unpaid,
    EndCause.dataFailed
  ]
  const reportedCause = specificCauses.includes(cause) ? cause : EndCause.providerLost
  const lastLines = lastLinesOf(transition, gang, peer)
  decideOutcome(
    transition,
    gang,
    outcomeOf(reportedCause, { ...reason, detail: reason.detail || cause }, peer, lastLines)
  )
}

/** At the lead: the program has ended. */
export function onProgramExited(transition: Transition, gang: Gang, report: Report & { type: 'programExited' }): void {
  if (gang.phase !== GangPhase.running) return
  const { cause, exitCode } = report.outcome
  const outcome = { ...report.outcome, ...truncateOutput(report.outcome) }
  transition.emit('program:exited', gang, { exitCode, cause, ...rankField(transition, gang.commit) })
  if (gang.commit.perNode) recordExit(transition, gang, transition.options.self, outcome)
  else inspectOrDecide(transition, gang, outcome)
}

/**
 * Preparation, a tunnel or Ray failed. The hold or lease ends, and with it the attempt: immediately if this is the
 * lead, and otherwise when the lead gets LeaseEnd. If preparation fails while the program runs (a tunnel, a full cache,
 * Ray's start), it counts as a runtime failure.
 */
export function onWorkFailed(transition: Transition, row: LeaseRow, report: Report & { type: 'workFailed' }): void {
  const isStartupCause = report.cause === EndCause.preparing || report.cause === EndCause.notStarted
  const isRuntimeFailure = isRunning(row.phase) && isStartupCause
  const cause = isRuntimeFailure ? EndCause.runtimeFailed : report.cause
  const { lastLines, ...truncated } = truncateOutput(report)
  if (row.phase === LeasePhase.held)
    return dropHold(transition, row, RefusalCode.noRuntime, 'hold:released', truncated.detail)
  if (!isLive(row.phase)) return
  const gang = transition.gang(row.lease)
  const { self } = transition.options
  const why = reasonFrom({ ...report, ...truncated })
  if (gang !== undefined && !isRunning(row.phase)) failBeforeStart(transition, gang, { cause, ...why, lastLines }, self)
  else if (gang !== undefined && !othersContinueWithoutSelf(transition, row, cause))
    decideOutcome(transition, gang, outcomeOf(cause, why, self, lastLines))
  const used = report.unbilled === true ? unbilledUsage(transition, row) : undefined
  endLease(transition, row, cause, why, used === undefined ? {} : { used })
}

/** After the outcome: ends the lead's own lease, and fetches the outputs once all members have ended or timed out. */
export function settleFinish(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.phase !== GangPhase.finishing || gang.outcome === undefined) return
  const row = transition.row(lease)
  if (row !== undefined && isLive(row.phase)) return endLease(transition, row, gang.outcome.cause, gang.outcome)
  const { stragglersOver, answered } = transition.member(lease)
  const isWaiting = !stragglersOver && gang.commit.members.some(({ peer }) => isAwaited(transition, gang, peer))
  if (gang.ends[transition.options.self] === undefined || isWaiting) return
  if (gang.started === undefined) return answered ? closeGang(transition, gang) : undefined
  transition.record({ type: 'provider/gangKeeping', lease, epoch: gang.epoch })
  keepOutputs(transition, lease)
}

/**
 * Whether this member's LeaseEnd may still arrive. A member that was declared lost for missing heartbeats, or removed
 * from the network, is not waited for.
 */
function isAwaited(transition: Transition, gang: Gang, peer: PeerId): boolean {
  const lost = gang.outcome?.cause === EndCause.providerLost && gang.outcome.peer === peer
  const isUnresponsive = lost && transition.member(gang.lease).stopping !== peer
  return gang.ends[peer] === undefined && !isUnresponsive && !hasLeft(transition, gang, peer)
}

/** A member that the network removes after the outcome is no loss of the gang, and only this member knows of it. */
function hasLeft(transition: Transition, gang: Gang, peer: PeerId): boolean {
  return isLost(gang, peer) || transition.member(gang.lease).lost.includes(peer)
}

/** Downloads the outputs and the log, and retries until a `kept` report arrives. Idempotent. */
export function keepOutputs(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.phase !== GangPhase.keeping) return
  const { job, attempt, requester, log } = gang
  const outputs = outputsOf(gang)
  const from = distinct(outputs.map(({ peer }) => peer))
  transition.effects.push({ type: 'keepOutputs', job, attempt, outputs, log, from, requester })
  transition.setTimer(timerKey('gang', lease), REFETCH_MS)
}

/** Downloads the output of a lost Ray worker at once. The job may outlast the minutes for which the worker keeps it. */
function keepLostOutput(transition: Transition, lease: string, peer: PeerId): void {
  const gang = transition.gang(lease)
  if (gang?.phase !== GangPhase.running || gang.commit.maxNodes === undefined) return
  const { job, attempt, requester } = gang
  const outputs = outputsOf(gang).filter((output) => output.peer === peer)
  if (outputs.length > 0)
    transition.effects.push({ type: 'keepOutputs', job, attempt, outputs, log: undefined, from: [peer], requester })
}

function outputsOf(gang: Gang): Output[] {
  return gang.commit.members.flatMap(({ peer, name }) => {
    const blob = gang.ends[peer]?.output
    // A lost rank's output is outdated, and could be mistaken for the result.
    const isStale = gang.sync !== undefined && gang.outcome?.cause === EndCause.succeeded && isLost(gang, peer)
    return blob === undefined || isStale || isReturned(lossOf(gang, peer)) ? [] : [{ peer, name, blob }]
  })
}

/** The log of an attempt whose program never ran. */
const NO_LOG: Blob = Object.freeze({ sha256: '', sizeBytes: 0 })

/**
 * Sends the Result to the requester and the backup holder, once all available outputs are on this disk. It also lists
 * outputs that the lead could not fetch, because the requester may still get them from their members.
 */
export function onKept(transition: Transition, gang: Gang): void {
  if (gang.phase !== GangPhase.keeping || gang.outcome === undefined) return
  const { lease, epoch, job, attempt, lastReport, scalars, sync } = gang
  const outcome = finalOutcome(gang, gang.outcome)
  const backupHolder = copyHolder(transition, gang)
  const holders = [transition.options.self, ...(backupHolder === undefined ? [] : [backupHolder])]
  const log = gang.log ?? NO_LOG
  const result = {
    type: 'result',
    job,
    attempt,
    outcome,
    outputs: outputsOf(gang),
    log,
    holders,
    lastReport,
    ...(scalars && { scalars })
  } as const
  transition.record({ type: 'provider/gangResult', lease, epoch, result: { ...result, ...(sync && { sync }) } })
  transition.setTimer(timerKey('gang', lease), gang.commit.terms.retentionMs)
  sendResult(transition, lease)
}

/**
 * If the program failed and any member ran out of memory, reports that as the cause. A launcher or the caller of a Ray
 * actor fails with its own exit code long before the reason is known.
 */
function finalOutcome(gang: Gang, outcome: Outcome): Outcome {
  const { commit, ends } = gang
  // A member that was lost earlier did not cause this failure.
  const ranOutOfMemory = (peer: PeerId): boolean => ends[peer]?.cause === EndCause.outOfMemory && !isLost(gang, peer)
  const oomMember = commit.members.find(({ peer }) => ranOutOfMemory(peer))
  const canBeCausedByOom = outcome.cause === EndCause.failed || outcome.cause === EndCause.runtimeFailed
  if (oomMember === undefined || !canBeCausedByOom) return outcome
  const { peer } = oomMember
  const { reasonCode: _code, diagnosis: _diagnosis, ...exit } = outcome
  return { ...exit, cause: EndCause.outOfMemory, peer, detail: ends[peer]?.detail ?? outcome.detail }
}

/**
 * The member that stores the backup copy of the result: the next survivor in the Commit's `delegates`, other than the
 * requester, which needs no backup copy.
 */
function copyHolder(transition: Transition, gang: Gang): PeerId | undefined {
  const { self } = transition.options
  const hasSurvived = (peer: PeerId): boolean => gang.ends[peer] !== undefined && !hasLeft(transition, gang, peer)
  return gang.commit.delegates.find((peer) => peer !== self && peer !== gang.requester && hasSurvived(peer))
}

/** Sends the Result to the recipients that have not acknowledged it. */
export function sendResult(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.phase !== GangPhase.serving || gang.result === undefined) return
  const waiting = resultReceivers(transition, gang).filter((peer) => !gang.acked.includes(peer))
  for (const peer of waiting) transition.send(peer, gang.result)
  if (waiting.length > 0) transition.scheduleRepeat(timerKey('result', lease), BACKOFF_END_CAP_MS)
}

function resultReceivers(transition: Transition, gang: Gang): PeerId[] {
  const copies = (gang.result?.holders ?? []).filter((peer) => peer !== transition.options.self)
  return distinct([gang.requester, ...copies])
}

/**
 * Records an acknowledgement of the Result. Once the requester has sent one, neither the lead nor the backup holder
 * needs to keep the files.
 */
export function onResultAck(transition: Transition, gang: Gang, from: PeerId): void {
  if (
    gang.phase !== GangPhase.serving ||
    !resultReceivers(transition, gang).includes(from) ||
    gang.acked.includes(from)
  )
    return
  const { lease, epoch, job, attempt } = gang
  transition.record({ type: 'provider/gangAcked', lease, epoch, peer: from })
  if (from !== gang.requester) return
  for (const peer of resultReceivers(transition, gang)) {
    if (peer !== gang.requester) transition.send(peer, { type: 'resultAck', job, attempt })
  }
  closeGang(transition, gang)
}

/** Stops all retransmissions. Late requests still get a response for `ANSWER_TTL_MS`. */
export function closeGang(transition: Transition, gang: Gang): void {
  const { lease, epoch, job, attempt } = gang
  transition.record({ type: 'provider/gangClosed', lease, epoch })
  transition.clearTimers(lease, 'finish', 'result')
  transition.setTimer(timerKey('gang', lease), ANSWER_TTL_MS)
  if (gang.started !== undefined) transition.effects.push({ type: 'dropOutputs', job, attempt })
  transition.emit('gang:closed', gang, { cause: gang.outcome?.cause })
}

/** Handles the timeout of a gang's phase (see `GANG_TRANSITIONS`). */
export function onGangTimer(transition: Transition, gang: Gang): void {
  const { lease, epoch, phase, commit } = gang
  if (phase === GangPhase.finishing) return giveUpStragglers(transition, gang)
  const isRetentionOver = transition.at.wallMs - (gang.outcomeAt ?? 0) > commit.terms.retentionMs
  if (phase === GangPhase.serving || (phase === GangPhase.keeping && isRetentionOver)) {
    if (keepsForUpdate(transition, timerKey('gang', lease), gang.requester, commit.terms.retentionMs)) return
    return closeGang(transition, gang)
  }
  if (phase === GangPhase.keeping) return keepOutputs(transition, lease)
  if (phase === GangPhase.closed) transition.record({ type: 'provider/gangForgotten', lease, epoch })
}

/**
 * The first call stops waiting for members. On the second, an attempt that never started stops waiting for its
 * requester's response.
 */
function giveUpStragglers(transition: Transition, gang: Gang): void {
  if (transition.member(gang.lease).stragglersOver) return closeGang(transition, gang)
  if (isAnyMemberPacking(transition, gang) || awaitsLink(transition, gang))
    return transition.setTimer(timerKey('gang', gang.lease), LOST_MS)
  transition.updateMember(gang.lease, { stragglersOver: true })
  transition.setTimer(timerKey('gang', gang.lease), gang.commit.terms.retentionMs)
}

/** Whether the program has succeeded, and the files of a member may still arrive once its link is back. */
function awaitsLink(transition: Transition, gang: Gang): boolean {
  const waitedMs = Math.abs(transition.at.wallMs - (gang.outcomeAt ?? 0))
  const mayReturn = (peer: PeerId): boolean =>
    isAwaited(transition, gang, peer) && waitedMs < outageLimitMs(transition, gang, peer)
  return gang.outcome?.cause === EndCause.succeeded && gang.commit.members.some(({ peer }) => mayReturn(peer))
}
