/** How long tests take on two cores. `npm run test:all -- --record` writes durations.json. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suiteOf } from './suite.ts'
import type { FileResult } from './tally.ts'

export interface Durations {
  /** How many system files ran at once. */
  lanes: number
  /** Seconds of the unit, Python and network suites together. */
  otherSuites: number
  /** Seconds of each system file. */
  files: Record<string, number>
}

const FILE = join(import.meta.dirname, 'durations.json')
/** For a file that is newer than the record. */
const UNKNOWN_SECONDS = 60

export const DURATIONS = JSON.parse(readFileSync(FILE, 'utf8')) as Durations

export function secondsOf(file: string, durations: Durations = DURATIONS): number {
  return durations.files[file] ?? UNKNOWN_SECONDS
}

/** In this order, no long file is left to run alone at the end. */
export function longestFirst(files: string[], durations: Durations = DURATIONS): string[] {
  return files.toSorted((a, b) => secondsOf(b, durations) - secondsOf(a, durations))
}

/** @param results of every test file */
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
