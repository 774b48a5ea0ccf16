/**
 * Accepts and requests renewals of a running lease, and handles a lease that gets none. A renewal is a signature on the
 * usage so far, by the requester or by a delegate (another member that may sign for it). A lease without one for its
 * TTL lapses.
 */
import { ASK_EVERY_MS, DEFAULT_TERMS, MAX_ASK_ROUND_MS, ORPHAN_CHECK_MS, RENEWAL_LATE_MS } from '../../limits.ts'
import { EndCause, type MessageOf, type PeerId, ReasonCode, type Reason } from '../../messages/messages.ts'
import { endLease, endUnpaid, stopWork } from './ending.ts'
import { advancedRunMs, unitIds, elapsedUnitMs, leaseTtlMs, maxUnsignedUnitMs, unsignedMs } from '../units.ts'
import type { LeaseRow } from '../state.ts'
import { isRunning, LeasePhase } from '../lease-phases.ts'
import { distinct, timerKey, type Transition } from '../transition.ts'
import { readDeposit } from './deposit.ts'
import { hasDepositFor, hasVoucherFor } from './vouchers.ts'
import { askGraceRenewal, billableUnitMs, isInPaidGrace } from './paid-grace.ts'
import { ADVANCE_USED_UP } from '../../fit/advance.ts'

/**
 * Accepts a renewal if it is its signer's newest, covers more usage than before, and leaves less than the lease's TTL
 * unsigned. Usage is capped at the time since Started.
 */
export function onLeaseRenew(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'leaseRenew'>): void {
  const problem = renewalProblem(transition, row, from, body)
  if (problem !== undefined) return transition.drop(from, body, problem, { number: body.number })
  const { lease, epoch } = row
  const revived = row.phase === LeasePhase.lapsed
  const unitMs = Math.min(body.unitMs, billableUnitMs(transition, row))
  if (!hasVoucherFor(transition, row, unitMs)) return transition.drop(from, body, 'no voucher pays for it')
  if (!hasDepositFor(transition, row, unitMs)) {
    // The deposit may have been topped up. The requester resends this renewal after the next RenewAsk.
    readDeposit(transition, row)
    return transition.drop(from, body, 'the deposit does not cover it')
  }
  transition.record({
    type: 'provider/leaseRenewed',
    lease,
    epoch,
    by: from,
    number: body.number,
    unitMs,
    mono: transition.at.monoMs
  })
  transition.emit(revived ? 'lease:revived' : 'lease:renewed', row, { units: unitIds(row), peer: from, unitMs })
  // Requesting the stop again extends its deadline.
  if (row.phase === LeasePhase.stopping) return stopWork(transition, transition.row(lease) ?? row, true)
  transition.clearTimers(lease, 'orphan')
  startRenewalTimers(transition, row)
}

function renewalProblem(
  transition: Transition,
  row: LeaseRow,
  from: PeerId,
  body: MessageOf<'leaseRenew'>['body']
): string | undefined {
  const { numbers, unitMs } = row.renewals
  const maxUnitMs = billableUnitMs(transition, row)
  if (!isRunning(row.phase) && !isInPaidGrace(transition, row)) return 'the lease is not running'
  if (body.epoch !== row.epoch) return 'another epoch'
  if (!signersOf(transition, row).includes(from)) return 'not the requester nor a delegate'
  if (body.number <= (numbers[from] ?? 0)) return 'not above the last number of this signer'
  if (Math.min(body.unitMs, maxUnitMs) <= unitMs) return 'no more than what was signed before'
  if (maxUnitMs - body.unitMs >= maxUnsignedUnitMs(transition, row)) return 'leaves more than the lease’s ttl unsigned'
  return undefined
}

/** After Started and each renewal: starts the timers for the lapse and for a late renewal. */
export function startRenewalTimers(transition: Transition, { lease }: LeaseRow): void {
  const row = transition.row(lease)
  if (row?.commit === undefined) return
  const maxIntervalMs = row.grant.payment === undefined ? Infinity : DEFAULT_TERMS.renewEveryMs
  const renewEveryMs = Math.min(row.commit.terms.renewEveryMs, maxIntervalMs)
  const unsigned = unsignedMs(transition, row)
  transition.setTimer(timerKey('lapse', lease), untilLapseMs(transition, row))
  transition.setTimer(timerKey('late', lease), Math.max(ASK_EVERY_MS, renewEveryMs + RENEWAL_LATE_MS - unsigned))
  transition.updateMember(lease, { renewAsks: 0 })
}

function untilLapseMs(transition: Transition, row: LeaseRow): number {
  return maxUnsignedUnitMs(transition, row) / row.grant.units.length - unsignedMs(transition, row)
}

/** Asks the next signer for a renewal: the requester, then each delegate, with exponential backoff between rounds. */
export function askRenewal(transition: Transition, row: LeaseRow): void {
  if (!isRunning(row.phase)) return askGraceRenewal(transition, row)
  const { lease, job, attempt, epoch } = row
  const signers = signersOf(transition, row)
  const { renewAsks: askCount } = transition.member(lease)
  const to = signers[askCount % signers.length] ?? row.requester
  transition.send(to, { type: 'renewAsk', job, attempt, epoch, unitMs: elapsedUnitMs(transition, row) })
  transition.updateMember(lease, { renewAsks: askCount + 1 })
  const round = Math.floor(askCount / signers.length)
  // Without an advance payment, a paid lease has too little time left to back off.
  const hasTime = row.grant.payment === undefined || untilLapseMs(transition, row) > leaseTtlMs(row) + MAX_ASK_ROUND_MS
  const roundEnds = hasTime && (askCount + 1) % signers.length === 0
  transition.setTimer(
    timerKey('late', lease),
    roundEnds ? Math.min(MAX_ASK_ROUND_MS, ASK_EVERY_MS * 2 ** Math.min(round, 8)) : ASK_EVERY_MS
  )
}

/** If the peer that was asked last refuses, the next one is asked at once. */
export function onAskRefused(transition: Transition, row: LeaseRow, from: PeerId): void {
  const signers = signersOf(transition, row)
  const { renewAsks: askCount } = transition.member(row.lease)
  const wasAskedLast = askCount > 0 && signers[(askCount - 1) % signers.length] === from
  if (wasAskedLast && askCount % signers.length !== 0) askRenewal(transition, row)
}

/**
 * The peers that may sign renewals. Delegates cannot sign for a paid lease or for their own lease. A requester may sign
 * even if it is also the provider. A replica is useless without its requester, so its members must not keep it alive.
 */
function signersOf(transition: Transition, row: LeaseRow): PeerId[] {
  if (row.grant.payment !== undefined || row.needs.isService === true) return [row.requester]
  const delegates = (row.commit?.delegates ?? []).filter((peer) => peer !== transition.options.self)
  return distinct([row.requester, ...delegates])
}

/** No renewal has arrived within the lease's TTL. A paid lease ends; any other continues, unbilled. */
export function lapse(transition: Transition, row: LeaseRow): void {
  if (row.phase !== LeasePhase.running || row.commit === undefined) return
  if (row.grant.payment !== undefined) return endUnpaid(transition, row, unpaidDetail(transition, row))
  const { lease, epoch, commit } = row
  transition.record({ type: 'provider/leaseLapsed', lease, epoch, mono: transition.at.monoMs })
  transition.emit('lease:lapsed', row, { units: unitIds(row) })
  transition.setTimer(timerKey('orphan', lease), Math.max(1, commit.terms.orphanMs - leaseTtlMs(row)))
}

function unpaidDetail(transition: Transition, row: LeaseRow): string | Reason {
  const { length } = row.grant.units
  const unsignedUnitMs = maxUnsignedUnitMs(transition, row)
  const advancedUnitMs = length * advancedRunMs(transition, row) - row.renewals.unitMs
  if (advancedUnitMs > 0 && advancedUnitMs <= unsignedUnitMs)
    return { detail: ADVANCE_USED_UP, reasonCode: ReasonCode.advanceUsedUp }
  return `no payment for ${Math.round(unsignedUnitMs / length / 1000)} s`
}

/** Ends an abandoned lease: one with no renewal and no message from the lead (`driver`) for `orphanMs`. */
export function checkOrphan(transition: Transition, row: LeaseRow): void {
  if (row.phase !== LeasePhase.lapsed || row.commit === undefined) return
  const { terms, driver } = row.commit
  const heardMono = transition.member(row.lease).heard[driver] ?? row.startedMono ?? transition.at.monoMs
  const isAbandoned = driver !== transition.options.self && transition.at.monoMs - heardMono >= terms.orphanMs
  if (isAbandoned)
    return endLease(transition, row, EndCause.lapsed, 'neither a signature nor the driver’s member for orphanMs')
  transition.setTimer(timerKey('orphan', row.lease), ORPHAN_CHECK_MS)
}
