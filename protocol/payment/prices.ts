/**
 * The prices shown to the user when a job is submitted, and the price ceiling derived from them (README, section 6.4).
 */
import type { Bid, Requirements } from '../messages/messages.ts'
import type { Currency } from '../messages/payment.ts'

/** The range of matching providers' prices per unit and hour, in one currency. Without `currency`, it is in credits. */
export interface PriceRange {
  currency?: Currency | undefined
  lowestMicro: number
  highestMicro: number
}

export interface CostLimits {
  needs: Pick<Requirements, 'maxPriceMicroPerGpuHour'>
  maxCostMicro?: number | undefined
  /** Whether the job's workload has a budget or a cost limit. */
  hasWorkloadLimit?: boolean | undefined
}

/** Whether the highest prices at submission act as the job's ceiling. An explicit limit from the user replaces that. */
export function hasCeiling({ needs, maxCostMicro, hasWorkloadLimit }: CostLimits): boolean {
  return needs.maxPriceMicroPerGpuHour === 0 && maxCostMicro === undefined && hasWorkloadLimit !== true
}

/**
 * One range per currency, and one for credits if any price is in credits. Empty if there are no prices.
 * @param spendable the currency that the job may spend. It gets a range even if no provider charges in it
 */
export function priceRanges(
  prices: ReadonlyArray<Pick<Bid, 'priceMicroPerGpuHour' | 'payment'>>,
  spendable: Currency | undefined
): PriceRange[] {
  if (prices.length === 0) return []
  const byCurrency = Map.groupBy(prices, ({ payment }) => payment?.currency)
  if (spendable !== undefined && !byCurrency.has(spendable)) byCurrency.set(spendable, [{ priceMicroPerGpuHour: 0 }])
  return [...byCurrency].map(([currency, all]) => {
    const micros = all.map(({ priceMicroPerGpuHour }) => priceMicroPerGpuHour)
    return {
      ...(currency !== undefined && { currency }),
      lowestMicro: Math.min(...micros),
      highestMicro: Math.max(...micros)
    }
  })
}

/** The highest price seen in this currency, or in credits if it is undefined. */
export function highestPriceMicro(ranges: readonly PriceRange[], currency: Currency | undefined): number {
  return ranges.find((range) => range.currency === currency)?.highestMicro ?? 0
}
