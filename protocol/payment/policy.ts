/** What a node's owner allows it to charge and to spend. */
import type { PeerId } from '../messages/common.ts'
import type { Address, Currency, Payee } from '../messages/payment.ts'
import type { Money } from './money.ts'

/** A provider's payment settings. */
export interface ChargeSettings {
  /** The currency of the price. Default: credits. */
  currency?: Currency
  /** Whether friends also pay when the price is in a currency. Default: false. */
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
  /**
   * Set with `payee` while this node cannot verify deposits on the chain. It then accepts no new lease through a
   * channel.
   */
  isChainUnreadable?: boolean
}

/** The `field` of a refusal from a provider that cannot read its chain. */
export const UNREADABLE_CHAIN_FIELD = 'payment'

/** How far a requester trusts the providers that it pays through channels, in its wallet's currency. */
export interface TrustLimits {
  /** The cap on total payments to each provider. */
  ceilingsMicro: Readonly<Record<PeerId, number>>
  /** The cap for providers that are not in `ceilingsMicro`. */
  newcomerMicro: number
  /** The benchmarks that are still valid. If absent, GPUs are paid for without a benchmark. */
  gpus?: Readonly<Record<PeerId, GpuBenchmark>>
  /** Set for a while after this node was cheated: the providers with a good history. All others are ranked last. */
  proven?: readonly PeerId[]
}

/**
 * How many GPUs ran concurrently, and the speed of the slowest. `failed` also covers a provider that refused the
 * benchmark.
 */
export type GpuBenchmark = { count: number; teraflops: number } | 'failed' | 'waived'

/**
 * Reports of the payment settings to the state machine, sent right after a restart and when they change. Until then, no
 * new lease costs money.
 */
export type PolicyReport =
  /** `isPrivate` means that all peers were invited to this network, so they may bill each other. */
  | { type: 'paymentPolicy'; monthlyLimit: Money | undefined; isPrivate: boolean }
  | { type: 'wallet'; wallet: WalletInfo | undefined }
  | { type: 'trust'; limits: TrustLimits }
