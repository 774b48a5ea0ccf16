/** Prices and limits as people write them: `0.40USD`, or `2` for credits. */
import type { Currency } from '../../../protocol/messages/payment.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'

/** Millionths of a currency, or of a credit if there is none. */
export interface Amount {
  micro: number
  currency?: Currency
}

/** Undefined for an unknown currency, and for a part of a millionth. */
export function parseAmount(text: string): Amount | undefined {
  const match = /^(?=\.?\d)(\d{0,9})(?:\.(\d{0,6})0*)?\s*([A-Z]*)$/.exec(text.trim().toUpperCase())
  if (match === null) return undefined
  const [, whole = '', fraction = '', currency = ''] = match
  const micro = Number(whole + fraction.padEnd(6, '0'))
  if (currency === '') return { micro }
  const isKnown = currency === TEST_CURRENCY || Intl.supportedValuesOf('currency').includes(currency)
  return isKnown ? { micro, currency } : undefined
}

/** The exact decimal, with at least two places: `0.40`, `-0.006667`. */
export function decimalOf(micro: number): string {
  const digits = String(Math.abs(micro)).padStart(7, '0')
  return `${micro < 0 ? '-' : ''}${digits.slice(0, -6)}.${digits.slice(-6).replace(/0{1,4}$/, '')}`
}

/** `0.40 USD` or `1.5 credits`. */
export function formatAmount(micro: number, currency?: Currency): string {
  return currency === undefined ? `${Number(decimalOf(micro))} credits` : `${decimalOf(micro)} ${currency}`
}
