/** Retry backoff (README, section 3). */
import type { Rng } from '../rng.ts'

export const BACKOFF_BASE_MS = 250
export const BACKOFF_CAP_MS = 8_000

/**
 * Exponential backoff with full jitter, so that two jobs that competed for the same providers do not collide again
 * (AWS, "Exponential Backoff and Jitter").
 */
export function backoffMs(tries: number, rng: Rng, capMs: number = BACKOFF_CAP_MS): number {
  return 1 + rng.below(Math.min(capMs, BACKOFF_BASE_MS * 2 ** Math.min(tries, 10)))
}
