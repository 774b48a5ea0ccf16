/** Receipts for ended leases: whether the requester countersigns them. */
import { CUT_OFF_MS, MESSAGE_TTL_MS, RESTORED_GAP_MS, UNIT_TIME_SLACK_MS, USAGE_TOLERANCE_MS } from '../../limits.ts'
import type { LeaseEnd, LeaseEndAck, PeerId, ReceiptSignature, Signed, UsageReceipt } from '../../messages/messages.ts'
import { type EndedLease, endKey, type Gang, type GangMember, type Job, memberOf } from '../job.ts'
import type { Introduced } from '../../reputation/ledger.ts'
import { provenSpeed } from '../../reputation/proven-speed.ts'
import { isOwn, provedUnitMs } from '../../reputation/receipts.ts'
import { elapsedMs } from '../phases.ts'
import { seenRun, speedNoteFor } from './seen-run.ts'
import type { Transition } from '../transition.ts'
import type { Voucher } from '../../messages/payment.ts'
import { MAX_UNPAID_MS } from '../../payment/channel.ts'
import { costMicro, isSamePayment } from '../../payment/money.ts'
import { accountOf, hasAdvance, isPaid, reservedUnitMs } from '../payment/accounts.ts'
import { pay } from '../payment/vouchers.ts'

/** How much a busy provider's timer may overrun the end of a term. */
const TERM_SLACK_MS = 10_000
/** The maximum clock drift between peers: 500 ppm or 43 s a day, the worst case for an undisciplined oscillator. */
const MAX_DRIFT = 1.0005
/** A lease this short may have no time left to sign, just after its provider restarted or its clock was set back. */
const MAX_UNTIMED_MS = RESTORED_GAP_MS + UNIT_TIME_SLACK_MS

/**
 * Journals the end of a lease, and countersigns or disputes its receipt. The receipt stays pending until this peer
 * knows that the attempt started.
 */
export function journalEnd(
  transition: Transition,
  job: Job,
  gang: Gang,
  member: GangMember,
  end: LeaseEnd
): EndedLease {
  const ended = assessEnd(transition, job, gang, member, end)
  const receipt = ended.signature?.body.receipt.body
  const unitMs = receipt && (transition.context.onlyProved ? provedUnitMs(receipt) : receipt.unitMs)
  const worth =
    unitMs === undefined || isPaid(member)
      ? {}
      : { worthMs: Math.round(unitMs * speedOfMember(transition, job, member)) }
  transition.record({
    type: 'requester/leaseEnded',
    job: job.job,
    attempt: gang.attempt,
    ended,
    ...worth,
    ...introducedBy(transition, member)
  })
  return ended
}

function introducedBy({ context }: Transition, { peer, introduced }: GangMember): { introduced?: Introduced } {
  return introduced === undefined ? {} : { introduced: { ...introduced, to: context.self, at: peer } }
}

/** The member's speed relative to the reference GPU, for the reputation ledger. */
function speedOfMember({ state }: Transition, job: Job, { peer, speed = 1 }: GangMember): number {
  const gpu = job.plan.find((row) => row.peer === peer)?.model ?? ''
  const run = seenRun(job, state.progress[job.job])
  const runs = run === undefined ? state.pastRuns : [...state.pastRuns, run]
  return provenSpeed(runs, { provider: peer, gpu, speed })
}

/** Acknowledges a LeaseEnd. While its receipt is pending, asks the lead whether the attempt started instead. */
export function acknowledgeEnd(transition: Transition, job: Job, ended: EndedLease): void {
  const { end, peer, signature, dispute } = ended
  if (ended.pending)
    return transition.send(leadOf(job, ended), { type: 'statusAsk', job: job.job, attempt: ended.attempt })
  const account = accountOf(transition.state, memberOf(job.gangs[ended.attempt], peer)?.channel)
  sendAck(transition, peer, end, signature, dispute, account?.voucher)
}

export function sendAck(
  transition: Transition,
  to: PeerId,
  end: LeaseEnd,
  signature: LeaseEndAck['signature'],
  dispute: string,
  voucher?: Voucher
): void {
  const { job, attempt, epoch } = end
  transition.send(to, { type: 'leaseEndAck', job, attempt, epoch, signature, dispute, ...(voucher && { voucher }) })
}

/** Logs the decision about a receipt. */
export function emitReceipt(
  transition: Transition,
  job: Job,
  { end, peer, attempt, pending, dispute }: EndedLease
): void {
  if (end.receipt === undefined || pending) return
  const { unitMs, amountMicro, payment } = end.receipt.body
  const fields = {
    attempt,
    peer,
    epoch: end.epoch,
    unitMs,
    amountMicro,
    ...(payment && { currency: payment.currency })
  }
  if (dispute === '') transition.emit(job, 'receipt:countersigned', fields)
  else transition.emit(job, 'receipt:disputed', { ...fields, reason: dispute })
}

/**
 * Records that an attempt had started, although its Started never arrived, or arrived only after it was abandoned. Its
 * usage must be paid.
 */
export function noteStart(transition: Transition, job: Job, gang: Gang): void {
  if (gang.startedAt !== undefined) return
  transition.record({ type: 'requester/startSeen', job: job.job, attempt: gang.attempt, at: transition.at.wallMs })
  signPending(transition, job, gang.attempt)
}

/** Countersigns the receipts that were pending until the start was confirmed, or until the wallet could pay. */
export function signPending(transition: Transition, job: Job, attempt: number): void {
  const gang = transition.job(job.job).gangs[attempt]
  for (const member of gang?.members ?? []) {
    const existing = transition.job(job.job).ends[endKey(attempt, member.peer)]
    if (gang === undefined || existing?.pending !== true) continue
    const ended = journalEnd(transition, job, gang, member, existing.end)
    emitReceipt(transition, job, ended)
    acknowledgeEnd(transition, job, ended)
  }
}

/** Why a receipt cannot be signed, or empty. All values are compared with what this peer journalled at the Commit. */
export function receiptFault(
  job: Job,
  gang: Gang,
  member: GangMember,
  receipt: Signed<UsageReceipt>,
  self: string,
  wallMs: number
): string {
  const { body } = receipt
  if (receipt.from !== member.peer || body.provider !== member.peer || body.requester !== self)
    return 'not a receipt between these peers'
  if (body.job !== job.job || body.attempt !== gang.attempt || body.epoch !== member.epoch) return 'of another lease'
  if ([...body.units].sort().join() !== [...member.units].sort().join())
    return `units ${body.units.join()}, leased ${member.units.join()}`
  if (body.priceMicroPerGpuHour !== member.priceMicroPerGpuHour)
    return `price ${body.priceMicroPerGpuHour}, agreed ${member.priceMicroPerGpuHour}`
  const { termMs, leaseTtlMs } = gang.terms
  // Only a grace period is billed after the term, however late the LeaseEnd comes.
  const { at } = gang.lost?.[member.peer] ?? {}
  // Renewals of a lost member end with its loss, so it may claim at most one more TTL, or its advance payment. But
  // delegates (members that sign renewals when the requester is unreachable) on the same side of a network partition
  // keep renewing a lease that costs no money.
  const hasDelegate = !isPaid(member) && gang.delegates.some((peer) => peer !== member.peer && peer !== self)
  const afterLossMs = leaseTtlMs + (hasDelegate ? CUT_OFF_MS : 0)
  const untilLostMs = at === undefined || hasAdvance(gang, member) ? Infinity : at - gang.committedAt + afterLossMs
  const untilStopMs = Math.min(memberTimeMs(member, untilLostMs), termMs + TERM_SLACK_MS)
  const sinceMs = Math.min(memberTimeMs(member, sinceCommitMs(gang, wallMs)), untilStopMs + (member.billedGraceMs ?? 0))
  const maxUnitMs = member.units.length * (sinceMs + USAGE_TOLERANCE_MS)
  if (body.unitMs > maxUnitMs) return `${body.unitMs} unit-ms, at most ${maxUnitMs} since the commit`
  const unsignedMs = member.units.length * Math.max(leaseTtlMs, member.advanceMs ?? 0)
  if (body.unitMs - body.signedUnitMs > unsignedMs)
    return `${body.unitMs - body.signedUnitMs} unit-ms that nobody signed for, at most ${unsignedMs}`
  if (body.signedUnitMs > body.unitMs) return `${body.signedUnitMs} unit-ms signed of ${body.unitMs}`
  const timeFault = unitTimeFault(gang, member, body, wallMs)
  if (timeFault !== '') return timeFault
  return amountFault(job, gang, member, body)
}

function amountFault(job: Job, gang: Gang, member: GangMember, body: UsageReceipt): string {
  if (!isSamePayment(body.payment, member.payment)) return 'another currency or chain than agreed'
  if (isPaid(member)) {
    // Only the requester renews a paid lease, and it reserved no more than this.
    const unpaidMs = member.advanceMs ?? MAX_UNPAID_MS
    const unsignedUnitMs = Math.min(member.units.length * unpaidMs, reservedUnitMs({ job, gang, member }))
    const maxUnitMs = (gang.unitMs[member.peer] ?? 0) + unsignedUnitMs
    if (body.unitMs > maxUnitMs) return `${body.unitMs} unit-ms, at most ${maxUnitMs} after the last renewal`
    const dueMicro = costMicro(body.priceMicroPerGpuHour, body.unitMs)
    return body.amountMicro === dueMicro ? '' : `amount ${body.amountMicro}, due ${dueMicro}`
  }
  const maxMicro = Math.ceil((body.priceMicroPerGpuHour * body.unitMs) / 3_600_000)
  return body.amountMicro > maxMicro ? `amount ${body.amountMicro}, at most ${maxMicro}` : ''
}

/**
 * Why the receipt's UnitTime (the signed interval in which the units were used) does not match this lease, or empty. A
 * provider that could pick the interval freely could lease a unit twice without leaving a proof.
 */
function unitTimeFault(gang: Gang, member: GangMember, receipt: UsageReceipt, wallMs: number): string {
  const { unitTime, unitMs } = receipt
  if (unitTime === undefined)
    return isOwn(receipt) || unitMs <= member.units.length * MAX_UNTIMED_MS ? '' : 'no unit time'
  const { units, commit, sinceAt, untilAt } = unitTime.body
  if (unitTime.from !== member.peer || commit !== (gang.leased[member.peer] ?? commit))
    return 'unit time of another lease'
  if ([...units].sort().join() !== [...member.units].sort().join()) return 'unit time of other units'
  const firstAt = gang.committedAt - UNIT_TIME_SLACK_MS
  const lastAt = gang.committedAt + sinceCommitMs(gang, wallMs) + UNIT_TIME_SLACK_MS
  if (sinceAt >= firstAt && untilAt > sinceAt && untilAt <= lastAt) return ''
  return `unit time from ${sinceAt} to ${untilAt}, and the lease was from ${firstAt} to ${lastAt}`
}

/**
 * An upper bound on the gang's running time by its members' clocks. Uses the wall clock, because monotonic clocks pause
 * while a host is suspended.
 */
export function sinceCommitMs(gang: Gang, wallMs: number): number {
  return Math.ceil(Math.max(gang.elapsedMs, wallMs - gang.committedAt) * MAX_DRIFT)
}

/** The part of a gang's running time during which this member belonged to it. */
export function memberTimeMs({ addedMs = 0 }: GangMember, gangMs: number): number {
  return Math.max(0, gangMs - addedMs)
}

/** The wall clock, corrected for backward jumps since the attempt started. */
export function steadyWallMs(transition: Transition, job: Job, { attempt, startedAt }: Gang): number {
  const { monoMs, wallMs } = transition.at
  const hasRunningClock = attempt === job.attempt && startedAt !== undefined && transition.live(job.job).clockMonoMs > 0
  return hasRunningClock ? Math.max(wallMs, startedAt + elapsedMs(transition.state, job.job, monoMs)) : wallMs
}

function assessEnd(transition: Transition, job: Job, gang: Gang, member: GangMember, end: LeaseEnd): EndedLease {
  const { self } = transition.context
  const row = { attempt: end.attempt, peer: member.peer, end, signature: undefined, dispute: '', pending: false }
  if (end.receipt === undefined) return row
  const dispute = receiptFault(job, gang, member, end.receipt, self, steadyWallMs(transition, job, gang))
  if (dispute !== '') return { ...row, dispute }
  if (gang.startedAt === undefined) return { ...row, pending: true }
  if (
    isPaid(member) &&
    pay(transition, { job, gang, member }, end.receipt.body.amountMicro, end.receipt.body) === undefined
  )
    return { ...row, pending: true }
  const speed = speedNoteFor(transition, job, member.peer)
  const body: ReceiptSignature = { type: 'receiptSignature', receipt: end.receipt, ...speed }
  const { wallMs } = transition.at
  const signature = { from: self, issuedAt: wallMs, expiresAt: wallMs + MESSAGE_TTL_MS, body }
  return { ...row, signature }
}

function leadOf(job: Job, ended: EndedLease): PeerId {
  return job.gangs[ended.attempt]?.driver ?? ended.peer
}
