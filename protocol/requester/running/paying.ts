/** Pays running leases, and stops a job while the reserve still covers its end. */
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
import { allowanceAt, limitRoom, trustRoom } from '../payment/allowance.ts'
import { channelRoom, fundingOf, isFunding, noteChannel, topUp } from '../payment/deposits.ts'
import { obstacleAt, OBSTACLES } from '../payment/obstacles.ts'
import { isReadyToPay, pay } from '../payment/vouchers.ts'
import type { Turn } from '../turn.ts'
import { beginDelay, delayOf, depositFailed, followDeposit } from './deposit-delay.ts'
import { signPending } from './receipts.ts'
import { stopJob } from './stop.ts'
import { endKey } from '../job.ts'
import { LOST_MS, PAID_LEASE_TTL_MS } from '../../limits.ts'
import { costRoom } from '../payment/max-cost.ts'

/** Books a renewal, and returns the part of it that pays. Undefined if it must not be signed. */
export function payRenewal(turn: Turn, lease: PaidLease, unitMs: number): { voucher?: Voucher } | undefined {
  const { job, gang, member } = lease
  // Only the provider knows how much of a grace period is billed, so it asks.
  if (gang.unitMsBeforeGrace?.[member.peer] !== undefined) return undefined
  const addedUnitMs = unitMs - (gang.unitMs[member.peer] ?? 0)
  // After a longer gap, such as a closed laptop, the provider has ended the lease, unless it asks within its advance.
  const askedUnitMs = turn.live(job.job).asks[member.peer] ?? 0
  const hasRunOn = hasAdvance(gang, member) && unitMs <= Math.min(askedUnitMs, advanceUnitMs(lease))
  const hasLapsed = addedUnitMs > member.units.length * PAID_LEASE_TTL_MS && !hasRunOn
  const isOver = hasLapsed || endKey(gang.attempt, member.peer) in job.ends
  // A silent member may be dead. If it is not, it asks.
  const isSilent = turn.at.monoMs - (turn.live(job.job).heard[member.peer] ?? -Infinity) > LOST_MS
  if (isOver || isSilent || addedUnitMs < 0 || !isReadyToPay(turn, member)) return undefined
  const leaseMicro = costMicro(member.priceMicroPerGpuHour, unitMs)
  const securedMicro = Math.max(renewedMicro(lease), costMicro(member.priceMicroPerGpuHour, prepaidUnitMs(lease)))
  return secure(turn, lease, Math.max(0, leaseMicro - securedMicro)) ? pay(turn, lease, leaseMicro) : undefined
}

export function onPolicy(turn: Turn, report: PolicyReport): void {
  const { type: _, ...fields } = report
  const change = 'limits' in fields ? { trust: fields.limits } : 'wallet' in fields ? fields : { policy: fields }
  turn.record({ type: 'requester/viewChanged', volatile: true, change })
  for (const lease of openLeases(turn.state)) {
    signPending(turn, lease.job, lease.gang.attempt)
    const reason = isActive(lease) && isReadyToPay(turn, lease.member) ? limitReached(turn, lease, 0) : undefined
    if (reason !== undefined) stopJob(turn, lease.job.job, reason)
  }
  if (report.type !== 'wallet') return
  // A restart may have lost the report of a deposit, or of a withdrawal's end.
  for (const { channel, isWithdrawing } of outgoingChannels(turn.state))
    if (channel.chain === report.wallet?.chain && (isWithdrawing || leasesOn(turn.state, channel).length > 0))
      turn.effects.push({ type: 'readChannel', channel })
}

export function onChannel(turn: Turn, report: ChannelReport): void {
  const account = accountOf(turn.state, report.channel)
  if (account === undefined) return
  if (report.type === 'channelFailed' && report.isTransient === true)
    return beginDelay(turn, report.channel, report.reason)
  noteChannel(turn, account, report)
  for (const lease of leasesOn(turn.state, report.channel)) {
    signPending(turn, lease.job, lease.gang.attempt)
    if (!isActive(lease) || !isReadyToPay(turn, lease.member)) continue
    // A running job is checked at its renewals, so that no other job or replacement without a deposit stops it here.
    if (lease.gang.startedAt === undefined) secure(turn, lease, 0)
    else topUp(turn, lease.member)
  }
  followDeposit(turn, report.channel)
}

/** Whether the limits and the deposit allow so much more. If not, stops the job, unless a deposit is on its way. */
function secure(turn: Turn, lease: PaidLease, addedMicro: number): boolean {
  const reason = limitReached(turn, lease, addedMicro) ?? depositUsedUp(turn, lease, addedMicro)
  if (reason !== undefined) stopJob(turn, lease.job.job, reason)
  const account = accountOf(turn.state, lease.member.channel)
  return reason === undefined && (account === undefined || channelRoom(turn, account) >= addedMicro)
}

function limitReached(
  turn: Turn,
  { job, member: { peer, payment } }: PaidLease,
  addedMicro: number
): string | undefined {
  if (costRoom(turn.job(job.job)) < addedMicro) return OBSTACLES.maxCost
  if (limitRoom(turn, payment.currency) < addedMicro) return OBSTACLES.limit
  return trustRoom(turn, peer, payment) < addedMicro ? obstacleAt('trust', peer) : undefined
}

/** Tops the channel up if it can. */
function depositUsedUp(turn: Turn, { gang, member }: PaidLease, addedMicro: number): string | undefined {
  const account = accountOf(turn.state, member.channel)
  if (account === undefined) return undefined
  if (account.isWithdrawing) return OBSTACLES.withdrawal
  const isShort = channelRoom(turn, account) < addedMicro
  // A job that has not started waits for a deposit that is held up.
  const delay = gang.startedAt === undefined ? undefined : delayOf(turn, account.channel)
  const failure = fundingOf(turn, account.channel)?.failure ?? delay
  if (isShort && failure !== undefined) return depositFailed(failure)
  topUp(turn, member)
  if (!isShort || isFunding(turn, account.channel)) return undefined
  return obstacleAt(allowanceAt(turn, member.peer, member.payment).by, member.peer)
}
