/** The provider's side of payment channels: claims, payouts, and refunds of idle deposits. */
import { type Channel, WITHDRAW_DELAY_MS } from '../../../protocol/payment/channel.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import { type Channels, holdsMoney, recordOf, tryEach } from './channels.ts'
import type { Claimed } from './schema.ts'

/**
 * Dust: the approximate cost of a claim and its payout at the lowest fee of the Base chain, in millionths of the
 * currency. It is a constant because the node does not know the price of ETH.
 */
const DUST_MICRO = 2000
/** The minimum for a daily claim. Smaller amounts accumulate, unless the requester starts a withdrawal. */
const MIN_DAILY_CLAIM_MICRO = 20_000
const IDLE_MS = 7 * DAY_MS

/**
 * What triggered a claim. `urgent` claims only from channels with a pending withdrawal. `asked` (the user's command)
 * claims even dust.
 */
export type ClaimTrigger = 'urgent' | 'daily' | 'asked'

function meetsMinimum({ currency }: Channels, micro: number, minMicro: number): boolean {
  return micro >= (currency === TEST_CURRENCY ? 1 : minMicro)
}

export function isClaimDue(channels: Channels, channel: Channel, trigger: ClaimTrigger): boolean {
  const { role, unclaimedMicro, withdrawableAt } = channels.view(channel)
  if (role !== 'provider') return false
  if (trigger === 'asked') return unclaimedMicro > 0
  if (withdrawableAt !== undefined) return meetsMinimum(channels, unclaimedMicro, DUST_MICRO)
  return trigger === 'daily' && meetsMinimum(channels, unclaimedMicro, MIN_DAILY_CLAIM_MICRO)
}

/** The deadline for a claim. Assumes the worst case: a withdrawal that began right after the last read. */
function claimDeadline(channels: Channels, channel: Channel): number {
  const record = channels.known(channel)
  return record === undefined ? channels.options.now() : (record.withdrawableAt ?? record.readAt + WITHDRAW_DELAY_MS)
}

/** The total of the unclaimed earnings that are worth claiming, and the earliest time at which some can be lost. */
export function atRisk(channels: Channels): { micro: number; byAt: number } | undefined {
  const unclaimed = (channel: Channel): number => channels.view(channel).unclaimedMicro
  const claimable = channels
    .list('provider')
    .filter((channel) => meetsMinimum(channels, unclaimed(channel), DUST_MICRO))
  if (claimable.length === 0) return undefined
  return {
    micro: claimable.reduce((sum, channel) => sum + unclaimed(channel), 0),
    byAt: Math.min(...claimable.map((channel) => claimDeadline(channels, channel)))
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

/** Refunds the unearned part of the deposit to the payer. */
export async function refundChannel(channels: Channels, channel: Channel, onSigned?: () => void): Promise<void> {
  const { client, currency, options } = channels
  const sent = await client.refund(channel, earnedMicro(channels, channel), onSigned)
  if (sent === undefined) return
  options.emit({ event: 'wallet:refunded', peer: channel.requester, micro: sent.micro, currency })
}

export async function claim(channels: Channels, trigger: ClaimTrigger): Promise<Claimed> {
  const { client, currency } = channels
  const providerChannels = channels.list('provider')
  const claimable = providerChannels
    .filter((channel) => earnedMicro(channels, channel) > (channels.known(channel)?.claimedMicro ?? 0))
    .filter((channel) => trigger !== 'urgent' || holdsMoney(channels.view(channel)))
    .sort((a, b) => claimDeadline(channels, a) - claimDeadline(channels, b))
  let claimedMicro = 0
  const failures = await tryEach(claimable, async (channel) => {
    await channels.read(channel)
    if (!isClaimDue(channels, channel, trigger)) return
    claimedMicro += await claimChannel(channels, channel)
    await channels.read(channel)
  })
  // A crash can happen between a claim and its payout, so non-urgent runs attempt payouts even if they claimed nothing.
  const receivers = trigger === 'urgent' && claimedMicro === 0 ? [] : providerChannels.map(({ receiver }) => receiver)
  let paidOutMicro = 0
  const payoutFailures = await tryEach(new Set(receivers), async (receiver) => {
    paidOutMicro += (await client.settle(receiver))?.micro ?? 0
  })
  return { currency, claimedMicro, paidOutMicro, failures: [...new Set([...failures, ...payoutFailures])] }
}

/** The amount that is claimed but still in the contract, since a payout is a second transaction. */
export async function unsettledMicro(channels: Channels): Promise<number> {
  let micro = 0
  for (const receiver of new Set(channels.list('provider').map((channel) => channel.receiver)))
    micro += await channels.client.unsettledMicro(receiver)
  return micro
}

/** The earnings that the channels' remaining deposits no longer cover. */
export function lostMicro(channels: Channels): number {
  const lost = (channel: Channel): number =>
    earnedMicro(channels, channel) - (channels.known(channel)?.balanceMicro ?? Infinity)
  return channels.list('provider').reduce((sum, channel) => sum + Math.max(0, lost(channel)), 0)
}

export function earnedMicro({ options }: Channels, channel: Channel): number {
  return recordOf(options.incoming(), channel)?.earnedMicro ?? 0
}

/**
 * Refunds idle deposits. Otherwise a requester that has used many providers would have money locked with all of them.
 */
export async function refundIdle(channels: Channels): Promise<string[]> {
  const { options } = channels
  const isIdle = (channel: Channel): boolean =>
    options.now() - (channels.known(channel)?.usedAt ?? Infinity) >= IDLE_MS &&
    !options.isInUse(channel) &&
    // Skip channels of another identity: a copy of a data directory with a new identity does not know what the original
    // has earned since.
    channel.provider === options.self &&
    // Require some earnings, or strangers could make this node pay fees for nothing.
    meetsMinimum(channels, Math.min(earnedMicro(channels, channel), channels.view(channel).unusedMicro), DUST_MICRO)
  return await tryEach(channels.list('provider').filter(isIdle), async (channel) => {
    await channels.change(channel, async () => {
      if (isIdle(channel)) await refundChannel(channels, channel)
    })
  })
}
