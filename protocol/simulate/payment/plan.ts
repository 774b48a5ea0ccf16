/** The types that extend a simulation scenario with payments. */
import type { PeerId } from '../../messages/messages.ts'
import type { Scenario } from '../scenario.ts'

export const CURRENCY = 'USD'
export const CHAIN = 'simulated'

export interface WalletPlan {
  limitMicro: number
  /** The most that this node pays to any one provider. */
  ceilingMicro: number
  /**
   * Whether the node pays and charges only through statements.
   * @default false
   */
  isOffChain?: boolean
  /**
   * Makes the node cheat once a channel's total exceeds `honestMicro`: it forges vouchers (`forges`), stops raising
   * them (`underpays`), or only pretends to deposit (`overdraws`).
   */
  cheat?: { how: 'forges' | 'underpays' | 'overdraws'; honestMicro: number }
}

/** Something that happens to a node's wallet. `withdraw` is for a payer, `claim` and `refund` are for a provider. */
export type WalletAction = { atMs: number; peer: PeerId } & (
  | { type: 'claim' | 'refund' }
  | { type: 'withdraw'; delayMs?: number }
  | { type: 'rpcOutage'; forMs: number }
)

export interface PaidScenario extends Scenario {
  /** A node without an entry has no wallet and no monthly limit. */
  wallets: Record<PeerId, WalletPlan>
  actions: WalletAction[]
  isPrivate: boolean
  priceChanges?: PriceChange[]
}

export interface PriceChange {
  atMs: number
  peer: PeerId
  priceMicroPerGpuHour: number
}
