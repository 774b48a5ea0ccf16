/** The prices that a job's user sees at its submission, and the ceiling that follows from them (README, section 6.4). */
import type { Bid, Requirements } from '../messages/messages.ts'
import type { Currency } from '../messages/payment.ts'

/** What the providers that fit ask per unit and hour, in one currency or else in credits. */
export interface PriceRange {
  currency?: Currency | undefined
  lowestMicro: number
  highestMicro: number
}

export interface CostLimits {
  needs: Pick<Requirements, 'maxPriceMicroPerGpuHour'>
  maxCostMicro?: number | undefined
  /** Its workload has a budget or a cost limit. */
  hasWorkloadLimit?: boolean | undefined
}

/** Whether the highest prices at the submission bind a job. A limit of its user replaces them. */
export function hasCeiling({ needs, maxCostMicro, hasWorkloadLimit }: CostLimits): boolean {
  return needs.maxPriceMicroPerGpuHour === 0 && maxCostMicro === undefined && hasWorkloadLimit !== true
}

/**
 * One range for each unit. Empty without prices.
 * @param spendable the currency that the job may spend. It gets a range even if nobody asks for it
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

/** The highest price that was seen in this unit. */
export function highestPriceMicro(ranges: readonly PriceRange[], currency: Currency | undefined): number {
  return ranges.find((range) => range.currency === currency)?.highestMicro ?? 0
}
