/** Parses and formats prices and limits: `0.40USD`, or `2` for credits. */
import type { Currency } from '../../../protocol/messages/payment.ts'
import { TEST_CURRENCY } from '../../../protocol/payment/money.ts'

/** An amount in millionths of `currency`, or of a credit if that is absent. */
export interface Amount {
  micro: number
  currency?: Currency
}

/** Returns undefined for an unknown currency, or more than six decimal places. */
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

/** Formats without rounding, for hourly prices, limits and saved settings: `0.406667 USD` or `1.5 credits`. */
export function formatAmount(micro: number, currency?: Currency): string {
  return currency === undefined ? `${Number(decimalOf(micro))} credits` : `${decimalOf(micro)} ${currency}`
}

const CENT_MICRO = 10_000

/** To the nearest cent, with halves away from zero. Sum exactly first, so that a total is rounded once. */
export function roundedToCents(micro: number): number {
  return Math.sign(micro) * Math.round(Math.abs(micro) / CENT_MICRO) * CENT_MICRO
}

/**
 * Formats a cost or total, rounded to cents: `4.13 USD`. An amount that would round to zero is shown exactly: `0.0004
 * USD`.
 */
export function formatTotal(micro: number, currency?: Currency): string {
  return formatAmount(roundedToCents(micro) || micro, currency)
}
