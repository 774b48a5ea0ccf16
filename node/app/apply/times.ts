/** The modification times of applied and restored files. `make`, and programs that look for a checkpoint, go by them. */
import { join } from 'node:path'
import { namesIn, statOf } from '../../files/tree/disk.ts'

/** More than the rounding of a time, and little enough for a million files. */
const STEP_MS = 0.01
/** Nodes ignore a peer whose clock is further off (protocol/README.md, section 1). */
const MAX_SKEW_MS = 30_000
const UNSEARCHED_NAMES = ['.git', 'swarm-results']

/** Maps each time to one that is at most `latestMs`. The order stays, and times move no further than that needs. */
export function timesUntil(latestMs: number, times: readonly number[]): Map<number, number> {
  const mapped = new Map<number, number>()
  let limit = latestMs
  for (const time of [...new Set(times)].toSorted((a, b) => b - a)) {
    mapped.set(time, Math.min(time, limit))
    if (time > limit - STEP_MS) limit = Math.min(time, limit) - STEP_MS
  }
  return mapped
}

/**
 * Maps the times of a result to this machine's clock, in their order. The job wrote its files between the submission and
 * their arrival. A time that is earlier than a skewed clock can explain was set by the program, and stays.
 */
export function localTimes(times: readonly number[], submittedAtMs: number, arrivedAtMs: number): Map<number, number> {
  const recent = times.filter((time) => time > submittedAtMs - MAX_SKEW_MS)
  const negated = timesUntil(
    -submittedAtMs,
    recent.map((time) => -time)
  )
  const raise = (time: number): number => -(negated.get(-time) ?? -time)
  const lowered = timesUntil(arrivedAtMs, times.map(raise))
  return new Map(times.map((time) => [time, lowered.get(raise(time)) ?? time]))
}

/** Whether a file below `project` has been written after `sinceMs`, apart from those in `except`. */
export function hasNewerFile(project: string, sinceMs: number, except: ReadonlySet<string>): boolean {
  const paths = [project]
  for (const path of paths) {
    const info = statOf(path)
    if (info?.isFile() === true && info.mtimeMs > sinceMs && !except.has(path)) return true
    try {
      for (const name of info?.isDirectory() === true ? namesIn(path) : [])
        if (!UNSEARCHED_NAMES.includes(name)) paths.push(join(path, name))
    } catch {
      // The user cannot have built anything there either.
    }
  }
  return false
}
