/**
 * How long a budget lasts at a given rate. The monthly reset is ignored, because it frees nothing for a running lease
 * that is billed by statement.
 */
import { HOUR_MS } from '../../core/text/duration.ts'

/**
 * Returns how long `micro`, an amount in millionths, lasts at an hourly rate.
 * @param reservedMs time whose cost is reserved for ending the leases; omit it if `micro` already excludes that cost
 */
export function budgetDurationMs(micro: number, microPerHour: number, reservedMs = 0): number {
  return Math.max(0, Math.round((micro / microPerHour) * HOUR_MS) - reservedMs)
}
