/** Whether a price fits a job's limit. */
import { type Bid, RefusalCode, type Requirements } from '../messages/messages.ts'
import type { Currency } from '../messages/payment.ts'
import { CREDITS } from '../payment/money.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

export type Price = Pick<Bid, 'priceMicroPerGpuHour' | 'payment'>

/** Different units have no exchange rate, so a limit admits only prices in its own unit, and free ones. */
export function priceMismatch(
  { maxPriceMicroPerGpuHour: most, limitUnit }: Requirements,
  { priceMicroPerGpuHour: price, payment }: Price,
  field: string = 'priceMicroPerGpuHour'
): Mismatch | undefined {
  if (price === 0 || (most === 0 && limitUnit === undefined)) return undefined
  const asked = limitUnit ?? CREDITS
  const have = payment?.currency ?? CREDITS
  if (asked !== have) return mismatch(RefusalCode.price, 'limitUnit', asked, have)
  return most !== 0 && price > most ? mismatch(RefusalCode.price, field, most, price) : undefined
}

/**
 * A provider's refusal of a job that offers no money, or another currency. Release 0.4.0 knows no money and prints the
 * detail as it is, so the advice stands in `asked`. Release 0.5.0 reads the currency from `have`.
 */
export function currencyMismatch(offered: Currency | undefined, charged: Currency): Mismatch {
  const advice = `no money [to pay, update to Swarm 0.5 or later, and run \`swarm limit 50${charged}\`]`
  return mismatch(RefusalCode.price, 'currency', offered ?? advice, charged)
}
