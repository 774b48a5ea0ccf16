/**
 * What a requester has spent, and what its leases may still cost. A lease is paid either through a payment channel,
 * with signed vouchers that draw on a deposit, or by a monthly statement. Amounts that end in `Micro` are in millionths
 * of the currency.
 */
import type { JobId, PeerId } from '../../messages/messages.ts'
import type { Currency, Payment } from '../../messages/payment.ts'
import { type Channel, channelKey, MAX_UNPAID_MS } from '../../payment/channel.ts'
import { costMicro, monthAfter, monthOf } from '../../payment/money.ts'
import { endKey, type Gang, type GangMember, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import type { Accounts, ChannelAccount, RequesterState } from '../state.ts'

type AccountingState = Pick<RequesterState, 'jobs' | 'accounts'>

/** How long after its latest possible end a lease's receipt is still expected. */
const RECEIPT_WAIT_MS = 7 * 86_400_000

export type PaidMember = GangMember & { payment: Payment }

export interface PaidLease {
  job: Job
  gang: Gang
  member: PaidMember
}

export function isPaid<T extends { payment?: Payment }>(priced: T): priced is T & { payment: Payment } {
  return priced.payment !== undefined
}

export function outgoingChannels({ accounts }: AccountingState): ChannelAccount[] {
  return Object.values(accounts?.channels ?? {})
}

export function accountOf({ accounts }: AccountingState, channel: Channel | undefined): ChannelAccount | undefined {
  return channel && accounts?.channels[channelKey(channel)]
}

/**
 * The newest channel account with a provider. Each payout address has its own channel, but a bid names no address, so
 * plans assume the newest.
 */
export function newestAccount(state: AccountingState, peer: PeerId, chain: string): ChannelAccount | undefined {
  return outgoingChannels(state).findLast(({ channel }) => channel.provider === peer && channel.chain === chain)
}

export function spentKey(month: string, currency: Currency): string {
  return `${month}/${currency}`
}

/**
 * The spending that counts against the current month's limit. A voucher counts in full, since its provider can claim it
 * whatever the receipt says. The next month is included, because a provider with a fast clock can date a receipt there,
 * which must not free up this month's limit.
 */
export function spentMicro(state: AccountingState, currentMonth: string, currency: Currency): number {
  const spent = spentWithOpenLeases(state, currentMonth)
  return (spent[spentKey(currentMonth, currency)] ?? 0) + (spent[spentKey(monthAfter(currentMonth), currency)] ?? 0)
}

/**
 * The spending of every month that had any. Without `currentMonth`, open leases count in the month of their last
 * renewal.
 */
export function spending(
  state: AccountingState,
  currentMonth?: string
): Array<{ month: string; currency: Currency; micro: number }> {
  const spent = currentMonth === undefined ? (state.accounts?.spent ?? {}) : spentWithOpenLeases(state, currentMonth)
  return Object.entries(spent).flatMap(([key, micro]) => {
    const [month = '', currency = ''] = key.split('/')
    return micro === 0 ? [] : { month, currency, micro }
  })
}

/**
 * Spending by month, with open statement-billed leases moved to the current month. A statement bills a whole lease in
 * the month in which it ends, which is unknown until its receipt arrives.
 */
function spentWithOpenLeases(state: AccountingState, currentMonth: string): Accounts['spent'] {
  return openLeases(state)
    .filter((lease) => lease.member.channel === undefined && mayEndIn(lease, currentMonth))
    .reduce(
      (spent, lease) => withLeaseMoved(spent, lease, bookedMonth(state, lease), currentMonth),
      state.accounts?.spent ?? {}
    )
}

/**
 * Whether a lease may still end in this month. A crashed provider ends its lease when it returns, but one that never
 * returns must not use up the limit of every month.
 */
function mayEndIn(lease: PaidLease, month: string): boolean {
  const { gang, member } = lease
  const maxDurationMs = ((gang.unitMs[member.peer] ?? 0) + reservedUnitMs(lease)) / member.units.length
  const latestEndAt = (gang.startedAt ?? gang.committedAt) + (member.addedMs ?? 0) + maxDurationMs
  return isActive(lease) || month <= monthOf(latestEndAt + RECEIPT_WAIT_MS)
}

export function leaseKey({ job, gang, member }: PaidLease): string {
  return `${job.job}/${endKey(gang.attempt, member.peer)}`
}

/** The month in which the renewals of an open statement-billed lease are booked. */
export function bookedMonth({ accounts }: AccountingState, lease: PaidLease): string {
  return accounts?.bookedIn?.[leaseKey(lease)] ?? monthOf(lease.gang.committedAt)
}

/**
 * Moves a lease's amount from one month to another. It moves no more than `from` holds, so no month
 * becomes negative.
 */
export function withLeaseMoved(
  spent: Accounts['spent'],
  lease: PaidLease,
  from: string,
  to: string
): Accounts['spent'] {
  const fromKey = spentKey(from, lease.member.payment.currency)
  const toKey = spentKey(to, lease.member.payment.currency)
  const micro = Math.min(renewedMicro(lease), spent[fromKey] ?? 0)
  if (from === to || micro === 0) return spent
  return { ...spent, [fromKey]: (spent[fromKey] ?? 0) - micro, [toKey]: (spent[toKey] ?? 0) + micro }
}

/** The total of all vouchers ever signed for a provider. */
export function paidMicro(state: AccountingState, peer: PeerId, currency: Currency): number {
  return outgoingChannels(state)
    .filter((account) => account.channel.provider === peer && account.currency === currency)
    .reduce((sum, { signedMicro }) => sum + signedMicro, 0)
}

/**
 * The paid leases whose receipts are not yet countersigned or disputed, including those of earlier attempts and ended
 * jobs.
 */
export function openLeases({ jobs }: AccountingState): PaidLease[] {
  // Loops allocate less than `flatMap`. Each status request gets here, perhaps with thousands of ended jobs.
  const leases: PaidLease[] = []
  for (const job of Object.values(jobs))
    for (const gang of Object.values(job.gangs))
      for (const member of gang.members)
        if (isPaid(member) && job.ends[endKey(gang.attempt, member.peer)]?.pending !== false)
          leases.push({ job, gang, member })
  return leases
}

export function leasesOn(state: AccountingState, channel: Channel): PaidLease[] {
  const key = channelKey(channel)
  return openLeases(state).filter(({ member }) => member.channel !== undefined && channelKey(member.channel) === key)
}

/** Whether a job that has not ended may still need the deposit. */
export function isChannelInUse(state: AccountingState, channel: Channel): boolean {
  return leasesOn(state, channel).some(({ job }) => job.state !== JobState.ended)
}

const ACTIVE_STATES: readonly JobState[] = [JobState.committing, JobState.forming, JobState.running]

/** Whether an open lease is meant to keep running. */
export function isActive({ job, gang, member: { peer } }: PaidLease): boolean {
  const isPresent = gang.lost?.[peer] === undefined && job.ends[endKey(gang.attempt, peer)] === undefined
  return isPresent && gang.attempt === job.attempt && ACTIVE_STATES.includes(job.state) && !job.stopAsked
}

/** The amount of a lease's last renewal. */
export function renewedMicro({ gang, member }: PaidLease): number {
  return costMicro(member.priceMicroPerGpuHour, gang.unitMs[member.peer] ?? 0)
}

/** The prices and units of bids, grants or members. */
export type Rates = ReadonlyArray<{ priceMicroPerGpuHour: number; units: unknown[] }>

/**
 * The maximum cost of running these leases for another `ms`. Amounts are rounded down, so one millionth is added per
 * lease.
 */
export function costOfMs(leases: Rates, ms: number): number {
  return leases.reduce((sum, each) => sum + costMicro(each.priceMicroPerGpuHour, each.units.length * ms) + 1, 0)
}

/**
 * Whether the lease's grace period is paid for. It must begin before the attempt is over: a crashed provider may never
 * send a receipt, and the next attempt needs the reserved money.
 */
export function hasPaidGrace({ job, gang, member }: PaidLease): boolean {
  const hasBegun = gang.unitMsBeforeGrace?.[member.peer] !== undefined
  return member.billedGraceMs !== undefined && (hasBegun || isCurrent(job, gang) || hasAdvance(gang, member))
}

function isCurrent(job: Job, gang: Gang): boolean {
  return job.state !== JobState.ended && gang.attempt === job.attempt
}

/** Whether the provider may rely on the lease's advance payment, which takes effect with the first renewal. */
export function hasAdvance(gang: Gang, { peer, advanceMs }: GangMember): boolean {
  return advanceMs !== undefined && (gang.unitMsBeforeGrace?.[peer] ?? gang.unitMs[peer] ?? 0) > 0
}

/**
 * The usage reserved for the advance payment. If an attempt is abandoned before its first renewal, this is freed for
 * the next one.
 */
export function advanceUnitMs({ job, gang, member }: PaidLease): number {
  const mayRenew = isCurrent(job, gang) && (ACTIVE_STATES.includes(job.state) || job.state === JobState.finishing)
  return mayRenew || hasAdvance(gang, member) ? member.units.length * (member.advanceMs ?? 0) : 0
}

/**
 * The usage that a lease may still bill beyond its last renewal: its unpaid time and grace period, or the rest of its
 * advance payment.
 */
export function reservedUnitMs(lease: PaidLease): number {
  const { gang, member } = lease
  const graceMs = hasPaidGrace(lease) ? (member.billedGraceMs ?? 0) : 0
  const signedUnitMs = gang.unitMs[member.peer] ?? 0
  const usedUnitMs = signedUnitMs - (gang.unitMsBeforeGrace?.[member.peer] ?? signedUnitMs)
  return Math.max(member.units.length * (MAX_UNPAID_MS + graceMs) - usedUnitMs, advanceUnitMs(lease) - signedUnitMs)
}

/** The usage that the advance payment already covers. Renewals up to it only spend reserved money. */
export function prepaidUnitMs(lease: PaidLease): number {
  const { units, billedGraceMs = 0 } = lease.member
  return Math.max(0, advanceUnitMs(lease) - units.length * (MAX_UNPAID_MS + billedGraceMs))
}

/** Whether the advance payment keeps the lease running for more than a minute without this node. */
export function runsOnAdvance(lease: PaidLease): boolean {
  const { gang, member } = lease
  return hasAdvance(gang, member) && prepaidUnitMs(lease) > (gang.unitMs[member.peer] ?? 0)
}

/**
 * The most that these leases may still bill if they end now. As in `costOfMs`, one millionth is added per lease for
 * rounding.
 */
export function reserveMicro(leases: readonly PaidLease[]): number {
  return leases.reduce((sum, lease) => sum + costMicro(lease.member.priceMicroPerGpuHour, reservedUnitMs(lease)) + 1, 0)
}

/** The jobs with a lease that ends unless this node keeps paying. */
export function paidJobs(state: AccountingState): JobId[] {
  const current = openLeases(state).filter((lease) => isCurrent(lease.job, lease.gang) && !runsOnAdvance(lease))
  return [...new Set(current.map(({ job }) => job.job))]
}
