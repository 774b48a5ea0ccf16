/** Parses the cells of one line of a job trace. */
import { UsageError } from '../../../node/app/command/errors.ts'
import type { Row } from '../../sim/churn/trace-table.ts'
import {
  isUnknown,
  mayHaveThousands,
  numberOf,
  parseTimestampMs,
  THOUSANDS_SEPARATOR_ERROR
} from '../../sim/churn/trace-time.ts'
import type { Field, JobColumns } from './columns.ts'

/** A job as its trace has it. A value is undefined if its column is missing, or if the cell marks it as unknown. */
export interface JobValues {
  id: string
  atMs: number | undefined
  durationMs: number | undefined
  limitMs: number | undefined
  nodes: number | undefined
  /** On all nodes together. */
  gpus: number | undefined
  user: string | undefined
}

type Parser = (cell: string, unitMs: number | undefined) => number | undefined

/** How the Standard Workload Format and Slurm mark a missing value. */
const MISSING = /^(-1(\.0*)?|unknown|unlimited|partition_limit)$/i
/** A duration as Slurm and pandas write it: `1-02:03:04` or `1 days 02:03:04`. */
const CLOCK_DURATION = /^(?:(\d+)(?:-| days?,? ))?(\d+):(\d\d):(\d\d(?:\.\d+)?)$/

/** @throws UsageError that names the line and the column */
export function valuesOf(file: string, { columns, separator }: JobColumns, { line, cells }: Row): JobValues {
  const text = (field: Field): string | undefined => {
    const cell = cells[columns[field]?.index ?? -1]
    return cell === undefined || isUnknown(cell) || MISSING.test(cell) ? undefined : cell
  }
  const number = (field: Field, parse: Parser, hint: string): number | undefined => {
    const cell = text(field)
    if (cell === undefined) return undefined
    const where = `${file}, line ${line}, column ${columns[field]?.heading}: '${cell}'`
    if (mayHaveThousands(cell, separator)) throw new UsageError(`${where} ${THOUSANDS_SEPARATOR_ERROR}`)
    const value = parse(cell, columns[field]?.unitMs)
    if (value !== undefined && value >= 0) return value
    throw new UsageError(
      `${where} is not accepted`,
      field === 'arrival' ? hint : `${hint}, or leave the column out with trace.columns.${field}: none`
    )
  }
  const moment = (field: Field): number | undefined =>
    number(field, parseTimestampMs, 'write seconds or a date like 2026-01-31T10:00:00Z')
  const span = (field: Field): number | undefined => number(field, parseDurationMs, 'write seconds or HH:MM:SS')
  const hasRun = columns.start === undefined || text('start') !== undefined || Boolean(span('duration'))
  const ranMs = columns.end === undefined ? NaN : (moment('end') ?? NaN) - (moment('start') ?? NaN)
  return {
    id: text('id') ?? String(line),
    atMs: moment('arrival'),
    durationMs: hasRun ? (span('duration') ?? (ranMs >= 0 ? ranMs : undefined)) : undefined,
    limitMs: span('limit') || undefined,
    nodes: number('nodes', numberOf, 'write a number of at least 0') || undefined,
    gpus: number('gpus', parseGpus, 'write a number of at least 0'),
    user: text('user')
  }
}

function parseDurationMs(cell: string, unitMs = 1_000): number | undefined {
  const value = numberOf(cell)
  if (value !== undefined) return value * unitMs
  const match = CLOCK_DURATION.exec(cell)
  if (match === null) return undefined
  const [, days = 0, hours, minutes, seconds] = match
  return (((Number(days) * 24 + Number(hours)) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1_000
}

/** A number, or Slurm's list of resources, like `cpu=8,gres/gpu=2`. */
function parseGpus(cell: string): number | undefined {
  if (!cell.includes('=')) return numberOf(cell)
  return Number((/gres\/gpu=(\d+)/.exec(cell) ?? /gres\/gpu:[^=]+=(\d+)/.exec(cell))?.[1] ?? 0)
}
