/**
 * All of a job's cost limits share one denomination (`limitUnit`): credits or a currency. The job accepts only bids in
 * that denomination, and free ones.
 */
import type { Requirements } from '../../../protocol/messages/messages.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { parseAmount } from '../../core/text/money.ts'

export { limitUnitOf } from '../../../protocol/requester/payment/obstacles.ts'

export type CostLimits = Pick<Requirements, 'limitUnit' | 'maxPriceMicroPerGpuHour'>

/** The denomination of a limit as the user wrote it. */
export function writtenUnit(written: string | number): string {
  return parseAmount(String(written))?.currency ?? CREDITS
}

/** The currency of the limits. Undefined for credits, or if there are no limits. */
export function limitCurrency({ limitUnit }: CostLimits): Currency | undefined {
  return limitUnit === CREDITS ? undefined : limitUnit
}
