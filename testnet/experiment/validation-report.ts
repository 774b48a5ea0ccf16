/** Renders the simulator's validation results as a Markdown page, with the details needed to reproduce them. */
import { hash } from 'node:crypto'
import { capitalised } from '../../node/app/format/text.ts'
import type { Row } from '../sim/validate/check.ts'
import { canonicalSortedJson, currentCodeVersion, type Manifest, describeMachine } from './manifest.ts'

export const VALIDATION_FORMAT = 'swarm-sim-validation/1'

/**
 * The result of one check, with its duration and the commit at which it ran. A `+` after the commit marks uncommitted
 * changes.
 */
export type TimedRow = Row & { wallMs: number; commit: string }

/**
 * The page's data. The timestamp and machine are those of the latest run. `rowsSha256` covers only the results, so that
 * repeated runs can be compared.
 */
export interface ValidationManifest {
  format: typeof VALIDATION_FORMAT
  createdAt: string
  commandLine: string[]
  code: Manifest['code']
  machine: Manifest['machine']
  seed: number
  wallMs: number
  totals: { pass: number; fail: number; skipped: number }
  /** The IDs of checks that were not run. */
  missing: string[]
  rowsSha256: string
  rows: TimedRow[]
}

/**
 * Builds the page's data.
 * @param allIds the IDs of all checks
 * @param code the code version that ran the checks. Callers get it before writing the page, which would itself count as
 * an uncommitted change.
 */
export function makeValidationManifest(
  rows: readonly TimedRow[],
  seed: number,
  allIds: readonly string[] = [],
  code: Manifest['code'] = currentCodeVersion()
): ValidationManifest {
  const count = (pass: Row['pass']): number => rows.filter((row) => row.pass === pass).length
  return {
    format: VALIDATION_FORMAT,
    createdAt: new Date().toISOString(),
    commandLine: ['swarm-testnet', ...process.argv.slice(2)],
    code,
    machine: describeMachine(),
    seed,
    wallMs: rows.reduce((sum, { wallMs }) => sum + wallMs, 0),
    totals: { pass: count(true), fail: count(false), skipped: count('skipped') },
    missing: allIds.filter((id) => !rows.some((row) => row.id === id)),
    rowsSha256: hash('sha256', canonicalSortedJson(rows.map(({ wallMs: _, commit: __, ...row }) => row))),
    rows: [...rows]
  }
}

/** The commit as stored in a row, with `+` if the work tree is dirty. */
export function commitOf({ commit, dirty }: Manifest['code']): string {
  return dirty ? `${commit}+` : commit
}

/** Replaces earlier rows with those that were rerun, and sorts by check number. */
export function mergedRows(previousRows: readonly TimedRow[], newRows: readonly TimedRow[]): TimedRow[] {
  const rerunIds = new Set(newRows.map(({ id }) => id))
  const checkNumber = ({ id }: TimedRow): number => Number(id.slice(1))
  return [...previousRows.filter(({ id }) => !rerunIds.has(id)), ...newRows].toSorted(
    (a, b) => checkNumber(a) - checkNumber(b)
  )
}

/**
 * Renders the page as Markdown: a table of all checks, then each check's measurements.
 * @param manifestFile the name of the manifest next to the page
 */
export function validationPage(manifest: ValidationManifest, manifestFile: string): string {
  const { rows, missing, totals } = manifest
  return [
    '# Simulator validation',
    '',
    '<!-- Written by `swarm-testnet sim validate --report FILE`; do not edit. -->',
    '',
    'Each check compares a simulator result with a published measurement or a theorem. Unless noted otherwise, its tolerance was set before the result was known.',
    '',
    `**${totals.pass} pass, ${totals.fail} fail, ${totals.skipped} skipped.** Failed checks stay on this page with the reason. Skipped checks do not count as passed.`,
    '',
    '| | Check | Source | Result |',
    '|---|---|---|---|',
    ...rows.map(
      (row) =>
        `| [${row.id}](#${row.id.toLowerCase()}) | ${escapeCell(row.what)} | ${escapeCell(row.source)} | ${verdict(row)} |`
    ),
    '',
    ...(missing.length === 0 ? [] : [`Not run, and therefore not passed: ${missing.join(', ')}.`, '']),
    '## Results',
    '',
    ...rows.flatMap(details),
    ...provenanceSection(manifest, manifestFile)
  ].join('\n')
}

function verdict({ pass }: Row): string {
  return pass === 'skipped' ? 'skipped' : pass ? 'pass' : '**fail**'
}

function details(row: TimedRow): string[] {
  return [
    `### ${row.id}`,
    '',
    `${capitalised(row.what)}. Result: ${verdict(row)}.`,
    '',
    `- Published: ${row.published}`,
    `- Simulator: ${row.ours}`,
    `- Tolerance: ${row.tolerance}`,
    ...(row.reason === '' ? [] : [`- Reason: ${row.reason}`]),
    ''
  ]
}

/** The page's last section: how to regenerate it, and how long that took. */
function provenanceSection(manifest: ValidationManifest, manifestFile: string): string[] {
  const { rows, seed, machine, code, createdAt, wallMs, commandLine, rowsSha256 } = manifest
  const times = rows.map(({ id, wallMs: rowWallMs }) => `${id} ${(rowWallMs / 1000).toFixed(1)} s`)
  const workTreeState = code.dirty ? 'with uncommitted changes' : 'clean'
  const commits = [...new Set(rows.map(({ commit }) => commit))].map((commit) => {
    const ids = rows.filter((row) => row.commit === commit).map(({ id }) => id)
    return `${commit.slice(0, 12)}${commit.endsWith('+') ? ' with changes' : ''}: ${ids.join(', ')}`
  })
  return [
    '## How this page was generated',
    '',
    `- Command: \`${commandLine.join(' ')}\`, seed ${seed}, ${createdAt}, ${(wallMs / 60_000).toFixed(1)} min`,
    ...(commits.length > 1 ? [`- Checks run at different commits: ${commits.join('; ')}`] : []),
    `- Commit: ${code.commit}, ${workTreeState}; lockfile ${code.lockfileSha256.slice(0, 16)}`,
    `- Machine: Node ${machine.node} (V8 ${machine.v8}), ${machine.platform}, ${machine.cores} cores (${machine.cpu}), ${(machine.memoryBytes / 1e9).toFixed(0)} GB`,
    `- Hash of the results: ${rowsSha256.slice(0, 16)}; raw data: [${manifestFile}](${manifestFile})`,
    `- Time per check: ${times.join(', ')}`,
    ''
  ]
}

/** Escapes text for a cell of a Markdown table. */
function escapeCell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ')
}
