/** What a node's owner allows it to charge and to spend. */
import type { PeerId } from '../messages/common.ts'
import type { Address, Currency, Payee } from '../messages/payment.ts'
import type { Money } from './money.ts'

/** The settings of a provider that concern money. */
export interface ChargeSettings {
  /** The currency of the price. Default: credits. */
  currency?: Currency
  /** Whether friends pay a price in a currency too. Default: false. */
  chargeFriends?: boolean
}

/** The node's wallet, once it is loaded and allowed to be used. */
export interface WalletInfo {
  chain: string
  /** The currency of the chain's token. */
  currency: Currency
  address: Address
  /** Absent: this node accepts no payment through channels. */
  payee?: Payee
  /** With `payee`: this node could not check a deposit now, so it takes no new lease through a channel. */
  isChainUnreadable?: boolean
}

/** The field of a refusal whose provider cannot read its chain. */
export const UNREADABLE_CHAIN_FIELD = 'payment'

/** How far a requester trusts the providers that it pays through channels, in its wallet's currency. */
export interface TrustLimits {
  /** The most that each provider may have been paid in total. */
  ceilingsMicro: Readonly<Record<PeerId, number>>
  /** The ceiling of all others. */
  newcomerMicro: number
  /** The benchmarks that still count. Absent: GPUs are paid for without one. */
  gpus?: Readonly<Record<PeerId, GpuBenchmark>>
  /** Set for a while after this node was cheated: the providers with a good history. All others are ranked last. */
  proven?: readonly PeerId[]
}

/** How many GPUs worked at once, and the speed of the slowest. `failed` includes a provider that refused it. */
export type GpuBenchmark = { count: number; teraflops: number } | 'failed' | 'waived'

/** Reported right after `restarted`, and when they change. Until then, no new lease costs money. */
export type PolicyReport =
  /** `isPrivate`: all peers were invited to this network, so they may bill each other. */
  | { type: 'paymentPolicy'; monthlyLimit: Money | undefined; isPrivate: boolean }
  | { type: 'wallet'; wallet: WalletInfo | undefined }
  | { type: 'trust'; limits: TrustLimits }
