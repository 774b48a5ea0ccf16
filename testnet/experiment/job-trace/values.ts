/** Parses the cells of a job trace. */
import { UsageError } from '../../../node/app/command/errors.ts'
import type { Row } from '../../sim/churn/trace-table.ts'
import { isUnknown, numberOf, parseTimestampMs, THOUSANDS_SEPARATOR_ERROR } from '../../sim/churn/trace-time.ts'
import type { Field, JobColumns } from './columns.ts'
import { type DateOrder, dateOrderOf, isoDate } from './dates.ts'
import { type DecimalMark, decimalMarkOf, plainNumber } from './numbers.ts'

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

/** What a scenario says about the dates and numbers in its trace. */
export interface Notation {
  dates?: DateOrder | 'spreadsheet' | undefined
  decimal?: DecimalMark | undefined
}

/** The notation that the cells of a trace show. */
interface ShownNotation {
  order: DateOrder | undefined
  mark: DecimalMark | undefined
}

type Parser = (cell: string, unitMs: number | undefined) => number | undefined

const DAY_MS = 86_400_000
/** A number that gives a date in these years is a Unix timestamp, whose size shows its unit. */
const UNIX_TIMES_MS = [Date.UTC(1990), Date.UTC(2100)] as const
/** How the Standard Workload Format and Slurm mark a missing value. */
const MISSING = /^(-1([.,]0*)?|unknown|unlimited|invalid|partition_limit)$/i
/** A duration as Slurm and pandas write it: `1-02:03:04` or `1 days 02:03:04`. */
const CLOCK_DURATION = /^(?:(\d+)(?:-| days?,? ))?(\d+):(\d\d):(\d\d(?:\.\d+)?)$/

/** @throws UsageError that names the line and the column */
export function readValues(file: string, table: JobColumns, notation: Notation): JobValues[] {
  const cellsOf = (fields: Field[]): string[] =>
    fields.flatMap((field) => table.rows.flatMap(({ cells }) => cells[table.columns[field]?.index ?? -1] ?? []))
  const moments = cellsOf(['arrival', 'start', 'end'])
  const shown = {
    order: dateOrderOf(moments),
    mark: decimalMarkOf(moments.concat(cellsOf(['duration', 'limit', 'nodes', 'gpus'])))
  }
  return table.rows.map((row) => valuesOf(file, table, row, notation, shown))
}

function valuesOf(
  file: string,
  { columns, separator }: JobColumns,
  { line, cells }: Row,
  { dates, decimal }: Notation,
  shown: ShownNotation
): JobValues {
  const where = (field: Field): string => `${file}, line ${line}, column ${columns[field]?.heading}: '${text(field)}'`
  const text = (field: Field): string | undefined => {
    const cell = cells[columns[field]?.index ?? -1]
    return cell === undefined || isUnknown(cell) || MISSING.test(cell) ? undefined : cell
  }
  const number = (field: Field, parse: Parser, hint: string): number | undefined => {
    const cell = text(field)
    if (cell === undefined) return undefined
    // Programs write 3.600 for 3.6. Spreadsheets that mean 3600 separate their columns by semicolons.
    const usualMark = separator !== ';' && cell.includes('.') ? 'point' : undefined
    const plain = plainNumber(cell, decimal ?? shown.mark ?? usualMark)
    if (plain === undefined)
      throw new UsageError(
        `${where(field)} ${THOUSANDS_SEPARATOR_ERROR}`,
        'or set workload.jobs.trace.decimal to the mark before decimals: point or comma'
      )
    const value = parse(plain, columns[field]?.unitMs)
    if (value !== undefined && value >= 0) return value
    throw new UsageError(
      `${where(field)} is not accepted`,
      field === 'arrival' ? hint : `${hint}, or leave the column out with trace.columns.${field}: none`
    )
  }
  const refuseUnitless = (field: Field, cell: string, otherwise = ''): void => {
    if (columns[field]?.unitMs !== undefined || (numberOf(cell) ?? 0) <= 0) return
    const heading = columns[field]?.heading
    throw new UsageError(
      `${where(field)} has no unit`,
      `put it into the header row, like ${heading}_s, ${heading}_ms, ${heading}_min or ${heading}_h${otherwise}`
    )
  }
  const moment = (field: Field): number | undefined => {
    const parse: Parser = (cell, unitMs) => {
      const ms = parseTimestampMs(cell, dates === 'spreadsheet' ? DAY_MS : unitMs)
      const isUnixTime = ms !== undefined && ms >= UNIX_TIMES_MS[0] && ms < UNIX_TIMES_MS[1]
      if (dates !== 'spreadsheet' && !isUnixTime)
        refuseUnitless(field, cell, "; for a spreadsheet's dates, set workload.jobs.trace.dates: spreadsheet")
      if (ms !== undefined) return ms
      const iso = isoDate(cell, dates === 'spreadsheet' ? undefined : dates, shown.order)
      if (iso !== undefined) return parseTimestampMs(iso, undefined)
      throw new UsageError(
        `${where(field)} is an ambiguous date`,
        'set workload.jobs.trace.dates to day-first or month-first, or write dates like 2026-01-31T10:00:00Z'
      )
    }
    return number(field, parse, 'write a number or a date like 2026-01-31T10:00:00Z')
  }
  const span = (field: Field): number | undefined => {
    const parse: Parser = (cell, unitMs) => {
      refuseUnitless(field, cell)
      return parseDurationMs(cell, unitMs)
    }
    return number(field, parse, 'write a number or HH:MM:SS')
  }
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
