/**
 * The provider's side of an immediate refund of a payment channel's unused deposit. The provider pays the transaction
 * fees, up to a daily cap.
 */
import type { Channel } from '../../../protocol/payment/channel.ts'
import { CHAINS } from '../../core/chain/chains.ts'
import { type Channels, recordOf } from './channels.ts'
import { claimChannel, earnedMicro, refundChannel } from './claims.ts'
import type { RefundResponse } from './refund-request.ts'
import { isStoreUnconfirmed } from '../../core/state/recoveries.ts'

/** The node does not know the price of ETH. It assumes 10,000 USD, so that it errs toward overestimating fees. */
const WEI_PER_MICRO = 10n ** 8n

class CapReached extends Error {}

/** Claims what this node has earned in the channel, and returns the rest to its payer. @throws ChainError */
export async function refund(channels: Channels, channel: Channel): Promise<RefundResponse> {
  const { client, options } = channels
  // A restored or damaged node may not know its leases and earnings.
  if (!paysThisNode(channels, channel) || isStoreUnconfirmed(options.dataDir)) return 'refused'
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
  const claimAndRefund = async (): Promise<RefundResponse> => {
    // A lease that is granted after this check cannot read the channel until the refund has finished.
    if (options.isInUse(channel)) return 'inUse'
    claimedMicro = await claimChannel(channels, channel, bookOnce)
    await refundChannel(channels, channel, bookOnce)
    return 'done'
  }
  const status = await channels.change(channel, claimAndRefund).catch((error: unknown): RefundResponse => {
    if (error instanceof CapReached) return 'capped'
    throw error
  })
  // If the payout fails, the daily claim retries it.
  if (claimedMicro > 0) await client.settle(channel.receiver).catch(() => undefined)
  return status
}

/**
 * Whether the channel's payouts go to this node's owner. Anybody can open a channel with this node as the authorizer
 * (the wallet that claims from it) and themselves as the receiver of payouts.
 */
function paysThisNode(channels: Channels, channel: Channel): boolean {
  if (channels.roleIn(channel) !== 'provider') return false
  if (channel.receiver === channels.saved.settings.payout?.toLowerCase()) return true
  // A known channel with another receiver is from leases granted under an earlier payout address.
  return channels.known(channel) !== undefined || recordOf(channels.options.incoming(), channel) !== undefined
}

/**
 * Charges a fee to the daily cap, minus what the channel has earned since its last refund. The charge is saved before
 * the fee is paid, so that neither a crash nor a full disk bypasses the cap.
 * @throws CapReached
 */
function bookFee(channels: Channels, channel: Channel, feeWei: bigint): void {
  const { saved, options } = channels
  const record = channels.touch(channel)
  const paidMicro = Math.min(earnedMicro(channels, channel), record.balanceMicro)
  const coveredWei = BigInt(Math.max(0, paidMicro - (record.earnedAtRefundMicro ?? 0))) * WEI_PER_MICRO
  if (feeWei > coveredWei) {
    const { chain } = saved.settings
    const day = new Date(options.now()).toISOString().slice(0, 10)
    const previousFees = saved.refundFees?.[chain]
    const wei = (previousFees?.day === day ? BigInt(previousFees.wei) : 0n) + feeWei - coveredWei
    if (wei > CHAINS[chain].dailyRefundWei) throw new CapReached()
    saved.refundFees = { ...saved.refundFees, [chain]: { day, wei: String(wei) } }
  }
  record.earnedAtRefundMicro = paidMicro
  channels.save()
}
