/** Whether a price fits a job's limit. */
import { type Bid, RefusalCode, type Requirements } from '../messages/messages.ts'
import type { Currency } from '../messages/payment.ts'
import { CREDITS } from '../payment/money.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

export type Price = Pick<Bid, 'priceMicroPerGpuHour' | 'payment'>

/** Orders prices, the lowest first. Credits cost no money, so they come before any currency. */
export function comparePrices(a: Price, b: Price): number {
  const byCurrency = Number(a.payment !== undefined) - Number(b.payment !== undefined)
  return byCurrency || a.priceMicroPerGpuHour - b.priceMicroPerGpuHour
}

/**
 * There is no exchange rate between currencies or credits, so a limit admits only prices in its own currency, and free
 * ones.
 */
export function priceMismatch(
  { maxPriceMicroPerGpuHour: maxPrice, limitUnit }: Requirements,
  { priceMicroPerGpuHour: price, payment }: Price,
  field: string = 'priceMicroPerGpuHour'
): Mismatch | undefined {
  if (price === 0 || (maxPrice === 0 && limitUnit === undefined)) return undefined
  const limitCurrency = limitUnit ?? CREDITS
  const priceCurrency = payment?.currency ?? CREDITS
  if (limitCurrency !== priceCurrency) return mismatch(RefusalCode.price, 'limitUnit', limitCurrency, priceCurrency)
  return maxPrice !== 0 && price > maxPrice ? mismatch(RefusalCode.price, field, maxPrice, price) : undefined
}

/** A provider's refusal of a job that offers no money, or the wrong currency. */
export function currencyMismatch(offered: Currency | undefined, charged: Currency): Mismatch {
  return mismatch(RefusalCode.price, 'currency', offered ?? 'no money', charged)
}
