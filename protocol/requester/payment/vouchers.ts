/**
 * Books what a paid lease costs, and signs its vouchers. A voucher lets a provider claim a cumulative total from the
 * deposit in a payment channel. A lease without a channel is billed by monthly statement.
 */
import { UNIT_TIME_SLACK_MS } from '../../limits.ts'
import type { UsageReceipt } from '../../messages/messages.ts'
import type { Voucher } from '../../messages/payment.ts'
import { channelKey } from '../../payment/channel.ts'
import { monthOf } from '../../payment/money.ts'
import type { Transition } from '../transition.ts'
import {
  accountOf,
  bookedMonth,
  leaseKey,
  openLeases,
  type PaidLease,
  type PaidMember,
  renewedMicro,
  spentKey,
  spentMicro,
  withLeaseMoved
} from './accounts.ts'
import { limitMicro } from './allowance.ts'
import type { ChannelAccount } from '../state.ts'

/** False after a restart until the node has reported its limits and loaded its wallet. */
export function isReadyToPay({ state: { policy, wallet, trust } }: Transition, { channel }: PaidMember): boolean {
  if (policy === undefined) return false
  return (
    channel === undefined ||
    (trust !== undefined && wallet?.address === channel.payer && wallet.chain === channel.chain)
  )
}

/**
 * Changes a lease's amount from that of its last renewal to `leaseMicro`. The caller has checked the limits, and
 * journals the renewal or receipt in the same transition.
 * @returns the message's payment fields, or undefined if the wallet cannot pay now, in which case nothing is booked
 */
export function pay(
  transition: Transition,
  lease: PaidLease,
  leaseMicro: number,
  receipt?: UsageReceipt
): { voucher?: Voucher } | undefined {
  const { job, gang, member } = lease
  if (!isReadyToPay(transition, member)) return undefined
  const { currency } = member.payment
  const month = monthOf(transition.at.wallMs)
  const addedMicro = leaseMicro - renewedMicro(lease)
  const account = accountOf(transition.state, member.channel)
  const voucher = account && signVoucher(transition, account, addedMicro)
  if (account !== undefined && voucher === undefined) return undefined
  if (account === undefined)
    bookStatement(transition, lease, addedMicro, receipt && monthOfEnd(transition, lease, receipt))
  transition.emit(job, 'payment:signed', {
    attempt: gang.attempt,
    peer: member.peer,
    currency,
    month,
    leaseMicro,
    spentMicro: spentMicro(transition.state, month, currency),
    limitMicro: limitMicro(transition, currency),
    ...(account && { channel: channelKey(account.channel), totalMicro: voucher?.totalMicro })
  })
  return voucher === undefined ? {} : { voucher }
}

/**
 * Books a statement-billed lease. Its whole amount moves to the month in which it ended, or to the current month if it
 * is still open.
 */
function bookStatement(
  transition: Transition,
  lease: PaidLease,
  addedMicro: number,
  endMonth: string | undefined
): void {
  const { state, at } = transition
  const month = endMonth ?? monthOf(at.wallMs)
  const spentBefore = state.accounts?.spent ?? {}
  const from = bookedMonth(state, lease)
  const moved = withLeaseMoved(spentBefore, lease, from, month)
  const key = spentKey(month, lease.member.payment.currency)
  const spentAfter = { ...moved, [key]: Math.max(0, (moved[key] ?? 0) + addedMicro) }
  transition.record({
    type: 'requester/accounted',
    spent: Object.fromEntries(Object.entries(spentAfter).filter(([each, micro]) => micro !== spentBefore[each])),
    ...(from !== month && { bookedIn: { ...openBookings(transition), [leaseKey(lease)]: month } })
  })
}

function openBookings({ state }: Transition): Record<string, string> {
  const open = new Set(openLeases(state).map(leaseKey))
  return Object.fromEntries(Object.entries(state.accounts?.bookedIn ?? {}).filter(([key]) => open.has(key)))
}

/**
 * The month in which a lease ended. The provider chooses that date, so it is clamped to the possible range, or it could
 * be used to bypass the monthly limit.
 */
function monthOfEnd({ at }: Transition, { gang, member }: PaidLease, { endedAt, unitMs }: UsageReceipt): string {
  const earliestAt = gang.committedAt + (member.addedMs ?? 0) + unitMs / member.units.length - UNIT_TIME_SLACK_MS
  return monthOf(Math.min(Math.max(endedAt, earliestAt), at.wallMs + UNIT_TIME_SLACK_MS))
}

function signVoucher(transition: Transition, account: ChannelAccount, addedMicro: number): Voucher | undefined {
  const owedMicro = account.owedMicro + addedMicro
  if (addedMicro > 0 && owedMicro > account.balanceMicro) return undefined
  const voucher = transition.context.vouchers?.sign(account.channel, Math.max(account.signedMicro, owedMicro))
  if (voucher !== undefined) saveAccount(transition, { ...account, owedMicro, voucher })
  return voucher
}

/** Journals a channel account. Any debt beyond its highest voucher counts as signed, and as spent in this month. */
export function saveAccount(transition: Transition, account: ChannelAccount): void {
  const signedMicro = Math.max(account.signedMicro, account.owedMicro)
  transition.record({
    type: 'requester/accounted',
    channels: { [channelKey(account.channel)]: { ...account, signedMicro } },
    spent: spentWith(transition, account.currency, signedMicro - account.signedMicro)
  })
}

function spentWith({ state, at }: Transition, currency: string, addedMicro: number): Record<string, number> {
  const key = spentKey(monthOf(at.wallMs), currency)
  return addedMicro === 0 ? {} : { [key]: Math.max(0, (state.accounts?.spent[key] ?? 0) + addedMicro) }
}
