/** Pays for running leases, and stops a job while the reserved money still covers its shutdown. */
import type { Voucher } from '../../messages/payment.ts'
import type { ChannelReport } from '../../payment/channel.ts'
import { costMicro } from '../../payment/money.ts'
import type { PolicyReport } from '../../payment/policy.ts'
import {
  accountOf,
  advanceUnitMs,
  hasAdvance,
  isActive,
  leasesOn,
  openLeases,
  outgoingChannels,
  type PaidLease,
  prepaidUnitMs,
  renewedMicro
} from '../payment/accounts.ts'
import { allowanceAt, remainingLimitMicro, remainingTrustMicro } from '../payment/allowance.ts'
import { channelAvailableMicro, fundingOf, isFunding, noteChannel, topUp } from '../payment/deposits.ts'
import { isReadyToPay, pay } from '../payment/vouchers.ts'
import type { Transition } from '../transition.ts'
import { beginDelay, delayOf, depositFailed, followDeposit } from './deposit-delay.ts'
import { signPending } from './receipts.ts'
import { stopJob } from './stop.ts'
import { endKey } from '../job.ts'
import { LOST_MS, PAID_LEASE_TTL_MS, RENEWAL_LATE_MS } from '../../limits.ts'
import { remainingCostMicro } from '../payment/max-cost.ts'
import { type Reason, ReasonCode } from '../../messages/messages.ts'
import { unpaidReason } from '../payment/obstacles.ts'
import { isOriginal } from '../../messages/roster.ts'

/** Books a renewal, and returns its payment fields. Returns undefined if it must not be signed. */
export function payRenewal(
  transition: Transition,
  lease: PaidLease,
  unitMs: number
): { voucher?: Voucher } | undefined {
  const { job, gang, member } = lease
  // Only the provider knows how much of a grace period is billed, so it requests those renewals itself.
  if (gang.unitMsBeforeGrace?.[member.peer] !== undefined) return undefined
  const addedUnitMs = unitMs - (gang.unitMs[member.peer] ?? 0)
  // After a gap longer than the TTL, such as a closed laptop, the provider has ended the lease, unless it has requested
  // a renewal within its advance payment.
  const askedUnitMs = transition.live(job.job).asks[member.peer] ?? 0
  const ranOnAdvance = hasAdvance(gang, member) && unitMs <= Math.min(askedUnitMs, advanceUnitMs(lease))
  const hasLapsed = addedUnitMs > member.units.length * PAID_LEASE_TTL_MS && !ranOnAdvance
  const isOver = hasLapsed || endKey(gang.attempt, member.peer) in job.ends
  // A silent member may be dead. If it is alive, it will request the renewal.
  const isSilent = transition.at.monoMs - (transition.live(job.job).heard[member.peer] ?? -Infinity) > LOST_MS
  if (
    isOver ||
    isSilent ||
    mayNotHaveStarted(lease, unitMs, askedUnitMs) ||
    addedUnitMs < 0 ||
    !isReadyToPay(transition, member)
  )
    return undefined
  const leaseMicro = costMicro(member.priceMicroPerGpuHour, unitMs)
  const securedMicro = Math.max(renewedMicro(lease), costMicro(member.priceMicroPerGpuHour, prepaidUnitMs(lease)))
  return ensureFunds(transition, lease, Math.max(0, leaseMicro - securedMicro))
    ? pay(transition, lease, leaseMicro)
    : undefined
}

/** Whether a lease's first voucher is overdue, and its provider has not asked for it. A voucher cannot be revoked. */
function mayNotHaveStarted({ gang, member }: PaidLease, unitMs: number, askedUnitMs: number): boolean {
  const isOverdue = unitMs > member.units.length * (gang.terms.renewEveryMs + RENEWAL_LATE_MS)
  return member.channel !== undefined && !gang.unitMs[member.peer] && askedUnitMs === 0 && isOverdue
}

/** Applies a change of the spending limits, wallet or trust limits. Stops the jobs that now exceed a limit. */
export function onPolicy(transition: Transition, report: PolicyReport): void {
  const { type: _, ...fields } = report
  const change = 'limits' in fields ? { trust: fields.limits } : 'wallet' in fields ? fields : { policy: fields }
  transition.record({ type: 'requester/viewChanged', volatile: true, change })
  for (const lease of openLeases(transition.state)) {
    signPending(transition, lease.job, lease.gang.attempt)
    const reason =
      isActive(lease) && isReadyToPay(transition, lease.member) ? limitReached(transition, lease, 0) : undefined
    if (reason !== undefined) stopUnpaid(transition, lease, reason)
  }
  if (report.type !== 'wallet') return
  // A restart may have lost the report of a deposit, or of a completed withdrawal.
  for (const { channel, isWithdrawing } of outgoingChannels(transition.state))
    if (channel.chain === report.wallet?.chain && (isWithdrawing || leasesOn(transition.state, channel).length > 0))
      transition.effects.push({ type: 'readChannel', channel })
}

export function onChannel(transition: Transition, report: ChannelReport): void {
  const account = accountOf(transition.state, report.channel)
  if (account === undefined) return
  if (report.type === 'channelFailed' && report.isTransient === true)
    return beginDelay(transition, report.channel, report.reason)
  noteChannel(transition, account, report)
  for (const lease of leasesOn(transition.state, report.channel)) {
    signPending(transition, lease.job, lease.gang.attempt)
    if (!isActive(lease) || !isReadyToPay(transition, lease.member)) continue
    // A running job is checked only at its renewals, so that another job or a replacement that lacks a deposit cannot
    // stop it here.
    if (lease.gang.startedAt === undefined) ensureFunds(transition, lease, 0)
    else topUp(transition, lease.member)
  }
  followDeposit(transition, report.channel)
}

/**
 * Whether the limits and the deposit cover another `addedMicro`. If not, stops the job, unless a deposit is pending.
 */
function ensureFunds(transition: Transition, lease: PaidLease, addedMicro: number): boolean {
  const reason = limitReached(transition, lease, addedMicro) ?? depositUsedUp(transition, lease, addedMicro)
  if (reason !== undefined) stopUnpaid(transition, lease, reason)
  const account = accountOf(transition.state, lease.member.channel)
  return reason === undefined && (account === undefined || channelAvailableMicro(transition, account) >= addedMicro)
}

/** Stops the job, unless it can do without this added worker and still pay the others. That lease then runs out. */
function stopUnpaid(transition: Transition, { job, gang, member }: PaidLease, reason: Reason): void {
  const isDispensable = gang.commit?.maxNodes !== undefined && job.spec.needs.minNodes > 0 && !isOriginal(member)
  const concernsAll = reason.reasonCode === ReasonCode.maxCost || reason.reasonCode === ReasonCode.monthlyLimit
  if (concernsAll || !isDispensable) stopJob(transition, job.job, reason)
}

function limitReached(
  transition: Transition,
  { job, member: { peer, payment } }: PaidLease,
  addedMicro: number
): Reason | undefined {
  if (remainingCostMicro(transition.job(job.job)) < addedMicro) return unpaidReason('maxCost')
  if (remainingLimitMicro(transition, payment.currency) < addedMicro) return unpaidReason('limit')
  return remainingTrustMicro(transition, peer, payment) < addedMicro ? unpaidReason('trust', peer) : undefined
}

/** Tops up the channel if possible. Returns the reason to stop the job if the deposit is exhausted. */
function depositUsedUp(transition: Transition, { gang, member }: PaidLease, addedMicro: number): Reason | undefined {
  const account = accountOf(transition.state, member.channel)
  if (account === undefined) return undefined
  if (account.isWithdrawing) return unpaidReason('withdrawal')
  const isUnderfunded = channelAvailableMicro(transition, account) < addedMicro
  // A job that has not started keeps waiting for a delayed deposit.
  const delay = gang.startedAt === undefined ? undefined : delayOf(transition, account.channel)
  const failure = fundingOf(transition, account.channel)?.failure ?? delay
  if (isUnderfunded && failure !== undefined) return { detail: depositFailed(failure) }
  topUp(transition, member)
  if (!isUnderfunded || isFunding(transition, account.channel)) return undefined
  return unpaidReason(allowanceAt(transition, member.peer, member.payment).by, member.peer)
}
