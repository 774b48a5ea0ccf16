/** Keeps the replicas of a service within what they may cost in an hour. Prices are in millionths of the budget's unit. */
import type { Requirements } from '../../../../protocol/messages/messages.ts'
import type { JobMember } from '../../../jobs/job.ts'
import type { Currency } from '../../../../protocol/messages/payment.ts'
import { limitCurrency } from '../../../jobs/fields/limit-unit.ts'
import { paidUnits } from '../../../jobs/prices/units.ts'
import type { ReplicaSetPlan } from './plan.ts'

/** A new replica may cost so much more than the dearest one that runs. So several can start at one time. */
const DEARER = 1.5

export type Billing = Pick<JobMember, 'units' | 'priceMicroPerGpuHour' | 'payment'>

/** What providers bill for an hour in one currency, or else in credits. */
export function hourlyCost(members: readonly Billing[], currency?: Currency): number {
  return members
    .filter(({ payment }) => payment?.currency === currency)
    .reduce((sum, { units, priceMicroPerGpuHour }) => sum + units.length * priceMicroPerGpuHour, 0)
}

/** Whether a replica from before a change of the budget is billed in a unit that the budget does not count. */
export function evadesBudget({ budgetMicroPerHour, job }: ReplicaSetPlan, members: readonly Billing[] = []): boolean {
  if (budgetMicroPerHour === undefined) return false
  return members.some(
    (member) => member.priceMicroPerGpuHour > 0 && member.payment?.currency !== limitCurrency(job.needs)
  )
}

/** A replica that is not over. */
export interface Cost {
  /** The most that it may cost in an hour. */
  mostMicro: number
  /** Whether its providers are known for good, and so its price. */
  isSettled: boolean
}

/** How many replicas the budget allows, if new ones cost as much as the dearest one that runs. */
export function affordable(budgetMicro: number | undefined, costs: readonly Cost[]): number {
  if (budgetMicro === undefined) return Infinity
  // After a restart of the node, the prices of its replicas are not known at once.
  if (spent(costs) === Infinity) return costs.length
  const dearest = dearestOf(costs)
  return dearest === 0 ? Infinity : costs.length + Math.floor((budgetMicro - spent(costs)) / dearest)
}

/**
 * The highest price of a GPU hour for the next replica, so that the budget holds whichever provider takes it. 0: any price.
 * Undefined if nothing is left.
 */
export function priceLimit(
  budgetMicro: number | undefined,
  costs: readonly Cost[],
  needs: Pick<Requirements, 'gpus' | 'nodes' | 'maxPriceMicroPerGpuHour'>
): number | undefined {
  const own = needs.maxPriceMicroPerGpuHour
  if (budgetMicro === undefined) return own
  const dearest = dearestOf(costs)
  const leftMicro = budgetMicro - spent(costs)
  const most = dearest === 0 ? leftMicro : Math.min(leftMicro, dearest * DEARER)
  const limit = Math.floor(most / paidUnits(needs))
  if (limit <= 0) return undefined
  return own === 0 ? limit : Math.min(own, limit)
}

export function spent(costs: readonly Cost[]): number {
  return costs.reduce((sum, { mostMicro }) => sum + mostMicro, 0)
}

function dearestOf(costs: readonly Cost[]): number {
  return Math.max(0, ...costs.flatMap(({ mostMicro, isSettled }) => (isSettled ? [mostMicro] : [])))
}
