/**
 * `sim calibrate`: compares the simulator's models (level S) with real libp2p in virtual time (level R), and level R
 * with real processes (level T).
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { table } from '../../../node/app/format/table.ts'
import type { Output, Sink } from '../../../node/app/terminal/output.ts'
import type { LevelMetric } from '../../sim/validate/check.ts'
import { runAction, CHECK_FAILED_EXIT_CODE } from './action.ts'
import {
  compareModels,
  compareProcesses,
  type Comparison,
  outsideTolerance,
  packageVersions
} from '../../virtual/calibrate.ts'
import { whyNoProcesses } from '../../virtual/processes.ts'

/** Flags of `sim calibrate`. */
export interface CalibrateFlags {
  nodes: number
  processes: number
  seeds: number
  write?: true
  json?: true
}

/** What `--json` prints, and the content of `testnet/sim/calibration.json`. */
export interface Calibration {
  format: 'swarm-calibration/1'
  node: string
  /** The versions of the libp2p packages that level R runs. Other versions require a new calibration. */
  versions: Record<string, string>
  comparisons: Comparison[]
  /** Comparisons that were not made, with the reason. */
  skipped: Array<{ levels: Comparison['levels']; reason: string }>
}

const CALIBRATION_FILE = fileURLToPath(new URL('../../sim/calibration.json', import.meta.url))

/** Runs the command. */
export function calibrate(flags: CalibrateFlags): Promise<void> {
  return runAction(flags.json, async (output) => {
    const calibration = await measure(flags, output)
    if (flags.write === true) {
      writeFileSync(CALIBRATION_FILE, `${JSON.stringify(mergeWithSaved(calibration), undefined, 2)}\n`)
      output.err.line(`${CALIBRATION_FILE} written`)
    }
    if (output.json) output.out.line(JSON.stringify(calibration, undefined, 2))
    else print(calibration, output.out)
    return calibration.comparisons.some(({ rows }) => outsideTolerance(rows).length > 0) ? CHECK_FAILED_EXIT_CODE : 0
  })
}

async function measure({ nodes, processes, seeds: count }: CalibrateFlags, { err }: Output): Promise<Calibration> {
  const seeds = Array.from({ length: count }, (_, index) => index + 1)
  const onProgress = progressReporter(err)
  const calibration: Calibration = {
    format: 'swarm-calibration/1',
    node: process.versions.node,
    versions: packageVersions(),
    comparisons: [],
    skipped: []
  }
  const { comparisons, skipped } = calibration
  if (nodes === 0) skipped.push({ levels: 'S and R', reason: 'not asked for' })
  else comparisons.push(await compareModels({ nodes, seeds, onProgress }))
  const reason = processes === 0 ? 'not asked for' : whyNoProcesses()
  if (reason !== undefined) skipped.push({ levels: 'R and T', reason })
  else comparisons.push(await compareProcesses({ nodes: processes, seeds: [1], onProgress }))
  return calibration
}

/**
 * Merges in the file's earlier results for the comparisons that were skipped this time, if the package versions are
 * unchanged.
 */
function mergeWithSaved(current: Calibration): Calibration {
  if (!existsSync(CALIBRATION_FILE)) return current
  const saved = JSON.parse(readFileSync(CALIBRATION_FILE, 'utf8')) as Calibration
  if (JSON.stringify(saved.versions) !== JSON.stringify(current.versions)) return current
  const reusedComparisons = saved.comparisons.filter(({ levels }) =>
    current.skipped.some((each) => each.levels === levels)
  )
  return {
    ...current,
    comparisons: [...current.comparisons, ...reusedComparisons].toSorted((a, b) => (a.levels < b.levels ? 1 : -1)),
    skipped: current.skipped.filter((each) => !reusedComparisons.some(({ levels }) => levels === each.levels))
  }
}

/** Returns a progress callback that writes a line to stderr every 5%. */
function progressReporter(err: Sink): (fraction: number, label: string) => void {
  let lastLine = ''
  return (fraction, label) => {
    const line = `${label}: ${Math.floor(fraction * 20) * 5} %`
    if (line === lastLine) return
    lastLine = line
    err.line(line)
  }
}

function print({ versions, comparisons, skipped }: Calibration, out: Sink): void {
  out.line(
    Object.entries(versions)
      .map(([name, version]) => `${name} ${version}`)
      .join(', ')
  )
  for (const { levels, nodes, seeds, fitted, rows } of comparisons) {
    const parameters = Object.entries(fitted).map(([name, value]) => `${name} ${value}`)
    out.line()
    out.line(
      `${levels}, ${nodes} nodes, seed ${seeds.join(', ')}${parameters.length === 0 ? '' : `; fitted: ${parameters.join(', ')}`}`
    )
    const [firstLevel, secondLevel] = levels.split(' and ') as [string, string]
    const head = ['figure', firstLevel, secondLevel, 'difference', 'tolerance', ''].map((text) => ({ head: text }))
    out.line(table(out, head, rows.map(tableCells)))
  }
  for (const { levels, reason } of skipped) out.line(`${levels}: skipped, ${reason}`)
}

/** A metric's table row. `ours` is its value at the first of the two compared levels, and `theirs` at the second. */
function tableCells(row: LevelMetric): string[] {
  const { figure: metric, unit, ours, theirs, difference, tolerance } = row
  const formatValue = (value: number | null): string => (value === null ? '–' : `${Number(value.toPrecision(4))}`)
  return [
    unit === '1' ? metric : `${metric} (${unit})`,
    formatValue(ours),
    formatValue(theirs),
    difference === null ? '–' : percent(difference),
    tolerance === undefined ? '' : `±${tolerance * 100} %`,
    tolerance === undefined ? '' : outsideTolerance([row]).length === 0 ? 'pass' : 'fail'
  ]
}

function percent(fraction: number): string {
  return `${fraction >= 0 ? '+' : ''}${(fraction * 100).toFixed(1)} %`
}
