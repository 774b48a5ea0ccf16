/**
 * Formats the cost of a job or workload for the terminal, agents and the dashboard. Free work yields an empty string.
 */
import { MINUTE_MS } from '../../core/text/duration.ts'
import { formatAmount, formatTotal } from '../../core/text/money.ts'
import type { Cost } from '../../jobs/costs/job-cost.ts'
import { plain } from './text.ts'
import { duration, listed } from './units.ts'

export interface HasCost {
  cost?: readonly Cost[] | undefined
}

/** `1.20 USD and 2 credits` */
export function spentText({ cost = [] }: HasCost): string {
  return plain(listed(cost.map(({ spentMicro, currency }) => formatTotal(spentMicro, currency))))
}

/** `0.40 USD per hour`. Empty while no lease is billed. */
export function rateText({ cost = [] }: HasCost): string {
  const running = cost.filter(({ microPerHour }) => microPerHour > 0)
  const rates = running.map(({ microPerHour, currency }) => formatAmount(microPerHour, currency))
  return rates.length === 0 ? '' : `${plain(listed(rates))} per hour`
}

/**
 * `1.20 USD so far, 0.40 USD per hour` while running, then `about 1.25 USD`, and `1.26 USD` once all receipts have
 * arrived.
 */
export function costText(view: HasCost): string {
  const rate = rateText(view)
  if (rate !== '') return `${spentText(view)} so far, ${rate}`
  return `${view.cost?.some(({ isEstimate }) => isEstimate) === true ? 'about ' : ''}${spentText(view)}`
}

/** How long a running workload can continue within the monthly spending limit. */
export function limitText({ cost = [] }: HasCost): string {
  const ms = cost.find(({ limitLastsMs }) => limitLastsMs !== undefined)?.limitLastsMs
  return ms === undefined ? '' : `at the current rate, the rest of your monthly limit ${paysForText(ms)}`
}

/** The cost rows of a `show` command or a summary. */
export function costFields(view: HasCost): { cost: string; limit: string } {
  return { cost: costText(view), limit: limitText(view) }
}

/** A COST table column, or none if all rows were free. */
export function costColumn(
  rows: readonly HasCost[]
): Array<{ head: string; right: true; cell: (row: HasCost) => string }> {
  if (rows.every(({ cost }) => cost === undefined)) return []
  const cell = (row: HasCost): string =>
    rateText(row) === '' ? spentText(row) : `${spentText(row)} + ${rateText(row).replace(' per hour', '/h')}`
  return [{ head: 'COST', right: true, cell }]
}

/**
 * `pays for about 2 h 30 min`. The limit resets each month, so an end time could be wrong, whereas a duration stays
 * correct.
 */
export function paysForText(ms: number): string {
  const time = ms < MINUTE_MS ? 'less than a minute' : `about ${duration(Math.round(ms / MINUTE_MS) * MINUTE_MS)}`
  return `pays for ${time}`
}
