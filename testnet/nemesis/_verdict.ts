/** Judges a trial by its exit code, its result files and the steps at which its program started. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import type { Program } from './_programs.ts'

/** `stuck` means that the trial could not be carried out, or missed a deadline. */
export const VERDICTS = ['right', 'loud', 'wrong', 'progress lost', 'stuck'] as const

export interface Judgement {
  verdict: (typeof VERDICTS)[number]
  detail: string
  isExpected: boolean
}

interface Evidence {
  code: number
  output: string
  starts: number[]
  /** How many faults hit providers. */
  losses: number
  lostHost: boolean
  lostWorker: boolean
}

export function judge(program: Program, { code, output, starts, losses, lostHost, lostWorker }: Evidence): Judgement {
  const errors = errorsIn(output, program)
  if (lostHost && starts.length > losses + 1) errors.push('restarted without the loss of a provider')
  const detail = [`exit ${code}`, ...errors, ...(starts.length > 0 ? [`from ${starts.join(', ')}`] : [])].join('; ')
  if (code !== 0)
    return { verdict: 'loud', detail, isExpected: code === 125 && lostWorker && program.writesOnWorkers === true }
  if (errors.length > 0) return { verdict: 'wrong', detail, isExpected: false }
  // Each fault waits for a backup of new progress, so a second restart must be ahead of the first.
  const isLost = starts.some((start, index) => start <= (starts[index - 1] ?? -1))
  return { verdict: isLost ? 'progress lost' : 'right', detail, isExpected: !isLost }
}

function errorsIn(output: string, { results, count }: Program): string[] {
  const rows = globSync(`**/${results}`, { cwd: output }).flatMap((file) => idsIn(join(output, file)))
  const ids = rows.filter((id) => Number.isInteger(id) && id >= 0 && id < count)
  const { size } = new Set(ids)
  const errors = { missing: count - size, repeated: ids.length - size, damaged: rows.length - ids.length }
  return Object.entries(errors).flatMap(([what, number]) => (number > 0 ? [`${number} ${what}`] : []))
}

/** NaN stands for what cannot be read. */
function idsIn(file: string): number[] {
  if (!file.endsWith('.db')) return readFileSync(file, 'utf8').replace(/\n$/, '').split('\n').map(idOf)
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
