/** Payment channels, and the requests that the state machines make to the node's wallet. */
import type { PeerId } from '../messages/common.ts'
import type { Address, Payee, Voucher } from '../messages/payment.ts'

/** How long a payer must wait to complete a withdrawal. A home provider may be offline for days before it claims. */
export const WITHDRAW_DELAY_MS: number = 7 * 86_400_000

/** The longest that a lease priced in a currency runs without payment. */
export const MAX_UNPAID_MS = 60_000

/** A payment channel. Its on-chain ID includes both peer IDs, so that no other pair of peers can use its deposit. */
export interface Channel extends Payee {
  chain: string
  payer: Address
  requester: PeerId
  provider: PeerId
  /** The hash of the peer ids. Set only for a channel that a wallet found on the chain, whose peer ids are empty. */
  salt?: string | undefined
}

export function channelKey({ chain, requester, provider, payer, receiver, authorizer, salt }: Channel): string {
  const key = [chain, requester, provider, payer, receiver, authorizer].join('/')
  return salt === undefined ? key : `${key}/${salt}`
}

/** A channel as its contract reports it. */
export interface ChannelFunds {
  /** All deposits less withdrawals and refunds. Claims do not lower it. */
  balanceMicro: number
  claimedMicro: number
  /** Set during a withdrawal: when the payer can complete it, by the chain's clock. */
  withdrawableAt?: number
  /** The most that this withdrawal returns. */
  withdrawalMicro?: number
}

/**
 * Signs and verifies vouchers, deterministically and without IO. Without a wallet for the channel, `sign` returns
 * undefined and `verify` false.
 */
export interface VoucherSigner {
  sign: (channel: Channel, totalMicro: number) => Voucher | undefined
  verify: (channel: Channel, voucher: Voucher) => boolean
}

/** A provider's record of a channel. */
export interface IncomingChannel {
  channel: Channel
  /** The highest voucher received. */
  voucher: Voucher
  /** The amount that the provider claims. The voucher can be higher if a renewal was in flight when its lease ended. */
  earnedMicro: number
}

/** A requester's record of a channel. */
export interface OutgoingChannel {
  channel: Channel
  /** The total of the highest voucher. */
  signedMicro: number
  /** The sum of the countersigned receipts, plus the signed renewals of leases that have no receipt. */
  owedMicro: number
}

/** Each effect results in a `ChannelReport`. */
export type ChannelEffect =
  /** `fundChannel` tops the channel up to this balance. Idempotent. */
  { type: 'fundChannel'; channel: Channel; balanceMicro: number } | { type: 'readChannel'; channel: Channel }

export type ChannelReport =
  /** Also reported whenever the wallet reads a channel for its own purposes. */
  | { type: 'channelRead'; channel: Channel; funds: ChannelFunds }
  /**
   * `reason` is a message for this node's user, including the next step. `isTransient` means that a later retry may
   * succeed.
   */
  | { type: 'channelFailed'; channel: Channel; reason: string; isTransient?: boolean }
