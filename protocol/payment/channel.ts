/** Payment channels, and what the state machines ask of the node's wallet. */
import type { PeerId } from '../messages/common.ts'
import type { Address, Payee, Voucher } from '../messages/payment.ts'

/** How long a payer waits for a withdrawal. A provider at home may be offline for days. */
export const WITHDRAW_DELAY_MS: number = 7 * 86_400_000

/** The most that a lease in a currency runs without payment. */
export const MAX_UNPAID_MS = 60_000

/** One channel. Both peer ids enter its id on the chain, so that no other pair of peers can use its deposit. */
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

/** Deterministic and without IO. Without a wallet for the channel, `sign` gives undefined and `verify` false. */
export interface VoucherSigner {
  sign: (channel: Channel, totalMicro: number) => Voucher | undefined
  verify: (channel: Channel, voucher: Voucher) => boolean
}

/** A provider's record of a channel. */
export interface IncomingChannel {
  channel: Channel
  /** The highest one. */
  voucher: Voucher
  /** What the provider claims. A voucher is higher if a renewal crossed the end of its lease. */
  earnedMicro: number
}

/** A requester's record of a channel. */
export interface OutgoingChannel {
  channel: Channel
  /** The total of the highest voucher. */
  signedMicro: number
  /** Countersigned receipts, and the renewals of leases without one. */
  owedMicro: number
}

/** Each is answered by a `ChannelReport`. */
export type ChannelEffect =
  /** Deposits whatever the channel lacks to this balance. Idempotent. */
  { type: 'fundChannel'; channel: Channel; balanceMicro: number } | { type: 'readChannel'; channel: Channel }

export type ChannelReport =
  /** Also reported whenever the wallet reads a channel for its own purposes. */
  | { type: 'channelRead'; channel: Channel; funds: ChannelFunds }
  /** `reason` is a sentence for this node's user, with the next step. `isTransient`: waiting may help. */
  | { type: 'channelFailed'; channel: Channel; reason: string; isTransient?: boolean }
