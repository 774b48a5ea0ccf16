/** The provider's side of an immediate refund. */
import type { Channel } from '../../../protocol/payment/channel.ts'
import { CHAINS } from '../../core/chain/chains.ts'
import { isUnconfirmedRestore } from '../../core/disk/restored.ts'
import { type Channels, recordOf } from './channels.ts'
import type { RefundAnswer } from './refund-request.ts'

/** The node does not know the price of ETH. It assumes 10,000 USD, so that it rather overrates a fee. */
const WEI_PER_MICRO = 10n ** 8n

/** Claims what this node has earned in the channel, and returns the rest to its payer. @throws ChainError */
export async function refund(channels: Channels, channel: Channel): Promise<RefundAnswer> {
  const { client, currency, options } = channels
  // A restored node may not know its leases and earnings.
  if (channels.roleIn(channel) !== 'provider' || isUnconfirmedRestore(options.dataDir)) return 'refused'
  if (options.isInUse(channel)) return 'inUse'
  await channels.read(channel)
  if (channels.view(channel).unusedMicro === 0) return 'done'
  // An estimate for the claim, its payout and the refund.
  const feeWei = 2n * (await client.claimFeeWei())
  const peer = channel.requester
  let hasClaimed = false
  const answer = await channels.change(channel, async (): Promise<RefundAnswer> => {
    // A lease that is granted from here on waits for its first read until this has ended.
    if (options.isInUse(channel)) return 'inUse'
    if (!bookFee(channels, channel, feeWei)) return 'capped'
    const incoming = recordOf(options.incoming(), channel)
    const claimed = incoming && (await client.claim(incoming))
    hasClaimed = claimed !== undefined
    if (claimed !== undefined) options.emit({ event: 'wallet:claimed', peer, micro: claimed.micro, currency })
    const sent = await client.refund(channel, incoming?.earnedMicro ?? 0)
    if (sent !== undefined) options.emit({ event: 'wallet:refunded', peer, micro: sent.micro, currency })
    return 'done'
  })
  // The daily claim repeats a payout that fails.
  if (hasClaimed) await client.settle(channel.receiver).catch(() => undefined)
  return answer
}

/**
 * Counts the part of a fee that the channel has not earned since its last refund against the daily cap. False if it
 * does not fit. It is saved before the fee is paid, so that neither a crash nor a full disk lifts the cap.
 */
function bookFee(channels: Channels, channel: Channel, feeWei: bigint): boolean {
  const { saved, options } = channels
  const known = channels.touch(channel)
  const { claimedMicro, unclaimedMicro } = channels.view(channel)
  const earnedMicro = claimedMicro + unclaimedMicro
  const coveredWei = BigInt(Math.max(0, earnedMicro - (known.earnedAtRefundMicro ?? 0))) * WEI_PER_MICRO
  if (feeWei > coveredWei) {
    const { chain } = saved.settings
    const day = new Date(options.now()).toISOString().slice(0, 10)
    const before = saved.refundFees?.[chain]
    const wei = (before?.day === day ? BigInt(before.wei) : 0n) + feeWei - coveredWei
    if (wei > CHAINS[chain].dailyRefundWei) return false
    saved.refundFees = { ...saved.refundFees, [chain]: { day, wei: String(wei) } }
  }
  known.earnedAtRefundMicro = earnedMicro
  channels.save()
  return true
}
