/** How long tests take on two cores. `npm run test:all -- --record` writes durations.json. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suiteOf } from './suite.ts'
import type { FileResult } from './tally.ts'

export interface Durations {
  /** How many system test files ran in parallel. */
  lanes: number
  /** The total seconds of the unit, Python and network suites. */
  otherSuites: number
  /** The seconds of each system test file. */
  files: Record<string, number>
}

const FILE = join(import.meta.dirname, 'durations.json')
/** The assumed duration of a file that has not been recorded yet. */
const UNKNOWN_SECONDS = 60

export const DURATIONS = JSON.parse(readFileSync(FILE, 'utf8')) as Durations

export function secondsOf(file: string, durations: Durations = DURATIONS): number {
  return durations.files[file] ?? UNKNOWN_SECONDS
}

/** Sorts files by descending duration, so that no long file is left running alone at the end. */
export function longestFirst(files: string[], durations: Durations = DURATIONS): string[] {
  return files.toSorted((a, b) => secondsOf(b, durations) - secondsOf(a, durations))
}

/** @param results the results of all test files */
export function recordDurations(results: FileResult[], lanes: number): void {
  const { system = [], other = [] } = Object.groupBy(results, ({ file }) =>
    suiteOf(file) === 'system' ? 'system' : 'other'
  )
  const durations: Durations = {
    lanes,
    otherSuites: Math.ceil(other.reduce((sum, { ms }) => sum + ms, 0) / 1000),
    files: Object.fromEntries(system.map(({ file, ms }) => [file, Math.ceil(ms / 1000)]))
  }
  writeFileSync(FILE, `${JSON.stringify(durations, undefined, 2)}\n`)
}
