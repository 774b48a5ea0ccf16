/** The provider's side of an immediate refund. */
import type { Channel } from '../../../protocol/payment/channel.ts'
import { CHAINS } from '../../core/chain/chains.ts'
import { isUnconfirmedRestore } from '../../core/disk/restored.ts'
import { type Channels, recordOf } from './channels.ts'
import { claimChannel, earnedMicro, refundChannel } from './claims.ts'
import type { RefundAnswer } from './refund-request.ts'

/** The node does not know the price of ETH. It assumes 10,000 USD, so that it rather overrates a fee. */
const WEI_PER_MICRO = 10n ** 8n

class CapReached extends Error {}

/** Claims what this node has earned in the channel, and returns the rest to its payer. @throws ChainError */
export async function refund(channels: Channels, channel: Channel): Promise<RefundAnswer> {
  const { client, options } = channels
  // A restored node may not know its leases and earnings.
  if (!paysThisNode(channels, channel) || isUnconfirmedRestore(options.dataDir)) return 'refused'
  if (options.isInUse(channel)) return 'inUse'
  await channels.read(channel)
  const { unusedMicro, unclaimedMicro } = channels.view(channel)
  if (unusedMicro + unclaimedMicro === 0) return 'done'
  // An estimate for the claim, its payout and the refund.
  const feeWei = 2n * (await client.claimFeeWei())
  let isBooked = false
  const bookOnce = (): void => {
    if (!isBooked) bookFee(channels, channel, feeWei)
    isBooked = true
  }
  let claimedMicro = 0
  const claimAndRefund = async (): Promise<RefundAnswer> => {
    // A lease that is granted from here on waits for its first read until this has ended.
    if (options.isInUse(channel)) return 'inUse'
    claimedMicro = await claimChannel(channels, channel, bookOnce)
    await refundChannel(channels, channel, bookOnce)
    return 'done'
  }
  const answer = await channels.change(channel, claimAndRefund).catch((error: unknown): RefundAnswer => {
    if (error instanceof CapReached) return 'capped'
    throw error
  })
  // The daily claim repeats a payout that fails.
  if (claimedMicro > 0) await client.settle(channel.receiver).catch(() => undefined)
  return answer
}

/** Anybody can open a channel with this node as its authorizer and himself as its receiver. */
function paysThisNode(channels: Channels, channel: Channel): boolean {
  if (channels.roleIn(channel) !== 'provider') return false
  if (channel.receiver === channels.saved.settings.payout?.toLowerCase()) return true
  // Its leases were granted with an earlier payout address.
  return channels.known(channel) !== undefined || recordOf(channels.options.incoming(), channel) !== undefined
}

/**
 * Counts the part of a fee that the channel has not earned since its last refund against the daily cap. It is saved
 * before the fee is paid, so that neither a crash nor a full disk lifts the cap. @throws CapReached
 */
function bookFee(channels: Channels, channel: Channel, feeWei: bigint): void {
  const { saved, options } = channels
  const known = channels.touch(channel)
  const paidMicro = Math.min(earnedMicro(channels, channel), known.balanceMicro)
  const coveredWei = BigInt(Math.max(0, paidMicro - (known.earnedAtRefundMicro ?? 0))) * WEI_PER_MICRO
  if (feeWei > coveredWei) {
    const { chain } = saved.settings
    const day = new Date(options.now()).toISOString().slice(0, 10)
    const before = saved.refundFees?.[chain]
    const wei = (before?.day === day ? BigInt(before.wei) : 0n) + feeWei - coveredWei
    if (wei > CHAINS[chain].dailyRefundWei) throw new CapReached()
    saved.refundFees = { ...saved.refundFees, [chain]: { day, wei: String(wei) } }
  }
  known.earnedAtRefundMicro = paidMicro
  channels.save()
}
