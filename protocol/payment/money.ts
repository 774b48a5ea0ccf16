/** Amounts of money, and the months in which they count. */
import type { Currency, Payment } from '../messages/payment.ts'

/** The currency of test chains. It has no value, and is paid only through a channel. */
export const TEST_CURRENCY: Currency = 'TEST'

/** The `limitUnit` of a job whose limits are in credits. */
export const CREDITS = 'credits'

export interface Money {
  micro: number
  currency: Currency
}

/** The cost of some usage, rounded down. */
export function costMicro(priceMicroPerGpuHour: number, unitMs: number): number {
  return Number((BigInt(priceMicroPerGpuHour) * BigInt(unitMs)) / 3_600_000n)
}

export function isSamePayment(a: Payment | undefined, b: Payment | undefined): boolean {
  return a?.currency === b?.currency && a?.chain === b?.chain
}

/**
 * Formats a month as `2026-12`. Months are in UTC, so that the provider and the requester agree on each monthly
 * statement.
 */
export function monthOf(wallMs: number): string {
  // oxlint-disable-next-line no-restricted-globals -- It formats the given time, and reads no clock.
  return new Date(wallMs).toISOString().slice(0, 7)
}

/** `2027-01` for `2026-12`. */
export function monthAfter(month: string): string {
  const [year = 0, number = 0] = month.split('-').map(Number)
  return number === 12 ? `${year + 1}-01` : `${year}-${String(number + 1).padStart(2, '0')}`
}
