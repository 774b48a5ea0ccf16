/** Books what a paid lease costs, and signs its vouchers. */
import type { Voucher } from '../../messages/payment.ts'
import { channelKey } from '../../payment/channel.ts'
import { monthOf } from '../../payment/money.ts'
import type { Turn } from '../turn.ts'
import { accountOf, type PaidLease, type PaidMember, renewedMicro, spentKey, spentMicro } from './accounts.ts'
import { limitMicro } from './allowance.ts'
import type { ChannelAccount } from '../state.ts'

/** False after a restart until the node has reported its limits and loaded its wallet. */
export function isReadyToPay({ state: { policy, wallet, trust } }: Turn, { channel }: PaidMember): boolean {
  if (policy === undefined) return false
  return (
    channel === undefined ||
    (trust !== undefined && wallet?.address === channel.payer && wallet.chain === channel.chain)
  )
}

/**
 * Changes a lease's amount from that of its last renewal to `leaseMicro`. The caller has checked the limits, and journals
 * the renewal or receipt in the same turn.
 * @returns the part of the message that pays. Undefined if the wallet cannot pay now, and then nothing is booked
 */
export function pay(turn: Turn, lease: PaidLease, leaseMicro: number): { voucher?: Voucher } | undefined {
  const { job, gang, member } = lease
  if (!isReadyToPay(turn, member)) return undefined
  const { currency } = member.payment
  const month = monthOf(turn.at.wallMs)
  const addedMicro = leaseMicro - renewedMicro(lease)
  const account = accountOf(turn.state, member.channel)
  const voucher = account && signVoucher(turn, account, addedMicro)
  if (account !== undefined && voucher === undefined) return undefined
  // A receipt below last month's renewals must not add to this month's limit.
  if (account === undefined && (addedMicro > 0 || month === monthOf(gang.committedAt)))
    turn.record({ type: 'requester/accounted', spent: spentWith(turn, currency, addedMicro) })
  turn.emit(job, 'payment:signed', {
    ...{ attempt: gang.attempt, peer: member.peer, currency, month, leaseMicro },
    spentMicro: spentMicro(turn.state, month, currency),
    limitMicro: limitMicro(turn, currency),
    ...(account && { channel: channelKey(account.channel), totalMicro: voucher?.totalMicro })
  })
  return voucher === undefined ? {} : { voucher }
}

function signVoucher(turn: Turn, account: ChannelAccount, addedMicro: number): Voucher | undefined {
  const owedMicro = account.owedMicro + addedMicro
  if (addedMicro > 0 && owedMicro > account.balanceMicro) return undefined
  const voucher = turn.context.vouchers?.sign(account.channel, Math.max(account.signedMicro, owedMicro))
  if (voucher !== undefined) saveAccount(turn, { ...account, owedMicro, voucher })
  return voucher
}

/** Journals a channel. Whatever it owes beyond its highest voucher counts as signed, and as spent in this month. */
export function saveAccount(turn: Turn, account: ChannelAccount): void {
  const signedMicro = Math.max(account.signedMicro, account.owedMicro)
  turn.record({
    type: 'requester/accounted',
    channels: { [channelKey(account.channel)]: { ...account, signedMicro } },
    spent: spentWith(turn, account.currency, signedMicro - account.signedMicro)
  })
}

function spentWith({ state, at }: Turn, currency: string, addedMicro: number): Record<string, number> {
  const month = monthOf(at.wallMs)
  return addedMicro === 0
    ? {}
    : { [spentKey(month, currency)]: Math.max(0, spentMicro(state, month, currency) + addedMicro) }
}
