/** When a node with `--for` stops its jobs and exits. */
import { MINUTE_MS } from '../text/duration.ts'

/** Keeps the end in place when a node detaches or restarts. It is no setting, and so it does not begin with SWARM_. */
export const FIRST_START = 'FIRST_START_OF_SWARM'

/** Programs save their work and results are downloaded in this time, or in a quarter of a short lifetime. */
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
