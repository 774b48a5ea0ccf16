/**
 * `npm run bench`: runs a group of benchmarks and prints a table. Progress goes to stderr.
 * - `--group=` selects the group, which defaults to `main`. Scripts such as `npm run bench:data` set it.
 * - `--json` prints `{value, unit, goal, runs}` keyed by measurement name. Some have a 95% `interval` too.
 * - Positional arguments select single measurements: `npm run bench -- start_ready_ms --json`.
 * - `--against COMMIT` compares the checkout with that commit, over `--pairs` pairs of runs.
 */
import { cpus, loadavg } from 'node:os'
import { parseArgs } from 'node:util'
import { table } from '../../node/app/format/table.ts'
import { processOutput } from '../../node/app/terminal/output.ts'
import type { Comparison } from './against.ts'
import { type Entry, type Measurement, meetsGoal, takeMeasurements } from './bench.ts'
import { StealTime } from './steal-time.ts'
import { BENCH_GROUPS, SHORT_SET } from './registry.ts'

const FLAGS = {
  group: { type: 'string', default: 'main' },
  json: { type: 'boolean', default: false },
  against: { type: 'string' },
  pairs: { type: 'string', default: '3' }
} as const

/** Rounds to four significant digits. No measurement is more precise. */
function round(value: number): number {
  return Number(value.toPrecision(4))
}

function asJson(measurements: Measurement[]): string {
  const rows = measurements.map(({ name, value, interval, unit, goal, runs, reason }) => [
    name,
    {
      value: value === undefined ? null : round(value),
      interval: interval && [round(interval.low), round(interval.high)],
      unit,
      goal,
      runs: runs.map(round),
      ...(reason === '' ? {} : { reason })
    }
  ])
  return JSON.stringify(Object.fromEntries(rows), null, 2)
}

function asTable(measurements: Measurement[]): string {
  const rows = measurements.map((measurement) => {
    const { name, value, interval, unit, goal, better, runs, reason } = measurement
    const verdict = { true: 'met', false: 'not met', undefined: reason }[String(meetsGoal(measurement))] ?? ''
    const bound = goal === undefined ? '' : `${better === 'less' ? '≤' : '≥'} ${goal} ${unit}`
    const range = interval === undefined ? '' : ` (${round(interval.low)} to ${round(interval.high)})`
    return [name, value === undefined ? '–' : `${round(value)} ${unit}${range}`, bound, verdict, String(runs.length)]
  })
  const columns = ['metric', 'value', 'goal', '', 'runs'].map((head) => ({ head }))
  return table(processOutput(false).out, columns, rows)
}

function comparisonTable(commit: string, comparisons: Record<string, Comparison>): string {
  const rows = Object.entries(comparisons).map(([name, { unit, ratio, ratios, ...sides }]) => {
    const range = `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`
    return [name, `${round(sides.commit)} ${unit}`, `${round(sides.checkout)} ${unit}`, ratio.toFixed(2), range]
  })
  const columns = ['metric', commit, 'checkout', 'ratio', 'range of the pairs'].map((head) => ({ head }))
  return table(processOutput(false).out, columns, rows)
}

/** The group's registry entries, filtered to the given measurement names. With no names, the entire group. */
function entriesFor(group: string, names: readonly string[]): readonly Entry[] {
  const benches = BENCH_GROUPS[group]
  if (benches === undefined)
    throw new Error(`unknown group '${group}'; accepted: ${Object.keys(BENCH_GROUPS).join(', ')}`)
  const validNames = benches.flatMap((entry) => entry.names)
  const unknownNames = names.filter((name) => !validNames.includes(name))
  if (unknownNames.length > 0)
    throw new Error(`unknown: ${unknownNames.join(', ')}; accepted: ${validNames.join(', ')}`)
  if (names.length === 0) return benches
  return benches
    .map((entry) => ({ ...entry, names: entry.names.filter((name) => names.includes(name)) }))
    .filter((entry) => entry.names.length > 0)
}

async function main(args: string[]): Promise<void> {
  const { values, positionals: names } = parseArgs({ args, options: FLAGS, allowPositionals: true })
  const { group, json, against: commit, pairs } = values
  if (!/^[1-9]\d*$/.test(pairs)) throw new Error(`--pairs ${pairs}: expected a whole number from 1`)
  const isShortSet = commit !== undefined && names.length === 0 && group === 'main'
  const entries = entriesFor(group, isShortSet ? SHORT_SET : names)
  const report = (line: string): void => console.error(line)
  const stealTime = new StealTime()
  const measurements: Measurement[] = []
  if (commit !== undefined) {
    const { compareAgainst } = await import('./against.ts')
    const comparisons = await compareAgainst({ commit, group, entries, pairs: Number(pairs) })
    console.log(json ? JSON.stringify(comparisons, null, 2) : comparisonTable(commit, comparisons))
  } else {
    for (const entry of entries) {
      report(`${entry.names.join(', ')} …`)
      measurements.push(...(await takeMeasurements(await entry.load(), (line) => report(`  ${line}`))))
    }
    const selected = measurements.filter(({ name }) => names.length === 0 || names.includes(name))
    console.log(json ? asJson(selected) : asTable(selected))
  }
  const load = loadavg().map((mean) => mean.toFixed(1))
  const stealPct = (stealTime.share() * 100).toFixed(0)
  report(`on ${cpus().length} × ${cpus()[0]?.model.trim() ?? 'unknown CPU'}, steal time ${stealPct} %`)
  report(`load ${load.join(' ')}, Node ${process.version}`)
  if (measurements.some(({ value }) => value === undefined)) process.exitCode = 1
}

await main(process.argv.slice(2)).catch((error: Error) => {
  console.error(error.message)
  process.exitCode = 2
})
