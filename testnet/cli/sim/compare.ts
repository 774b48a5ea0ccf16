/**
 * `sim compare A B`: the differences between two results, paired by seed. A cell is one combination of swept parameter
 * values.
 */
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { UsageError } from '../../../node/app/command/errors.ts'
import { table } from '../../../node/app/format/table.ts'
import { formatNumber } from '../../experiment/format.ts'
import type { Scenario } from '../../sim/scenario/scenario.ts'
import { type CellDifference, compareCells } from '../../experiment/difference.ts'
import { MIN_RUNS_FOR_INTERVAL } from '../../experiment/estimate.ts'
import { type Manifest, MANIFEST_FORMAT } from '../../experiment/manifest.ts'
import { type Summary, SUMMARY_FORMAT } from '../../experiment/summary.ts'
import { isHeadline, nameOf, unitOf } from '../../experiment/table.ts'
import { readResultFile } from '../../experiment/result-file.ts'
import { runAction } from './action.ts'

/** Flags of `sim compare`. */
export interface CompareFlags {
  cellA?: number
  cellB?: number
  all?: true
  json?: true
}

/**
 * Runs the command.
 * @param a a result directory of `sim run`
 * @param b another result directory, or the same one to compare two of its cells
 */
export function compareRuns(a: string, b: string, flags: CompareFlags): Promise<void> {
  return runAction(flags.json, async ({ out, err, json }) => {
    const first = readSummary(a)
    const second = readSummary(b)
    const left = first.content
    const right = second.content
    const cellPairs = cellPairsToCompare(left, right, flags)
    const manifests = [readManifestBeside(first.file), readManifestBeside(second.file)] as const
    const isSameCode = manifests[0]?.code.commit === manifests[1]?.code.commit
    const differences = cellPairs.map(([x, y]) => compareCells(cellOf(left, x, a), cellOf(right, y, b), isSameCode))
    for (const [path, { partial }] of [[a, left] as const, [b, right] as const])
      if (partial) err.line(err.colors.yellow(`${path} is partial: its runs were interrupted`))
    for (const text of confounders(...manifests, cellPairs)) err.line(err.colors.yellow(text))
    if (json) {
      out.line(JSON.stringify(differences))
      return
    }
    for (const each of differences) {
      out.line(`${cellTitle(each.a)} → ${cellTitle(each.b)}, ${each.seeds.length} pairs; differences are B minus A`)
      out.line(differenceTable(out, each, flags.all === true))
      const rows = each.rows.filter((row) => flags.all === true || isHeadline(row))
      if (each.seeds.length < MIN_RUNS_FOR_INTERVAL) {
        err.line(
          err.colors.yellow(
            `${each.seeds.length} pairs are too few for an interval, so the ranges are shown; run both with --seeds 0..${MIN_RUNS_FOR_INTERVAL - 1} or more`
          )
        )
        continue
      }
      const differing = rows.filter(({ isClear }) => isClear).length
      err.line(
        `${differing} of ${rows.length} differences are significant at 95 %; chance alone would give about ${Math.ceil(rows.length * 0.05)}`
      )
    }
  })
}

/**
 * Returns warnings if the two results differ in code, phases or churn, in which case the parameters alone do not
 * explain their differences.
 */
function confounders(
  left: Manifest | undefined,
  right: Manifest | undefined,
  cellPairs: ReadonlyArray<[number, number]>
): string[] {
  if (left === undefined || right === undefined) return []
  const differ = (select: (manifest: Manifest, cell: number) => unknown): boolean =>
    cellPairs.some(([x, y]) => !isDeepStrictEqual(select(left, x), select(right, y)))
  const phases = ({ cells }: Manifest, cell: number): unknown =>
    (cells.find((each) => each.cell === cell)?.resolved as Scenario | undefined)?.phases
  const seeds = left.seeds.filter((seed) => right.seeds.includes(seed))
  const churn = ({ runs }: Manifest, cell: number): unknown =>
    seeds.map((seed) => runs.find((run) => run.cell === cell && run.seed === seed)?.scheduleSha256)
  return [
    ...(differ(({ code }) => code.commit)
      ? [`A is from commit ${left.code.commit} and B from ${right.code.commit}: their protocols and metrics may differ`]
      : []),
    ...(differ(phases) ? ['A and B have different phases: totals grow with the length of a run'] : []),
    ...(differ(churn) ? ['A and B had different churn, which explains some of the differences'] : [])
  ]
}

/** The manifest next to a summary file, if there is one. */
function readManifestBeside(summary: string): Manifest | undefined {
  const file = join(dirname(summary), 'manifest.json')
  return existsSync(file) ? readResultFile<Manifest>(file, 'manifest', MANIFEST_FORMAT).content : undefined
}

function cellTitle({ cell, parameters }: CellDifference['a']): string {
  const assignments = Object.entries(parameters).map(([field, value]) => `${field} = ${value}`)
  return assignments.length === 0 ? `cell ${cell}` : assignments.join(', ')
}

function cellPairsToCompare(left: Summary, right: Summary, { cellA, cellB }: CompareFlags): Array<[number, number]> {
  if (cellA !== undefined || cellB !== undefined) return [[cellA ?? 0, cellB ?? 0]]
  if (left.cells.length !== right.cells.length)
    throw new UsageError(
      `A has ${left.cells.length} cells and B ${right.cells.length}`,
      'choose one of each with --cell-a and --cell-b'
    )
  return left.cells.map(({ cell }) => [cell, cell])
}

function cellOf({ cells }: Summary, cell: number, resultPath: string): Summary['cells'][number] {
  const found = cells.find((each) => each.cell === cell)
  if (found !== undefined) return found
  throw new UsageError(`${resultPath} has no cell ${cell}; the cells are ${cells.map((each) => each.cell).join(', ')}`)
}

function readSummary(path: string): { file: string; content: Summary } {
  return readResultFile<Summary>(path, 'summary', SUMMARY_FORMAT)
}

function differenceTable(sink: Parameters<typeof table>[0], { rows, seeds }: CellDifference, all: boolean): string {
  const columns = [
    { head: 'metric' },
    { head: 'A', leaveOut: 2, right: true },
    { head: 'B', leaveOut: 2, right: true },
    { head: 'B - A', right: true },
    { head: seeds.length < MIN_RUNS_FOR_INTERVAL ? 'range' : '95 %', leaveOut: 3, right: true },
    { head: 'unit', leaveOut: 1 },
    { head: '' }
  ]
  const visibleRows = rows.filter((row) => all || isHeadline(row))
  return table(
    sink,
    columns,
    visibleRows.map((row) => [
      nameOf(row),
      formatNumber(row.a),
      formatNumber(row.b),
      formatNumber(row.difference),
      `${formatNumber(row.low ?? row.least)} to ${formatNumber(row.high ?? row.most)}${row.n < seeds.length ? ` (${row.low === null ? 'range of ' : ''}${row.n} pairs)` : ''}`,
      unitOf(row.unit),
      row.verdict
    ])
  )
}
