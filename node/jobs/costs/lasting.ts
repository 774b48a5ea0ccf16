/** How long money lasts. */
import { monthOf } from '../../../protocol/payment/money.ts'
import { DAY_MS, HOUR_MS } from '../../core/text/duration.ts'

/** How long an amount pays for this rate. */
export function lastingMs(micro: number, microPerHour: number): number {
  return Math.max(0, Math.round((micro / microPerHour) * HOUR_MS))
}

/** The monthly limit starts again with each month, so a time beyond that would be wrong. */
export function isInThisMonth(ms: number, nowAt: number): boolean {
  return ms < 31 * DAY_MS && monthOf(nowAt + ms) === monthOf(nowAt)
}
