/** Splits test files between machines. */
import { type Durations, DURATIONS, longestFirst, secondsOf } from './durations.ts'
import { suiteOf } from './suite.ts'

/** The files of shard `index` (from 1) of `count`. All shards take about the same time. */
export function shardOf(files: string[], index: number, count: number, durations: Durations = DURATIONS): string[] {
  const others = files.filter((file) => suiteOf(file) !== 'system')
  const system = files.filter((file) => suiteOf(file) === 'system')
  const mine = new Set(others.filter((_, at) => at % count === index - 1))
  const loads = Array.from({ length: count }, () => 0)
  for (const file of longestFirst(system, durations)) {
    const least = Math.min(...loads)
    const lightest = loads.indexOf(least)
    loads[lightest] = least + secondsOf(file, durations)
    if (lightest === index - 1) mine.add(file)
  }
  return files.filter((file) => mine.has(file))
}
