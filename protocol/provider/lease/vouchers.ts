/**
 * Stores payment vouchers, and checks whether they cover a renewal or a receipt. A voucher is the requester's signature
 * on the total that may be claimed from a payment channel.
 */
import type { PeerId } from '../../messages/messages.ts'
import type { Voucher } from '../../messages/payment.ts'
import { type Channel, WITHDRAW_DELAY_MS } from '../../payment/channel.ts'
import { costMicro } from '../../payment/money.ts'
import { accountOf, earnedBy } from '../channels.ts'
import type { LeaseRow, ProviderTable } from '../state.ts'
import type { Transition } from '../transition.ts'

/**
 * How long a balance reading stays valid. An RPC outage ends no lease until it is long enough to hide a withdrawal that
 * would leave little time to claim.
 */
const BALANCE_VALID_MS = WITHDRAW_DELAY_MS / 7

/** Journals a higher voucher, even if its message is then dropped or its lease is forgotten. */
export function keepVoucher(transition: Transition, row: LeaseRow | undefined, from: PeerId, voucher: Voucher): void {
  const { table } = transition.state
  // Accounts are kept forever, so only a lease that started, and thus had a deposit, can open one.
  const candidates: Array<{ channel?: Channel }> =
    row?.startedAt === undefined ? Object.values(table.channels ?? {}) : [row]
  for (const { channel } of candidates) {
    if (channel?.requester !== from || voucher.totalMicro <= signedMicro(table, channel)) continue
    if (transition.options.vouchers?.verify(channel, voucher) === true)
      return transition.record({ type: 'provider/voucherKept', channel, voucher })
  }
}

function signedMicro(table: ProviderTable, channel: Channel): number {
  return accountOf(table, channel).voucher?.totalMicro ?? 0
}

/** Whether the highest voucher covers this usage of the lease, on top of the channel's other leases. */
export function hasVoucherFor({ state: { table } }: Transition, row: LeaseRow, unitMs: number): boolean {
  return (
    row.channel === undefined || totalEarnedMicro(table, row.channel, row, unitMs) <= signedMicro(table, row.channel)
  )
}

/** Whether the deposit covers this usage of the lease, on top of the channel's other leases. */
export function hasDepositFor(transition: Transition, row: LeaseRow, unitMs: number): boolean {
  if (row.channel === undefined) return true
  const { deposit } = transition.member(row.lease)
  if (deposit === undefined || transition.at.monoMs - deposit.readMono > BALANCE_VALID_MS) return false
  return totalEarnedMicro(transition.state.table, row.channel, row, unitMs) <= deposit.balanceMicro
}

/**
 * Whether a receipt is paid. If the deposit seems too small, it is read again before the next acknowledgement. After a
 * restart no balance is known, and the voucher suffices.
 */
export function checkReceiptPaid(transition: Transition, row: LeaseRow, unitMs: number): boolean {
  if (row.channel === undefined) return true
  if (transition.member(row.lease).deposit === undefined || hasDepositFor(transition, row, unitMs))
    return hasVoucherFor(transition, row, unitMs)
  transition.effects.push({ type: 'readChannel', channel: row.channel })
  return false
}

function totalEarnedMicro(table: ProviderTable, channel: Channel, row: LeaseRow, unitMs: number): number {
  return accountOf(table, channel).earnedMicro - earnedBy(row) + costMicro(row.grant.priceMicroPerGpuHour, unitMs)
}

/** Logs each channel whose voucher or earnings have changed in this transition. */
export function emitAccounts(transition: Transition, previous: ProviderTable): void {
  const { channels } = transition.state.table
  if (channels === previous.channels) return
  for (const [channel, account] of Object.entries(channels ?? {})) {
    if (account === previous.channels?.[channel] || account.voucher === undefined) continue
    const { totalMicro } = account.voucher
    const earnedMicro = Math.min(account.earnedMicro, totalMicro)
    transition.effects.push({ type: 'emit', event: { event: 'voucher:accepted', channel, totalMicro, earnedMicro } })
  }
}
