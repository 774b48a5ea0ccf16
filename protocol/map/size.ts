/** How many workers a map should have now. */

/** A worker's startup time. No worker is started for less work than this. */
const START_MS = 8_000
/** How many workers search for a provider at first. */
const INITIAL_WORKERS = 2

export interface MapSize {
  /** Unfinished pieces. */
  left: number
  /** How many of them have failed and need another provider. */
  retries: number
  /** The mean time per piece. Undefined before the first result. */
  meanMs: number | undefined
  /** Workers that have a provider. */
  placed: number
  /** Whether a worker has found all providers busy. Only that one keeps searching. */
  isCrowded: boolean
  /** The maximum number of workers. */
  most: number
  /** The time until the deadline. Undefined means as soon as possible. */
  untilMs?: number | undefined
}

/** With a deadline, the safety factor on the number of workers needed to meet it. */
const DEADLINE_MARGIN = 1.25

/** Up to one worker per piece. The count at most doubles at each step, so that a small network is not flooded. */
export function wantedWorkers({ left, retries, meanMs, placed, isCrowded, most, untilMs }: MapSize): number {
  if (left === 0) return 0
  const growthLimit = placed + (isCrowded ? 1 : Math.max(INITIAL_WORKERS, placed))
  // Do not add workers for work that the current ones will finish before a new one has started.
  const usefulCount =
    meanMs === undefined || placed === 0
      ? left
      : Math.max(placed, 1 + Math.min(1, retries), Math.ceil((left * meanMs) / START_MS))
  const needed = untilMs === undefined ? Infinity : workersForDeadline(left, meanMs, untilMs)
  return Math.max(1, Math.min(left + retries, growthLimit, usefulCount, needed, most))
}

function workersForDeadline(left: number, meanMs: number | undefined, untilMs: number): number {
  if (untilMs <= 0) return Infinity
  // The number needed is unknown until a piece has been timed.
  return meanMs === undefined ? INITIAL_WORKERS : Math.ceil((DEADLINE_MARGIN * left * meanMs) / untilMs)
}
