/** The provider's side of its channels: claims, payouts, and refunds of idle deposits. */
import { type Channel, WITHDRAW_DELAY_MS } from '../../../protocol/payment/channel.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { type Channels, holdsMoney, recordOf, tryEach } from './channels.ts'
import type { Claimed } from './schema.ts'

/** A claim and its payout cost about this much at Base's lowest fee. The node does not know the price of ETH. */
const DUST_MICRO = 2000
/** Less than this waits for more, unless the requester withdraws. */
const DAILY_MICRO = 20_000
const IDLE_MS = 7 * DAY_MS

/** `urgent` claims only from channels with a withdrawal, and `asked` claims dust too. */
export type Occasion = 'urgent' | 'daily' | 'asked'

function isWorth({ currency }: Channels, micro: number, leastMicro: number): boolean {
  return micro >= (currency === TEST_CURRENCY ? 1 : leastMicro)
}

export function isClaimDue(channels: Channels, channel: Channel, occasion: Occasion): boolean {
  const { role, unclaimedMicro, withdrawableAt } = channels.view(channel)
  if (role !== 'provider') return false
  if (occasion === 'asked') return unclaimedMicro > 0
  if (withdrawableAt !== undefined) return isWorth(channels, unclaimedMicro, DUST_MICRO)
  return occasion === 'daily' && isWorth(channels, unclaimedMicro, DAILY_MICRO)
}

/** A withdrawal can have begun right after the last read. */
function claimBy(channels: Channels, channel: Channel): number {
  const known = channels.known(channel)
  return known === undefined ? channels.options.now() : (known.withdrawableAt ?? known.readAt + WITHDRAW_DELAY_MS)
}

/** What is worth a claim, and when the first of it can be lost. */
export function atRisk(channels: Channels): { micro: number; byAt: number } | undefined {
  const unclaimed = (channel: Channel): number => channels.view(channel).unclaimedMicro
  const open = channels.list('provider').filter((channel) => isWorth(channels, unclaimed(channel), DUST_MICRO))
  if (open.length === 0) return undefined
  return {
    micro: open.reduce((sum, channel) => sum + unclaimed(channel), 0),
    byAt: Math.min(...open.map((channel) => claimBy(channels, channel)))
  }
}

/** Returns the amount that was claimed. */
export async function claimChannel(channels: Channels, channel: Channel, onSigned?: () => void): Promise<number> {
  const { client, currency, options } = channels
  const incoming = recordOf(options.incoming(), channel)
  const sent = incoming && (await client.claim(incoming, onSigned))
  if (sent === undefined) return 0
  options.emit({ event: 'wallet:claimed', peer: channel.requester, micro: sent.micro, currency })
  return sent.micro
}

/** Returns to the payer what this node has not earned. */
export async function refundChannel(channels: Channels, channel: Channel, onSigned?: () => void): Promise<void> {
  const { client, currency, options } = channels
  const sent = await client.refund(channel, earnedMicro(channels, channel), onSigned)
  if (sent === undefined) return
  options.emit({ event: 'wallet:refunded', peer: channel.requester, micro: sent.micro, currency })
}

export async function claim(channels: Channels, occasion: Occasion): Promise<Claimed> {
  const { client, currency } = channels
  const all = channels.list('provider')
  const open = all
    .filter((channel) => earnedMicro(channels, channel) > (channels.known(channel)?.claimedMicro ?? 0))
    .filter((channel) => occasion !== 'urgent' || holdsMoney(channels.view(channel)))
    .sort((a, b) => claimBy(channels, a) - claimBy(channels, b))
  let claimedMicro = 0
  const failures = await tryEach(open, async (channel) => {
    await channels.read(channel)
    if (!isClaimDue(channels, channel, occasion)) return
    claimedMicro += await claimChannel(channels, channel)
    await channels.read(channel)
  })
  // A crash can come between a claim and its payout, so this does not depend on a claim just now.
  const receivers = occasion === 'urgent' && claimedMicro === 0 ? [] : all.map(({ receiver }) => receiver)
  let paidOutMicro = 0
  const payoutFailures = await tryEach(new Set(receivers), async (receiver) => {
    paidOutMicro += (await client.settle(receiver))?.micro ?? 0
  })
  return { currency, claimedMicro, paidOutMicro, failures: [...new Set([...failures, ...payoutFailures])] }
}

/** Claims that are still in the contract, since a payout is a second transaction. */
export async function unsettledMicro(channels: Channels): Promise<number> {
  let micro = 0
  for (const receiver of new Set(channels.list('provider').map((channel) => channel.receiver)))
    micro += await channels.client.unsettledMicro(receiver)
  return micro
}

/** Earnings that their deposits no longer cover. */
export function lostMicro(channels: Channels): number {
  const lost = (channel: Channel): number =>
    earnedMicro(channels, channel) - (channels.known(channel)?.balanceMicro ?? Infinity)
  return channels.list('provider').reduce((sum, channel) => sum + Math.max(0, lost(channel)), 0)
}

export function earnedMicro({ options }: Channels, channel: Channel): number {
  return recordOf(options.incoming(), channel)?.earnedMicro ?? 0
}

/** A requester that has used many providers would otherwise have its money locked with all of them. */
export async function refundIdle(channels: Channels): Promise<string[]> {
  const { options } = channels
  const isIdle = (channel: Channel): boolean =>
    options.now() - (channels.known(channel)?.usedAt ?? Infinity) >= IDLE_MS &&
    !options.isInUse(channel) &&
    // A copy of a data directory with a new identity does not know what the original has earned since.
    channel.provider === options.self &&
    // Otherwise strangers could make this node pay fees for nothing.
    isWorth(channels, Math.min(earnedMicro(channels, channel), channels.view(channel).unusedMicro), DUST_MICRO)
  return await tryEach(channels.list('provider').filter(isIdle), async (channel) => {
    await channels.change(channel, async () => {
      if (isIdle(channel)) await refundChannel(channels, channel)
    })
  })
}
