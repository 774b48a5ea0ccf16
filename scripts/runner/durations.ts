/** How long system test files take. That decides only their order and their shard, never whether they run. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findTests, suiteOf } from './suite.ts'
import type { FileResult } from './tally.ts'

/** The seconds of each file. */
export type Durations = Record<string, number>

const FILE = join(import.meta.dirname, 'durations.json')
/** The assumed duration of a file that has not been recorded yet. */
const UNKNOWN_SECONDS = 60

export const DURATIONS = JSON.parse(readFileSync(FILE, 'utf8')) as Durations

export function secondsOf(file: string, durations: Durations = DURATIONS): number {
  return durations[file] ?? UNKNOWN_SECONDS
}

/** Sorts files by descending duration, so that no long file is left running alone at the end. */
export function longestFirst(files: string[], durations: Durations = DURATIONS): string[] {
  return files.toSorted((a, b) => secondsOf(b, durations) - secondsOf(a, durations))
}

/** Saves the durations of the system files that have passed, and keeps those of the others. */
export function recordDurations(results: FileResult[]): void {
  const passed = new Map(results.filter(({ ok }) => ok).map(({ file, ms }) => [file, Math.ceil(ms / 1000)]))
  const files = findTests().filter((file) => suiteOf(file) === 'system')
  const durations = Object.fromEntries(files.map((file) => [file, passed.get(file) ?? DURATIONS[file]]))
  writeFileSync(FILE, `${JSON.stringify(durations, undefined, 2)}\n`)
}
