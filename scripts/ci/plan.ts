/** Chooses the tests for one CI run, using only the commit and the recorded durations. */
import { createHash } from 'node:crypto'
import { type Durations, longestFirst, secondsOf } from '../runner/durations.ts'
import { suiteOf } from '../runner/suite.ts'
import { tierOf } from '../runner/tiers.ts'
import { coveringTests } from '../runner/coverage.ts'
import type { History } from './history.ts'

/**
 * The number of shards that system tests rotate through, so this many consecutive commits run every file. Raise it when
 * plan.test.ts finds that a shard no longer fits.
 */
export const ROTATION_SHARDS = 8
/** The target duration of a CI run. Empty caches add to it, and a run has to end within an hour. */
export const PLANNED_MINUTES = 45
/** Installation and `npm run check`. */
const PREPARATION_MINUTES = 5

export interface Plan {
  /** The tests of `npm test`, and the Python and network suites. */
  always: string[]
  /** The shard of the other system test files that is due at this commit count. */
  share: string[]
  /** Additional files that cover recent changes. */
  covering: string[]
  /** Short files from upcoming shards, to fill the remaining time. */
  filling: string[]
  leftOut: string[]
  /** The expected duration of the run. */
  minutes: number
}

/**
 * A file's shard depends only on its name, so it keeps its position in the rotation when other files or durations
 * change.
 */
export function rotationShardOf(file: string): number {
  return createHash('sha256').update(file).digest().readUInt32BE() % ROTATION_SHARDS
}

/** @param files every test file */
export function planOf(files: string[], { count, changed }: History, durations: Durations): Plan {
  const alwaysRuns = (file: string): boolean => suiteOf(file) !== 'system' || tierOf(file, durations) === 'quick'
  const unscheduled = new Set(files)
  let minutes = PREPARATION_MINUTES + durations.otherSuites / 60
  const schedule = (candidates: string[], untilMinutes: number): string[] => {
    const scheduled = candidates.filter((file) => {
      // `lanes` is the number of files that run in parallel.
      const fileMinutes = suiteOf(file) === 'system' ? secondsOf(file, durations) / 60 / durations.lanes : 0
      if (minutes + fileMinutes > untilMinutes || !unscheduled.delete(file)) return false
      minutes += fileMinutes
      return true
    })
    return longestFirst(scheduled, durations)
  }
  const runsUntilDue = (file: string): number =>
    (rotationShardOf(file) + ROTATION_SHARDS - (count % ROTATION_SHARDS)) % ROTATION_SHARDS
  const byDue = files.toSorted((a, b) => runsUntilDue(a) - runsUntilDue(b))

  const always = schedule(files.filter(alwaysRuns), Infinity)
  const share = schedule(
    files.filter((file) => runsUntilDue(file) === 0),
    Infinity
  )
  const covering = schedule(coveringTests(changed, files), PLANNED_MINUTES)
  // Fillers start last, so a long one would keep a parallel worker busy past the planned time. The longest files, in
  // the `release` tier, are therefore excluded.
  const filling = schedule(
    byDue.filter((file) => tierOf(file, durations) !== 'release'),
    PLANNED_MINUTES
  )
  return { always, share, covering, filling, leftOut: [...unscheduled], minutes }
}
