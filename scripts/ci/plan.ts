/** Chooses the tests of one CI run, from the commit and the recorded durations alone. */
import { createHash } from 'node:crypto'
import { type Durations, longestFirst, secondsOf } from '../runner/durations.ts'
import { suiteOf } from '../runner/suite.ts'
import { tierOf } from '../runner/tiers.ts'
import { coveringTests } from './coverage.ts'
import type { History } from './history.ts'

/** So many consecutive commit counts run every file. Raise it when plan.test.ts finds that a share no longer fits. */
export const SHARES = 8
/** What a whole run should take. */
export const PLANNED_MINUTES = 55
/** Installation and `npm run check`. */
const PREPARATION_MINUTES = 5

export interface Plan {
  /** The tests of `npm test`, and the Python and network suites. */
  always: string[]
  /** This commit count's share of the other system files. */
  share: string[]
  /** Further files that cover recent changes. */
  covering: string[]
  /** Short files of the next shares, for the time that is left. */
  filling: string[]
  leftOut: string[]
  /** The expected time of the whole run. */
  minutes: number
}

/**
 * A file's share depends only on its name, so that it keeps its place in the rotation when other files or durations
 * change.
 */
export function shareOf(file: string): number {
  return createHash('sha256').update(file).digest().readUInt32BE() % SHARES
}

/** @param files every test file */
export function planOf(files: string[], { count, changed }: History, durations: Durations): Plan {
  const isAlways = (file: string): boolean => suiteOf(file) !== 'system' || tierOf(file, durations) === 'quick'
  const waiting = new Set(files)
  let minutes = PREPARATION_MINUTES + durations.otherSuites / 60
  const take = (wanted: string[], untilMinutes: number): string[] => {
    const taken = wanted.filter((file) => {
      const more = suiteOf(file) === 'system' ? secondsOf(file, durations) / 60 / durations.lanes : 0
      if (minutes + more > untilMinutes || !waiting.delete(file)) return false
      minutes += more
      return true
    })
    return longestFirst(taken, durations)
  }
  const runsUntilDue = (file: string): number => (shareOf(file) + SHARES - (count % SHARES)) % SHARES
  const byDue = files.toSorted((a, b) => runsUntilDue(a) - runsUntilDue(b))

  const always = take(files.filter(isAlways), Infinity)
  const share = take(
    files.filter((file) => runsUntilDue(file) === 0),
    Infinity
  )
  const covering = take(coveringTests(changed, files), PLANNED_MINUTES)
  // They start last, and a long one would keep one lane busy beyond the planned time.
  const filling = take(
    byDue.filter((file) => tierOf(file, durations) !== 'release'),
    PLANNED_MINUTES
  )
  return { always, share, covering, filling, leftOut: [...waiting], minutes }
}
