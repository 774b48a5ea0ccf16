/**
 * Ends a lease. First its processes must be confirmed dead. Then LeaseEnd is journalled and retransmitted until it is
 * acknowledged. `commit.driver` is the job's lead.
 */
import {
  ANSWER_TTL_MS,
  BACKOFF_END_CAP_MS,
  RESTOP_MS,
  SLOWEST_FETCH_BYTES_PER_MS,
  STRAGGLERS_MS,
  GRACE_MS,
  MAX_GRACE_MS
} from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import {
  type LeaseEnd,
  type MessageOf,
  type PeerId,
  type ReceiptSignature,
  type Signed,
  type UsageReceipt,
  EndCause,
  type Commit,
  type Reason
} from '../../messages/messages.ts'
import { extractSpeedNote, recordSpeedNotes } from '../speed-notes.ts'
import { reportIntroductionUse, ledgerValueOfUsage } from '../introductions.ts'
import { unitIds, elapsedUnitMs, maxUnsignedUnitMs, termOf, unitTimeOf } from '../units.ts'
import type { LeaseRow, Usage } from '../state.ts'
import { isLive, isRunning, LeasePhase } from '../lease-phases.ts'
import { distinct, timerKey, type Transition } from '../transition.ts'
import { shouldKillImmediately, resign } from './drop-out.ts'
import { beginPaidGrace, isInPaidGrace, unpaidLeftMs, withAdvancedGrace } from './paid-grace.ts'
import { costMicro } from '../../payment/money.ts'
import { checkReceiptPaid } from './vouchers.ts'
import { reasonFrom } from '../../messages/make.ts'
import { passTurn } from '../bidding/fair-share.ts'
import { keepsForUpdate } from '../update/outdated.ts'

interface EndLeaseOptions {
  /** Replaces the usage that this process has counted. */
  used?: Usage
  /** The member that this one could not connect to. */
  apart?: PeerId
  /**
   * Stop only after the lead has. The attempt is ending there too, and the lead's program may need this member's actors
   * and storage while it saves its work.
   */
  afterLead?: boolean
}

/** Starts ending a live lease. Only the first cause counts. Heartbeats continue until the end is journalled. */
export function endLease(
  transition: Transition,
  row: LeaseRow,
  cause: EndCause,
  why: string | Reason,
  { used, apart, afterLead = false }: EndLeaseOptions = {}
): void {
  if (!isLive(row.phase)) return
  const { lease, epoch } = row
  const usage = isRunning(row.phase) ? (used ?? usageOf(transition, row)) : undefined
  const optionalFields = { ...(apart ? { apart } : {}), ...(usage ? { usage } : {}) }
  transition.record({
    type: 'provider/leaseEnding',
    lease,
    epoch,
    cause,
    ...reasonFrom(why),
    mono: transition.at.monoMs,
    ...optionalFields
  })
  transition.updateMember(lease, { endingMono: transition.at.monoMs })
  transition.clearTimers(lease, 'phase', 'lapse', 'late', 'orphan', 'ready', 'withdraw', 'exited')
  for (const peer of Object.keys(transition.member(lease).tunnels))
    transition.clearTimer(timerKey('offer', lease, peer))
  if (!shouldKillImmediately(transition, row, cause, afterLead)) {
    const stopping = transition.row(lease) ?? row
    if (usage !== undefined) beginPaidGrace(transition, stopping, graceMs(row.commit, cause))
    return stopWork(transition, stopping, usage !== undefined, afterLead)
  }
  resign(transition, row)
  transition.effects.push({ type: 'stopWork', lease, epoch, pack: false, kill: true })
  transition.setTimer(timerKey('phase', lease), RESTOP_MS)
}

/**
 * Ends a lease for non-payment. Payment usually stops for all members at once, so the others wait for the lead, as they
 * do at the end of a term.
 */
export function endUnpaid(transition: Transition, row: LeaseRow, why: string | Reason): void {
  endLease(transition, row, EndCause.unpaid, why, { afterLead: row.commit?.driver !== transition.options.self })
}

/**
 * Requests that the work be stopped, and retries until that is confirmed: units must not be reused before the old
 * processes are dead (invariant I1).
 * @param pack whether to pack the job's output
 */
export function stopWork(transition: Transition, row: LeaseRow, pack: boolean, afterLead = false): void {
  const { killMono = Infinity } = transition.member(row.lease)
  const untilKillMs = Math.max(0, Math.floor(killMono - transition.at.monoMs))
  const withinMs = pack ? Math.min(unpaidLeftMs(transition, row), untilKillMs) : Infinity
  const graceLimitMs = isInPaidGrace(transition, row) ? Infinity : withinMs
  const stopGraceMs = pack ? Math.min(graceMs(row.commit, row.ending?.cause), graceLimitMs) : 0
  const goesOn = mayResume(row.commit, row.ending?.cause)
  const graceFields =
    stopGraceMs === 0 ? {} : { graceMs: stopGraceMs, ...(afterLead && { afterLead }), ...(goesOn && { goesOn }) }
  transition.effects.push({
    type: 'stopWork',
    lease: row.lease,
    epoch: row.epoch,
    pack,
    ...lostMemberFields(transition, row),
    ...graceFields,
    ...(withinMs < Infinity && { withinMs })
  })
  transition.setTimer(timerKey('phase', row.lease), RESTOP_MS)
}

function lostMemberFields(transition: Transition, { lease }: LeaseRow): { lost?: PeerId; afterMember?: PeerId } {
  const outcome = transition.gang(lease)?.outcome
  if (outcome?.cause !== EndCause.providerLost) return {}
  return transition.member(lease).stopping === outcome.peer ? { afterMember: outcome.peer } : { lost: outcome.peer }
}

/**
 * The usage so far: the signed part, plus at most the lease TTL or the advance (time that the requester agreed up front
 * to pay for). Time after the lease has lapsed is not billed.
 */
function usageOf(transition: Transition, row: LeaseRow): Usage {
  const { monoMs } = transition.at
  const elapsed = monoMs - (row.startedMono ?? monoMs)
  const startedAt = row.startedAt ?? transition.at.wallMs
  const { unitMs: signedUnitMs } = row.renewals
  // A stalled disk can delay the timer of the term, and the requester would dispute that time.
  const termUnitMs = Math.max(signedUnitMs, row.grant.units.length * termOf(row))
  const unitMs = Math.min(elapsedUnitMs(transition, row), signedUnitMs + maxUnsignedUnitMs(transition, row), termUnitMs)
  return { startedAt, endedAt: startedAt + elapsed, unitMs, signedUnitMs }
}

/** All of the lease's processes are dead. Journaling this frees its units. */
export function onStopped(transition: Transition, row: LeaseRow, report: Report & { type: 'stopped' }): void {
  if (row.phase !== LeasePhase.stopping || row.ending === undefined) {
    if (row.phase === LeasePhase.over) transition.emit('work:stopped', row, { units: unitIds(row) })
    return
  }
  const { lease, epoch, job, attempt, ending } = row
  const { cause, ...why } = whyEnded(ending, report.outOfMemory)
  const receipt =
    ending.usage &&
    transition.signed(receiptOf(transition, row, cause, withAdvancedGrace(transition, row, ending.usage)))
  const { output, observed } = report
  const optionalFields = {
    ...(ending.apart && { apart: ending.apart }),
    ...(report.lost && { lost: report.lost }),
    ...(observed && { observed })
  }
  const end: LeaseEnd = { type: 'leaseEnd', job, attempt, epoch, cause, ...why, output, receipt, ...optionalFields }
  const recordFields = {
    lease,
    epoch,
    end,
    self: transition.options.self,
    mono: transition.at.monoMs,
    wall: transition.at.wallMs
  }
  transition.record(
    report.log
      ? { type: 'provider/leaseEnded', ...recordFields, log: report.log }
      : { type: 'provider/leaseEnded', ...recordFields }
  )
  transition.clearTimers(lease, 'beat')
  transition.setTimer(timerKey('phase', lease), unackedRetentionMs(row))
  sendEnd(transition, lease)
  for (const peer of Object.keys(transition.member(lease).tunnels)) transition.emit('tunnel:closed', row, { peer })
  passTurn(transition, row)
  transition.emit('work:stopped', row, { units: unitIds(row) })
  // The detail can quote the command, and is printed to terminals and system logs, from which nothing can be deleted.
  transition.emit('lease:ended', row, {
    units: unitIds(row),
    cause,
    detail: row.needs.forget === true ? '' : why.detail
  })
  if (receipt)
    transition.emit('receipt:issued', row, { unitMs: receipt.body.unitMs, amountMicro: receipt.body.amountMicro })
  const { endingMono } = transition.member(lease)
  if (endingMono !== 0) transition.span(row, 'teardown', endingMono)
}

/**
 * If the kernel killed a process for lack of memory, that is why the program failed. The exit code (137, or 1 from a
 * launcher) does not say so.
 */
function whyEnded(ending: NonNullable<LeaseRow['ending']>, outOfMemory = ''): Reason & { cause: EndCause } {
  const { cause } = ending
  const isFailure = cause === EndCause.failed || cause === EndCause.runtimeFailed
  if (isFailure && outOfMemory !== '') return { cause: EndCause.outOfMemory, detail: outOfMemory }
  return { cause, ...reasonFrom(ending) }
}

function receiptOf(transition: Transition, row: LeaseRow, cause: EndCause, usage: Usage): UsageReceipt {
  const { job, attempt, epoch, requester } = row
  const { priceMicroPerGpuHour, payment } = row.grant
  const amountMicro = costMicro(priceMicroPerGpuHour, usage.unitMs)
  const units = unitIds(row)
  const provider = transition.options.self
  return {
    type: 'usageReceipt',
    job,
    attempt,
    epoch,
    provider,
    requester,
    units,
    ...usage,
    priceMicroPerGpuHour,
    amountMicro,
    ...(payment && { payment }),
    cause,
    ...unitTimeOf(transition, row, usage)
  }
}

/** Sends LeaseEnd to the peers that have not acknowledged it. */
export function sendEnd(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  if (row?.phase !== LeasePhase.ended || row.end === undefined) return
  const waiting = endTargets(transition, row).filter((peer) => !row.acked.includes(peer))
  if (waiting.length === 0) return
  for (const peer of waiting) transition.send(peer, row.end)
  transition.scheduleRepeat(timerKey('leaseEnd', lease), BACKOFF_END_CAP_MS)
}

/** LeaseEnd goes to the requester, and also to the lead for as long as the lead waits for members. */
function endTargets(transition: Transition, row: LeaseRow): PeerId[] {
  const driver = row.commit?.driver
  const isPastLeadWait = transition.at.wallMs - (row.endedAt ?? 0) > STRAGGLERS_MS
  const leadToNotify = driver === undefined || driver === transition.options.self || isPastLeadWait ? [] : [driver]
  return distinct([row.requester, ...leadToNotify])
}

/**
 * The requester's ack stops retransmission, and either countersigns or disputes the receipt. The lead's ack only
 * confirms delivery.
 */
export function onLeaseEndAck(transition: Transition, row: LeaseRow, message: MessageOf<'leaseEndAck'>): void {
  const { from, body } = message
  const isRequesterOrLead = from === row.requester || from === row.commit?.driver
  if (row.phase !== LeasePhase.ended || body.epoch !== row.epoch || !isRequesterOrLead)
    return transition.drop(from, body, 'no such end')
  const signature = from === row.requester && row.end?.receipt ? body.signature : undefined
  if (signature !== undefined && !isCountersignatureValid(transition, row, signature))
    return transition.drop(from, body, 'not the requester’s signature under this receipt')
  if (row.acked.includes(from) && (signature === undefined || row.signature !== undefined)) return
  // LeaseEnd is retransmitted until the voucher arrives, so with a payment channel a countersigned receipt is always
  // paid.
  if (signature !== undefined && !checkReceiptPaid(transition, row, signature.body.receipt.body.unitMs))
    return transition.drop(from, body, 'the receipt is not paid')
  const recordFields = { lease: row.lease, epoch: row.epoch, by: from, dispute: body.dispute }
  if (signature === undefined) transition.record({ type: 'provider/leaseAcked', ...recordFields })
  else {
    const worthMs = ledgerValueOfUsage(row, signature)
    const { by, unitMs = 0 } = row.introduced ?? {}
    const introduced = by === undefined ? {} : { introduced: { by, to: from, at: transition.options.self, unitMs } }
    transition.record({ type: 'provider/leaseAcked', ...recordFields, signature, worthMs, ...introduced })
    reportIntroductionUse(transition, transition.row(row.lease) ?? row)
  }
  if (signature) recordSpeedNotes(transition, extractSpeedNote(message))
  if (signature) transition.emit('receipt:countersigned', row, { unitMs: signature.body.receipt.body.unitMs })
  if (from === row.requester && body.dispute !== '') transition.emit('receipt:disputed', row, { reason: body.dispute })
  if (from === row.requester) transition.setTimer(timerKey('phase', row.lease), ackedRetentionMs(row))
  const waiting = endTargets(transition, row).some((peer) => peer !== from && !row.acked.includes(peer))
  if (!waiting) transition.clearTimers(row.lease, 'leaseEnd')
}

/** Whether the requester countersigned exactly the receipt that was sent. */
function isCountersignatureValid(transition: Transition, row: LeaseRow, signature: Signed<ReceiptSignature>): boolean {
  const { receipt } = signature.body
  const sent = row.end?.receipt?.body
  if (sent === undefined || signature.from !== row.requester || receipt.from !== transition.options.self) return false
  // `unitTime` and `payment` need no comparison: this provider signed both receipts, and issues only one per lease.
  const { unitTime: _, payment: _payment, ...sentFields } = sent
  return Object.entries(sentFields).every(
    ([field, value]) => String(receipt.body[field as keyof typeof sentFields]) === String(value)
  )
}

/**
 * How long an ended lease waits for its requester's acknowledgement. A short retention must not cancel the last
 * payment.
 */
export function unackedRetentionMs({ grant, commit }: LeaseRow): number {
  return Math.max(commit?.terms.retentionMs ?? ANSWER_TTL_MS, grant.payment === undefined ? 0 : ANSWER_TTL_MS)
}

/**
 * How long an ended lease is kept after its requester has acknowledged the end. The lead does not collect large outputs
 * from the other members, so the requester downloads them from this provider.
 */
export function ackedRetentionMs({ end }: LeaseRow): number {
  return Math.max(ANSWER_TTL_MS, Math.ceil((end?.output?.sizeBytes ?? 0) / SLOWEST_FETCH_BYTES_PER_MS))
}

/** Removes a lease once no retransmitted message about it can arrive any more. */
export function forgetLease(transition: Transition, row: LeaseRow): void {
  const isUnacked = row.phase === LeasePhase.ended && !row.acked.includes(row.requester)
  const key = timerKey('phase', row.lease)
  if (isUnacked && keepsForUpdate(transition, key, row.requester, unackedRetentionMs(row))) return
  transition.record({ type: 'provider/leaseForgotten', lease: row.lease, epoch: row.epoch })
  transition.clearTimers(row.lease, 'leaseEnd')
}

/**
 * Causes that are not the program's fault, and so give it a grace period. After a failure, its other processes are
 * killed immediately.
 */
const GRACEFUL_CAUSES: ReadonlySet<EndCause> = new Set([
  EndCause.stopped,
  EndCause.termOver,
  EndCause.withdrawn,
  EndCause.released,
  EndCause.lapsed,
  EndCause.unpaid,
  EndCause.providerLost,
  EndCause.driverLost
])

/** Whether another attempt of the job may follow an end with this cause. */
export function mayResume(commit: Commit | undefined, cause: EndCause | undefined): boolean {
  const isOver = cause === EndCause.stopped || cause === EndCause.termOver
  return (commit?.minNodes ?? 0) > 0 && cause !== undefined && GRACEFUL_CAUSES.has(cause) && !isOver
}

/** The grace period after an end with this cause. A job that specifies none gets the default. */
export function graceMs(commit: Commit | undefined, cause: EndCause | undefined): number {
  return cause !== undefined && GRACEFUL_CAUSES.has(cause)
    ? Math.min(commit?.terms.graceMs || GRACE_MS, MAX_GRACE_MS)
    : 0
}
