/** Writes the validation's results as a page, with what is needed to repeat them. */
import { hash } from 'node:crypto'
import { capitalised } from '../../node/app/format/text.ts'
import type { Row } from '../sim/validate/check.ts'
import { canonical, codeOf, type Manifest, machineOf } from './manifest.ts'

export const VALIDATION_FORMAT = 'swarm-sim-validation/1'

/**
 * A row with the time that it took and the commit of the code that answered it. A `+` after the commit means that files
 * were changed.
 */
export type TimedRow = Row & { wallMs: number; commit: string }

/**
 * The page's data. Times and the machine are those of the last run. `rowsSha256` covers the answers alone, so that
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
  /** Ids of rows that were not answered. */
  missing: string[]
  rowsSha256: string
  rows: TimedRow[]
}

/**
 * Makes the page's data.
 * @param all ids of all rows
 * @param code the code that answered; callers look it up before the page is written, since the page itself would count
 * as a change
 */
export function makeValidationManifest(
  rows: readonly TimedRow[],
  seed: number,
  all: readonly string[] = [],
  code: Manifest['code'] = codeOf()
): ValidationManifest {
  const count = (pass: Row['pass']): number => rows.filter((row) => row.pass === pass).length
  return {
    format: VALIDATION_FORMAT,
    createdAt: new Date().toISOString(),
    commandLine: ['swarm-testnet', ...process.argv.slice(2)],
    code,
    machine: machineOf(),
    seed,
    wallMs: rows.reduce((sum, { wallMs }) => sum + wallMs, 0),
    totals: { pass: count(true), fail: count(false), skipped: count('skipped') },
    missing: all.filter((id) => !rows.some((row) => row.id === id)),
    rowsSha256: hash('sha256', canonical(rows.map(({ wallMs: _, commit: __, ...row }) => row))),
    rows: [...rows]
  }
}

/** The commit as a row names it. */
export function commitOf({ commit, dirty }: Manifest['code']): string {
  return dirty ? `${commit}+` : commit
}

/** Replaces earlier rows by those that were answered again, in the order of their numbers. */
export function mergedRows(before: readonly TimedRow[], now: readonly TimedRow[]): TimedRow[] {
  const fresh = new Set(now.map(({ id }) => id))
  const number = ({ id }: TimedRow): number => Number(id.slice(1))
  return [...before.filter(({ id }) => !fresh.has(id)), ...now].toSorted((a, b) => number(a) - number(b))
}

/**
 * The page as Markdown: a table of all rows, then each row with its measurements.
 * @param manifestFile name of the manifest beside it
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
      (row) => `| [${row.id}](#${row.id.toLowerCase()}) | ${cell(row.what)} | ${cell(row.source)} | ${verdict(row)} |`
    ),
    '',
    ...(missing.length === 0 ? [] : [`Not run, and therefore not passed: ${missing.join(', ')}.`, '']),
    '## Results',
    '',
    ...rows.flatMap(details),
    ...howMade(manifest, manifestFile)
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

/** The page's last section: what is needed to make it again, and how long that took. */
function howMade(manifest: ValidationManifest, manifestFile: string): string[] {
  const { rows, seed, machine, code, createdAt, wallMs, commandLine, rowsSha256 } = manifest
  const times = rows.map(({ id, wallMs: own }) => `${id} ${(own / 1000).toFixed(1)} s`)
  const tree = code.dirty ? 'with uncommitted changes' : 'clean'
  const commits = [...new Set(rows.map(({ commit }) => commit))].map((commit) => {
    const ids = rows.filter((row) => row.commit === commit).map(({ id }) => id)
    return `${commit.slice(0, 12)}${commit.endsWith('+') ? ' with changes' : ''}: ${ids.join(', ')}`
  })
  return [
    '## How this page was generated',
    '',
    `- Command: \`${commandLine.join(' ')}\`, seed ${seed}, ${createdAt}, ${(wallMs / 60_000).toFixed(1)} min`,
    ...(commits.length > 1 ? [`- Checks run at different commits: ${commits.join('; ')}`] : []),
    `- Commit: ${code.commit}, ${tree}; lockfile ${code.lockfileSha256.slice(0, 16)}`,
    `- Machine: Node ${machine.node} (V8 ${machine.v8}), ${machine.platform}, ${machine.cores} cores (${machine.cpu}), ${(machine.memoryBytes / 1e9).toFixed(0)} GB`,
    `- Hash of the results: ${rowsSha256.slice(0, 16)}; raw data: [${manifestFile}](${manifestFile})`,
    `- Time per check: ${times.join(', ')}`,
    ''
  ]
}

/** Escapes text for a cell of a Markdown table. */
function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ')
}
