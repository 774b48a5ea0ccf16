/** All cost limits of a job have one unit, credits or a currency. The job takes only bids in that unit, and free ones. */
import type { Requirements } from '../../../protocol/messages/messages.ts'
import type { Currency } from '../../../protocol/messages/payment.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { parseAmount } from '../../core/text/money.ts'

export { limitUnitOf } from '../../../protocol/requester/payment/obstacles.ts'

export type Limited = Pick<Requirements, 'limitUnit' | 'maxPriceMicroPerGpuHour'>

/** The unit of a limit as it was written. */
export function writtenUnit(written: string | number): string {
  return parseAmount(String(written))?.currency ?? CREDITS
}

/** Undefined for credits, and without limits. */
export function limitCurrency({ limitUnit }: Limited): Currency | undefined {
  return limitUnit === CREDITS ? undefined : limitUnit
}
