/** Tracks a map's cost, separately for credits and each currency. */
import { CREDITS } from '../../../../protocol/payment/money.ts'
import { HOUR_MS } from '../../../core/text/duration.ts'
import type { Billing } from '../../base/replicas/budget.ts'
import type { MapView } from '../setup.ts'

/** Amounts in millionths, keyed by currency. */
export type Costs = Readonly<Record<string, number>>

/** Adds the cost of these members for `ms`. The sums are not rounded, because they are updated every second. */
export function withUsage(costs: Costs, members: readonly Billing[], ms: number): Costs {
  const sums = { ...costs }
  for (const { payment, units, priceMicroPerGpuHour } of members) {
    const currencyKey = payment?.currency ?? CREDITS
    sums[currencyKey] = (sums[currencyKey] ?? 0) + (units.length * priceMicroPerGpuHour * ms) / HOUR_MS
  }
  return sums
}

export function roundedCosts(costs: Costs): Costs {
  return Object.fromEntries(Object.entries(costs).map(([currencyKey, micro]) => [currencyKey, Math.round(micro)]))
}

/** @param remaining the estimate for the remaining pieces */
export function costView(spent: Costs, remaining?: Costs): Pick<MapView, 'spentMicro' | 'leftMicro' | 'money'> {
  const costIn = (currencyKey: string): Pick<MapView, 'spentMicro' | 'leftMicro'> => ({
    spentMicro: Math.round(spent[currencyKey] ?? 0),
    ...(remaining && { leftMicro: Math.round(remaining[currencyKey] ?? 0) })
  })
  const money = Object.keys(spent).flatMap((currency) =>
    currency === CREDITS ? [] : { currency, ...costIn(currency) }
  )
  return { ...costIn(CREDITS), ...(money.length > 0 && { money }) }
}
