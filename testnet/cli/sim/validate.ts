/**
 * `sim validate`: compares the simulator with published measurements. The result is a table, JSON or a page of the
 * documentation.
 */
import { existsSync, writeFileSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { UsageError } from '../../../node/app/command/errors.ts'
import { tableOf, wrapped } from '../../../node/app/format/table.ts'
import type { Output } from '../../../node/app/terminal/output.ts'
import { readTextFile } from '../../../node/core/disk/text-file.ts'
import type { Resources, Row } from '../../sim/validate/check.ts'
import { CHECKS, validate } from '../../sim/validate/validate.ts'
import { levelComparisons } from '../../virtual/calibrate.ts'
import { nodeAt, traceHashes } from '../../experiment/trace-hashes.ts'
import { codeOf, type Manifest } from '../../experiment/manifest.ts'
import {
  commitOf,
  makeValidationManifest,
  mergedRows,
  type TimedRow,
  VALIDATION_FORMAT,
  type ValidationManifest,
  validationPage
} from '../../experiment/validation-report.ts'
import { runAction, FOUND_EXIT_CODE } from './action.ts'

/** Flags of `sim validate`. */
export interface ValidateFlags {
  seed: number
  traces?: string
  node?: string
  report?: string
  json?: true
}

/** How long row V20 runs each scenario at first. Its other runs go exactly as far. */
const SCENARIO_BUDGET_MS = 1_500

/** Runs the command. */
export function validateRows(ids: string[], flags: ValidateFlags): Promise<void> {
  return runAction(flags.json, async (output) => {
    const unknown = ids.filter((id) => !CHECKS.some((check) => check.id === id))
    if (unknown.length > 0)
      throw new UsageError(`${unknown.join(', ')}: no such row; the rows are ${CHECKS.map(({ id }) => id).join(', ')}`)
    const rows = await answerRows(ids, flags, output)
    if (flags.report !== undefined) output.err.line(`wrote ${flags.report} and its manifest`)
    output.out.line(
      output.json
        ? JSON.stringify(
            rows.map(({ wallMs: _, commit: __, ...row }) => row),
            undefined,
            2
          )
        : resultTable(output.out, rows)
    )
    return rows.some(({ pass }) => pass === false) ? FOUND_EXIT_CODE : 0
  })
}

async function answerRows(
  ids: string[],
  { seed, traces, node, report }: ValidateFlags,
  { err }: Output
): Promise<TimedRow[]> {
  const means: Resources = {
    traces,
    hashes: traceHashes(SCENARIO_BUDGET_MS),
    levels: levelComparisons(),
    otherNode: node === undefined ? undefined : await otherNode(node)
  }
  const rows: TimedRow[] = []
  const code = codeOf()
  const commit = commitOf(code)
  // If only some rows are answered, the others stay as the existing page has them.
  const kept = report === undefined || ids.length === 0 ? [] : rowsOf(manifestOf(resolve(report)), seed)
  let before = performance.now()
  const onRow = (row: Row): void => {
    const now = performance.now()
    rows.push({ ...row, wallMs: Math.round(now - before), commit })
    err.line(`${mark(row.pass, err)} ${row.id}  ${((now - before) / 1000).toFixed(1)} s`)
    before = now
    // The page is written after each row, so that an interrupt loses only the row in progress.
    if (report !== undefined) write(resolve(report), mergedRows(kept, rows), seed, code)
  }
  await validate(seed, ids, onRow, means)
  return rows
}

async function otherNode(path: string): Promise<Resources['otherNode']> {
  const found = await nodeAt(path).catch((cause: unknown) => {
    throw new UsageError(`--node ${path}: ${(cause as Error).message}`, 'pass the path of another Node.js executable', {
      cause
    })
  })
  if (found.v8 === process.versions.v8)
    throw new UsageError(
      `--node ${path} has the same V8 as this Node, ${found.v8}`,
      'use a different major version of Node.js'
    )
  return found
}

/** The path of the manifest beside a page. */
function manifestOf(file: string): string {
  return `${file.replace(/\.md$/, '')}.json`
}

function write(file: string, rows: readonly TimedRow[], seed: number, code: Manifest['code']): void {
  const manifest = makeValidationManifest(
    rows,
    seed,
    CHECKS.map(({ id }) => id),
    code
  )
  writeFileSync(manifestOf(file), `${JSON.stringify(manifest, undefined, 2)}\n`)
  writeFileSync(file, validationPage(manifest, basename(manifestOf(file))))
}

/** The rows of an existing page with the same seed; none if there is no such page. */
function rowsOf(beside: string, seed: number): TimedRow[] {
  if (!existsSync(beside)) return []
  const before = JSON.parse(readTextFile(beside)) as ValidationManifest
  if (before.format === VALIDATION_FORMAT && before.seed === seed) return before.rows
  throw new UsageError(
    `${beside} has results for a seed other than ${seed}; run all rows, or choose another file for the report`
  )
}

function mark(pass: Row['pass'], { colors }: Output['err']): string {
  if (pass === 'skipped') return colors.yellow('–')
  return pass ? colors.green('✓') : colors.red('✗')
}

/** Cells are sentences, so they are wrapped in a pipe too. */
function resultTable(sink: Output['out'], rows: readonly Row[]): string {
  return tableOf(sink, rows, [
    { head: 'row', cell: ({ id }) => id },
    { head: 'what', cell: ({ what }) => wrapped(what, 32) },
    { head: 'published', cell: ({ published }) => wrapped(published, 32) },
    { head: 'ours', cell: ({ ours, reason }) => `${wrapped(ours, 38)}\n${wrapped(reason, 38)}`.trim() },
    { head: 'tolerance', cell: ({ tolerance }) => wrapped(tolerance, 18) },
    { head: 'result', cell: ({ pass }) => (pass === 'skipped' ? 'skipped' : pass ? 'pass' : 'fail') }
  ])
}
