/** What a scenario with payments adds to a plain one. */
import type { PeerId } from '../../messages/messages.ts'
import type { Scenario } from '../scenario.ts'

export const CURRENCY = 'USD'
export const CHAIN = 'simulated'

export interface WalletPlan {
  limitMicro: number
  /** Its trust in each provider. */
  ceilingMicro: number
  /** It pays and charges only through statements. @default false */
  isOffChain?: boolean
  /** Beyond `honestMicro` in a channel, it forges vouchers, signs for no more, or only pretends to deposit. */
  cheat?: { how: 'forges' | 'underpays' | 'overdraws'; honestMicro: number }
}

/** Something that happens to a node's wallet. `withdraw` is for a payer, `claim` and `refund` are for a provider. */
export type WalletAction = { atMs: number; peer: PeerId } & (
  | { type: 'claim' | 'refund' }
  | { type: 'withdraw'; delayMs?: number }
  | { type: 'rpcOutage'; forMs: number }
)

export interface PaidScenario extends Scenario {
  /** A node without an entry knows nothing of money, like one of release 0.4. */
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
