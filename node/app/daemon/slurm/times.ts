/** Fits a provider's lifetime into Slurm's time limit, and its shutdown into Slurm's KillWait. */
import { DEFAULT_TERM_MS } from '../../../../protocol/limits.ts'
import { fitsIn } from '../../../../protocol/provider/hours.ts'
import { lifetimeOf } from '../../../core/offering/lifetime.ts'
import { MINUTE_MS, SECOND_MS } from '../../../core/text/duration.ts'

/** The values for `--for` and `--shutdown-timeout`. Both leave time to remove the local directory. */
export function providerTimeLimits(
  remainingMs: number,
  killWaitSeconds: number
): { for: number; shutdownTimeout: number } {
  return {
    for: Math.max(10 * SECOND_MS, Math.floor(remainingMs - Math.min(30 * SECOND_MS, remainingMs / 10))),
    shutdownTimeout: Math.max(2, killWaitSeconds - 3) * SECOND_MS
  }
}

/** The longest job that a provider accepts, assuming that its startup takes two minutes. */
export function longestJobMs(limitMs: number, killWaitSeconds: number): number {
  return (lifetimeOf(providerTimeLimits(limitMs, killWaitSeconds), 0)?.jobsEndAt ?? 0) - 2 * MINUTE_MS
}

/** Whether `longestMs` is enough for jobs without --max-time. */
export function fitsDefaultTimeLimit(longestMs: number): boolean {
  return fitsIn({ termMs: DEFAULT_TERM_MS }, longestMs)
}
