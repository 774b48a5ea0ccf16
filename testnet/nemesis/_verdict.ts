/** Judges a trial by its exit code, its result files and the steps at which its program started. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { Fault } from './_plan.ts'
import type { Program } from './_programs.ts'

/** Each verdict, with its words in the totals. `stuck`: the trial could not be carried out, or missed a deadline. */
const VERDICTS = {
  right: 'right',
  wrong: 'wrong with exit code 0',
  loud: 'loud although a local rerun would be right',
  'rightly loud': 'loud where a local rerun would be wrong',
  'progress lost': 'right, but with progress lost',
  stuck: 'stuck'
}
export type Verdict = keyof typeof VERDICTS

export interface Judgement {
  verdict: Verdict
  detail: string
  isExpected: boolean
}

interface Evidence {
  code: number
  output: string
  starts: number[]
  faults: Fault[]
}

export function judge(program: Program, { code, output, starts, faults }: Evidence): Judgement {
  const hits = (...targets: Array<Fault[1]>): number => faults.filter(([, target]) => targets.includes(target)).length
  const errors = errorsIn(output, program)
  if (hits('host') > 0 && starts.length > hits('lead', 'worker') + 1)
    errors.push('restarted without the loss of a provider')
  const detail = [`exit ${code}`, ...errors, ...(starts.length > 0 ? [`from ${starts.join(', ')}`] : [])].join('; ')
  if (code === 125 && program.isWrongLocally) return { verdict: 'rightly loud', detail, isExpected: true }
  if (code !== 0)
    return {
      verdict: 'loud',
      detail,
      isExpected: code === 125 && hits('worker') > 0 && program.writesOnWorkers === true
    }
  if (errors.length > 0) return { verdict: 'wrong', detail, isExpected: false }
  // Each fault waits for a backup of new progress, so a restart must be ahead of the one before. Only a successor's
  // fault does not wait.
  const ahead = hits('successor') > 0 ? starts.filter((_, index) => index === 0 || index === starts.length - 1) : starts
  const isLost = !program.outgrowsBackup && ahead.some((start, index) => start <= (ahead[index - 1] ?? -1))
  return { verdict: isLost ? 'progress lost' : 'right', detail, isExpected: !isLost }
}

export function totals(verdicts: Verdict[]): string {
  return Object.entries(VERDICTS)
    .map(([verdict, words]) => `${String(verdicts.filter((each) => each === verdict).length).padStart(4)} ${words}`)
    .join('\n')
}

export function errorsIn(output: string, { results, count }: Program): string[] {
  const rows = globSync(`**/${results}`, { cwd: output }).flatMap((file) => idsIn(join(output, file)))
  const ids = rows.filter((id) => Number.isInteger(id) && id >= 0 && id < count)
  const { size } = new Set(ids)
  const errors = { missing: count - size, repeated: ids.length - size, damaged: rows.length - ids.length }
  return Object.entries(errors).flatMap(([what, number]) => (number > 0 ? [`${number} ${what}`] : []))
}

/** NaN stands for what cannot be read. */
function idsIn(file: string): number[] {
  if (!file.endsWith('.db')) return (readFileSync(file, 'utf8').match(/[^\n]*\n|[^\n]+/g) ?? []).map(idOf)
  try {
    using database = new DatabaseSync(file)
    return database
      .prepare('SELECT id FROM results')
      .all()
      .map(({ id }) => Number(id))
  } catch {
    return [Number.NaN]
  }
}

function idOf(line: string): number {
  try {
    const row = JSON.parse(line) as number | { id: number }
    return typeof row === 'number' ? row : row.id
  } catch {
    return Number.NaN
  }
}
