/** Splits test files between machines. */
import { type Durations, DURATIONS, longestFirst, secondsOf } from './durations.ts'
import { suiteOf } from './suite.ts'

/** The files of shard `index` (from 1) of `count`. All shards take about the same time. */
export function shardOf(files: string[], index: number, count: number, durations: Durations = DURATIONS): string[] {
  const others = files.filter((file) => suiteOf(file) !== 'system')
  const system = files.filter((file) => suiteOf(file) === 'system')
  const inShard = new Set(others.filter((_, at) => at % count === index - 1))
  const loads = Array.from({ length: count }, () => 0)
  for (const file of longestFirst(system, durations)) {
    const minLoad = Math.min(...loads)
    const lightest = loads.indexOf(minLoad)
    loads[lightest] = minLoad + secondsOf(file, durations)
    if (lightest === index - 1) inShard.add(file)
  }
  return files.filter((file) => inShard.has(file))
}
