/**
 * What a provider has earned through each payment channel. These accounts outlive their leases. A voucher is the
 * payer's signature on the total that may be claimed from a channel.
 */
import { type Channel, channelKey, type IncomingChannel } from '../payment/channel.ts'
import { costMicro } from '../payment/money.ts'
import { takesUnits } from './lease-phases.ts'
import type { ChannelAccount, LeaseRow, ProviderState, ProviderTable } from './state.ts'

/** The channels that have a voucher, with what may be claimed from each. */
export function incomingChannels({ table }: ProviderState): IncomingChannel[] {
  return Object.values(table.channels ?? {}).flatMap(({ channel, voucher, earnedMicro }) =>
    // After a restore from a backup, earlier claims can exceed the voucher.
    voucher === undefined ? [] : [{ channel, voucher, earnedMicro: Math.min(earnedMicro, voucher.totalMicro) }]
  )
}

/** Whether a lease or an unacknowledged receipt still depends on the deposit, which must then not be refunded. */
export function isDepositNeeded({ table }: ProviderState, channel: Channel): boolean {
  return leasesOn(table, channel).some(
    (row) => takesUnits(row.phase) || (row.end?.receipt !== undefined && !row.acked.includes(row.requester))
  )
}

export function leasesOn({ leases }: ProviderTable, channel: Channel): LeaseRow[] {
  const key = channelKey(channel)
  return Object.values(leases).filter((row) => row.channel !== undefined && channelKey(row.channel) === key)
}

export function accountOf({ channels }: ProviderTable, channel: Channel): ChannelAccount {
  return channels?.[channelKey(channel)] ?? { channel, earnedMicro: 0, peakMicro: 0 }
}

export function withAccount(table: ProviderTable, channel: Channel, change: Partial<ChannelAccount>): ProviderTable {
  const account = { ...accountOf(table, channel), ...change }
  account.peakMicro = Math.max(account.peakMicro, account.earnedMicro)
  return { ...table, channels: { ...table.channels, [channelKey(channel)]: account } }
}

/**
 * What a lease has earned: the amount of its countersigned receipt. Until that exists, the amount of its last renewal,
 * or of the unsigned receipt if that is lower.
 */
export function earnedBy({ grant, renewals, ending, signature }: LeaseRow): number {
  const billedUnitMs = ending?.usage?.unitMs ?? renewals.unitMs
  const unitMs = signature === undefined ? Math.min(renewals.unitMs, billedUnitMs) : billedUnitMs
  return costMicro(grant.priceMicroPerGpuHour, unitMs)
}

/** Applies a change in a lease's earnings to its channel's account. */
export function withEarnings(table: ProviderTable, before: LeaseRow, after: LeaseRow): ProviderTable {
  const { channel } = after
  if (channel === undefined || earnedBy(after) === earnedBy(before)) return table
  const earnedMicro = accountOf(table, channel).earnedMicro + earnedBy(after) - earnedBy(before)
  return withAccount(table, channel, { earnedMicro })
}
