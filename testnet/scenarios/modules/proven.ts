/**
 * A ranking module that prefers providers whose earlier runs were fast for their GPU model. Unknown providers count as
 * average. Usage in a scenario: `modules: { ranking: modules/proven.ts }`
 */
import type { ReceivedBid } from '../../../protocol/market/bid.ts'
import type { MarketView } from '../../../protocol/market/ranker.ts'

/**
 * Scores a bid. The lowest score wins, and ties fall back to the default ranking. `log` is the logarithm of the
 * provider's speed relative to its GPU model.
 */
export function ranking({ peer }: ReceivedBid, _needs: unknown, { speeds }: MarketView): number {
  return -(speeds.providers.get(peer)?.log ?? 0)
}
