/** What a map costs. Credits and each currency are counted apart. */
import { CREDITS } from '../../../../protocol/payment/money.ts'
import { HOUR_MS } from '../../../core/text/duration.ts'
import type { Cost } from '../../../jobs/costs/job-cost.ts'
import type { Billing } from '../../base/replicas/budget.ts'
import type { MapView } from '../setup.ts'

/** Millionths by unit. */
export type Costs = Readonly<Record<string, number>>

/** Adds what these providers bill for `ms`. The sums keep their fractions, because they grow every second. */
export function withUsage(costs: Costs, members: readonly Billing[], ms: number): Costs {
  const sums = { ...costs }
  for (const { payment, units, priceMicroPerGpuHour } of members) {
    const unit = payment?.currency ?? CREDITS
    sums[unit] = (sums[unit] ?? 0) + (units.length * priceMicroPerGpuHour * ms) / HOUR_MS
  }
  return sums
}

export function roundedCosts(costs: Costs): Costs {
  return Object.fromEntries(Object.entries(costs).map(([unit, micro]) => [unit, Math.round(micro)]))
}

/** @param left the estimate for the remaining pieces */
export function costView(spent: Costs, left?: Costs): Pick<MapView, 'spentMicro' | 'leftMicro' | 'money'> {
  const costIn = (unit: string): Pick<MapView, 'spentMicro' | 'leftMicro'> => ({
    spentMicro: Math.round(spent[unit] ?? 0),
    ...(left && { leftMicro: Math.round(left[unit] ?? 0) })
  })
  const money = Object.keys(spent).flatMap((currency) =>
    currency === CREDITS ? [] : { currency, ...costIn(currency) }
  )
  return { ...costIn(CREDITS), ...(money.length > 0 && { money }) }
}

/** The map's own estimate, which is all that releases up to 0.5.0 know of its cost. */
export function estimatedCost({ spentMicro, money = [] }: Pick<MapView, 'spentMicro' | 'money'>): Cost[] {
  return [...money.map(({ leftMicro: _, ...spent }) => spent), { spentMicro }]
    .filter((spent) => spent.spentMicro > 0)
    .map((spent) => ({ ...spent, microPerHour: 0, isEstimate: true }))
}
