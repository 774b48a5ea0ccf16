/** How long money lasts. A new month is not predicted: it frees nothing of a running lease that is billed by statement. */
import { HOUR_MS } from '../../core/text/duration.ts'

/** @param reservedMs the time whose cost is kept for the end of the leases, unless `micro` is without it already */
export function lastingMs(micro: number, microPerHour: number, reservedMs = 0): number {
  return Math.max(0, Math.round((micro / microPerHour) * HOUR_MS) - reservedMs)
}
