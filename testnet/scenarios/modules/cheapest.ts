/**
 * A ranking module that ranks bids by price alone. By default they are ranked by expected completion, then by price.
 * In a scenario: `modules: { ranking: modules/cheapest.ts }`
 */
import type { ReceivedBid } from '../../../protocol/market/bid.ts'

/** Scores a bid. The lowest score wins, and ties fall back to the default ranking. */
export function ranking({ bid }: ReceivedBid): number {
  return bid.priceMicroPerGpuHour
}
