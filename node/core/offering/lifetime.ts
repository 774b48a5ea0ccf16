/** When a node with `--for` stops its jobs and exits. */
import { MINUTE_MS } from '../text/duration.ts'

/**
 * The variable with the time of the first start, so that detaching or restarting does not move the deadline. It has no
 * SWARM_ prefix, because it is not a setting.
 */
export const FIRST_START = 'FIRST_START_OF_SWARM'

/**
 * The time reserved for programs to save their work and for results to be downloaded. For a short lifetime, a quarter
 * of it is used instead.
 */
const SHUTDOWN_MS = 5 * MINUTE_MS

export interface Lifetime {
  jobsEndAt: number
  exitsAt: number
}

export function firstStartAt(): number {
  return Number(process.env[FIRST_START]) || Math.floor(performance.timeOrigin)
}

/** Undefined for a node that runs until it is stopped. */
export function lifetimeOf(
  { for: forMs, shutdownTimeout = 0 }: { for?: number | undefined; shutdownTimeout?: number | undefined },
  startedAt: number = firstStartAt()
): Lifetime | undefined {
  if (forMs === undefined) return undefined
  const shutdownMs = Math.max(Math.min(SHUTDOWN_MS, forMs / 4), Math.min(shutdownTimeout, forMs / 2))
  return { jobsEndAt: Math.floor(startedAt + forMs - shutdownMs), exitsAt: startedAt + forMs }
}
