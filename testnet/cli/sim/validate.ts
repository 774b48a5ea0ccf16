/**
 * `sim validate`: compares the simulator with published measurements. Each check (such as V20) produces one row of a
 * table, of JSON output or of a documentation page.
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
import { nodeVersionAt, traceHashes } from '../../experiment/trace-hashes.ts'
import { currentCodeVersion, type Manifest } from '../../experiment/manifest.ts'
import {
  commitOf,
  makeValidationManifest,
  mergedRows,
  type TimedRow,
  VALIDATION_FORMAT,
  type ValidationManifest,
  validationPage
} from '../../experiment/validation-report.ts'
import { runAction, CHECK_FAILED_EXIT_CODE } from './action.ts'
import { compareJobs } from '../../replay/validation.ts'
import { canCreateNamespaces } from '../../local/namespaces.ts'

/** Flags of `sim validate`. */
export interface ValidateFlags {
  seed: number
  traces?: string
  node?: string
  report?: string
  json?: true
}

/**
 * The time budget for the first run of each scenario in check V20, which tests determinism. The later runs stop at
 * exactly the same point.
 */
const SCENARIO_BUDGET_MS = 1_500

/** Runs the command. */
export function validateRows(ids: string[], flags: ValidateFlags): Promise<void> {
  return runAction(flags.json, async (output) => {
    const unknownIds = ids.filter((id) => !CHECKS.some((check) => check.id === id))
    if (unknownIds.length > 0)
      throw new UsageError(
        `${unknownIds.join(', ')}: no such row; the rows are ${CHECKS.map(({ id }) => id).join(', ')}`
      )
    const rows = await runChecks(ids, flags, output)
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
    return rows.some(({ pass }) => pass === false) ? CHECK_FAILED_EXIT_CODE : 0
  })
}

async function runChecks(
  ids: string[],
  { seed, traces, node, report }: ValidateFlags,
  { err }: Output
): Promise<TimedRow[]> {
  const resources: Resources = {
    traces,
    hashes: traceHashes(SCENARIO_BUDGET_MS),
    levels: levelComparisons(),
    testnetJobs:
      process.platform === 'linux' && (await canCreateNamespaces())
        ? (each) => compareJobs(each, (text) => err.line(text))
        : undefined,
    otherNode: node === undefined ? undefined : await resolveOtherNodeJs(node)
  }
  const rows: TimedRow[] = []
  const code = currentCodeVersion()
  const commit = commitOf(code)
  // If only some checks are run, the other rows are kept from the existing page.
  const existingRows =
    report === undefined || ids.length === 0 ? [] : readExistingRows(manifestPathOf(resolve(report)), seed)
  let rowStartMs = performance.now()
  const onRow = (row: Row): void => {
    const now = performance.now()
    rows.push({ ...row, wallMs: Math.round(now - rowStartMs), commit })
    err.line(`${mark(row.pass, err)} ${row.id}  ${((now - rowStartMs) / 1000).toFixed(1)} s`)
    rowStartMs = now
    // The page is written after each row, so that an interrupt loses only the row in progress.
    if (report !== undefined) writeReport(resolve(report), mergedRows(existingRows, rows), seed, code)
  }
  await validate(seed, ids, onRow, resources)
  return rows
}

async function resolveOtherNodeJs(path: string): Promise<Resources['otherNode']> {
  const runtime = await nodeVersionAt(path).catch((cause: unknown) => {
    throw new UsageError(`--node ${path}: ${(cause as Error).message}`, 'pass the path of another Node.js executable', {
      cause
    })
  })
  if (runtime.v8 === process.versions.v8)
    throw new UsageError(
      `--node ${path} has the same V8 as this Node, ${runtime.v8}`,
      'use a different major version of Node.js'
    )
  return runtime
}

/** The path of the manifest next to a page. */
function manifestPathOf(file: string): string {
  return `${file.replace(/\.md$/, '')}.json`
}

function writeReport(file: string, rows: readonly TimedRow[], seed: number, code: Manifest['code']): void {
  const manifest = makeValidationManifest(
    rows,
    seed,
    CHECKS.map(({ id }) => id),
    code
  )
  writeFileSync(manifestPathOf(file), `${JSON.stringify(manifest, undefined, 2)}\n`)
  writeFileSync(file, validationPage(manifest, basename(manifestPathOf(file))))
}

/** The rows in an existing page's manifest, or none if it does not exist. Throws if it has a different seed. */
function readExistingRows(manifestPath: string, seed: number): TimedRow[] {
  if (!existsSync(manifestPath)) return []
  const existing = JSON.parse(readTextFile(manifestPath)) as ValidationManifest
  if (existing.format === VALIDATION_FORMAT && existing.seed === seed) return existing.rows
  throw new UsageError(
    `${manifestPath} has results for a seed other than ${seed}; run all rows, or choose another file for the report`
  )
}

function mark(pass: Row['pass'], { colors }: Output['err']): string {
  if (pass === 'skipped') return colors.yellow('–')
  return pass ? colors.green('✓') : colors.red('✗')
}

/** Formats the results. The cells hold sentences, so they are wrapped even when the output is piped. */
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
