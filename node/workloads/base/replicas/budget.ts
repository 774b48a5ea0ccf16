/** Keeps a service's replicas within its hourly budget. Prices are in millionths of the budget's currency. */
import type { Requirements } from '../../../../protocol/messages/messages.ts'
import type { JobMember } from '../../../jobs/job.ts'
import type { Currency } from '../../../../protocol/messages/payment.ts'
import { limitCurrency } from '../../../jobs/fields/limit-unit.ts'
import { paidUnits } from '../../../jobs/prices/units.ts'
import type { ReplicaSetPlan } from './plan.ts'

/**
 * A new replica may cost at most this multiple of the most expensive running one. It thus does not reserve the whole
 * budget, and several can start at once.
 */
const MAX_PRICE_RATIO = 1.5

export type Billing = Pick<JobMember, 'units' | 'priceMicroPerGpuHour' | 'payment'>

/** The hourly cost of the members that bill in `currency`, or in credits if it is undefined. */
export function hourlyCost(members: readonly Billing[], currency?: Currency): number {
  return members
    .filter(({ payment }) => payment?.currency === currency)
    .reduce((sum, { units, priceMicroPerGpuHour }) => sum + units.length * priceMicroPerGpuHour, 0)
}

/** Whether a replica that started before the budget changed is billed in a currency that the budget does not cover. */
export function evadesBudget({ budgetMicroPerHour, job }: ReplicaSetPlan, members: readonly Billing[] = []): boolean {
  if (budgetMicroPerHour === undefined) return false
  return members.some(
    (member) => member.priceMicroPerGpuHour > 0 && member.payment?.currency !== limitCurrency(job.needs)
  )
}

/** The cost of a replica that has not ended. */
export interface Cost {
  /** Its maximum cost per hour. */
  mostMicro: number
  /** Whether its providers, and therefore its price, are final. */
  isSettled: boolean
}

/** How many replicas the budget allows, if new ones cost as much as the most expensive running one. */
export function affordableReplicas(budgetMicro: number | undefined, costs: readonly Cost[]): number {
  if (budgetMicro === undefined) return Infinity
  // After a node restart, the prices of its replicas are not known immediately.
  if (committedCost(costs) === Infinity) return costs.length
  const highestCost = highestSettledCost(costs)
  return highestCost === 0 ? Infinity : costs.length + Math.floor((budgetMicro - committedCost(costs)) / highestCost)
}

/**
 * The maximum price per GPU hour for the next replica, so that the budget holds whichever provider runs it. 0 means any
 * price. Undefined if the budget is exhausted.
 */
export function priceLimit(
  budgetMicro: number | undefined,
  costs: readonly Cost[],
  needs: Pick<Requirements, 'gpus' | 'nodes' | 'maxPriceMicroPerGpuHour'>
): number | undefined {
  const jobMaxPrice = needs.maxPriceMicroPerGpuHour
  if (budgetMicro === undefined) return jobMaxPrice
  const highestCost = highestSettledCost(costs)
  const remainingMicro = budgetMicro - committedCost(costs)
  const maxCostMicro = highestCost === 0 ? remainingMicro : Math.min(remainingMicro, highestCost * MAX_PRICE_RATIO)
  const limit = Math.floor(maxCostMicro / paidUnits(needs))
  if (limit <= 0) return undefined
  return jobMaxPrice === 0 ? limit : Math.min(jobMaxPrice, limit)
}

export function committedCost(costs: readonly Cost[]): number {
  return costs.reduce((sum, { mostMicro }) => sum + mostMicro, 0)
}

function highestSettledCost(costs: readonly Cost[]): number {
  return Math.max(0, ...costs.flatMap(({ mostMicro, isSettled }) => (isSettled ? [mostMicro] : [])))
}
