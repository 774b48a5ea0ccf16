/** Identifies the columns of a churn trace (a table of when nodes were online) by their headers. */
import { TraceError } from './trace-error.ts'
import type { Row, TraceTable } from './trace-table.ts'
import { isTime, isUnknown, unitOf, wordsOf } from './trace-time.ts'

/** A column's index (`at`) and header, with the unit of its values if the header names one. */
export interface Column {
  at: number
  heading: string
  unitMs: number | undefined
}

/** The columns of a trace. It has either `end` or `duration`. */
export interface Columns {
  node: Column
  start: Column
  end?: Column | undefined
  duration?: Column | undefined
  /** Whether the node was online (1) or offline (0). Without this column, every row is an online session. */
  state?: Column | undefined
}

/** The data rows of a trace, and the meaning of their columns. */
export interface IdentifiedColumns {
  columns: Columns
  rows: readonly Row[]
  /** How many columns there are. */
  width: number
}

/**
 * The accepted headers for each column, in order of preference. Words in `FILLER_WORDS` are removed before matching.
 */
const HEADER_ALIASES = {
  node: ['node', 'machine', 'host', 'hostname', 'server', 'instance', 'peer', 'worker', 'vm', 'node name', 'name'],
  start: ['start', 'started', 'begin', 'began', 'from', 'since', 'joined', 'first seen'],
  end: ['end', 'ended', 'stop', 'stopped', 'to', 'until', 'finish', 'finished', 'left', 'last seen'],
  duration: ['duration', 'length', 'lasted', 'uptime'],
  state: ['state', 'status', 'type of event', 'online', 'available', 'availability']
} as const
/** Words that do not help to identify a column. */
const FILLER_WORDS = new Set(['id', 'time', 'at', 'date', 'timestamp', 'event', 'session', 'unix', 'epoch', 'utc'])
/** The columns of the Failure Trace Archive's `event_trace` files, which often have no header. */
const FAILURE_ARCHIVE_COLUMNS = [
  'event_id',
  'component_id',
  'node_id',
  'platform_id',
  'node_name',
  'event_type',
  'event_start_time',
  'event_stop_time',
  'event_end_reason'
]
/** How many rows to search for the header, which may be preceded by a title. */
const MAX_TITLE_ROWS = 10
const FORMAT_HINT = 'a line is node,start,end with times in seconds'

/**
 * Identifies the columns by the header row, which may be a comment. Without a header, infers them from the column
 * count.
 * @throws TraceError
 */
export function readColumns(file: string, { rows: allRows, comments }: TraceTable): IdentifiedColumns {
  // Spreadsheet exports end with rows that contain only separators.
  const rows = allRows.filter(({ cells }) => !cells.every(isUnknown))
  const [first] = rows
  if (first === undefined) throw new TraceError(file, 1, 'the file is empty; a line is node,start,end')
  const heading = [...rows.slice(0, MAX_TITLE_ROWS), ...comments].find(({ cells }) => isHeading(cells))
  if (heading !== undefined) {
    const dataRows = rows.filter(({ line }) => line > heading.line)
    if (dataRows.length === 0) throw new TraceError(file, heading.line, 'there is nothing below the headings')
    const isComment = comments.includes(heading)
    const width = Math.max(heading.cells.length, dataRows[0]?.cells.length ?? 0)
    return { columns: columnsOf(file, heading, isComment ? undefined : dataRows[0]), rows: dataRows, width }
  }
  const words = first.cells.filter((cell) => cell !== '')
  if (words.length > 1 && words.every((cell) => /^[\p{L}_]/u.test(cell) && !isUnknown(cell)))
    throw unknownColumns(file, first)
  // A trailing separator does not count as a column.
  const filledWidth = first.cells.findLastIndex((cell) => cell !== '') + 1
  const width = first.cells.length > 3 ? Math.max(3, filledWidth) : first.cells.length
  if (width >= FAILURE_ARCHIVE_COLUMNS.length - 1)
    return { columns: columnsOf(file, { line: 1, cells: FAILURE_ARCHIVE_COLUMNS }), rows, width }
  if (width !== 3)
    throw new TraceError(
      file,
      first.line,
      `it has ${width} columns; ${FORMAT_HINT}${width > 3 ? ', or the first line names the columns' : ''}`
    )
  return { columns: columnsOf(file, { line: 1, cells: ['node', 'start', 'end'] }), rows, width }
}

function normalizeHeading(heading: string): string {
  const words = wordsOf(heading)
  if (words.join(' ') === 'event type') return 'type of event'
  const withoutUnit = unitOf(words) === undefined ? words : words.slice(0, -1)
  return withoutUnit.filter((word) => !FILLER_WORDS.has(word)).join(' ')
}

function isHeading(cells: readonly string[]): boolean {
  const names = new Set<string>(cells.map(normalizeHeading))
  const has = (column: keyof typeof HEADER_ALIASES): boolean => HEADER_ALIASES[column].some((name) => names.has(name))
  return has('node') && has('start') && !cells.some(isTime)
}

/**
 * @param firstDataRow the first data row. R writes row names without a header, so data rows can have one extra cell.
 */
function columnsOf(file: string, heading: Row, firstDataRow?: Row): Columns {
  const { cells } = heading
  const shift = firstDataRow?.cells.length === cells.length + 1 && firstDataRow.cells.at(-1) !== '' ? 1 : 0
  const names = cells.map(normalizeHeading)
  const find = (column: keyof typeof HEADER_ALIASES): Column | undefined => {
    const name = HEADER_ALIASES[column].find((each) => names.includes(each))
    if (name === undefined) return undefined
    const at = names.indexOf(name)
    const text = cells[at] ?? ''
    return { at: at + shift, heading: text, unitMs: unitOf(wordsOf(text)) }
  }
  const node = find('node')
  const start = find('start')
  const end = find('end')
  const duration = find('duration')
  const state = find('state')
  if (node === undefined || start === undefined || (end === undefined && duration === undefined))
    throw unknownColumns(file, heading)
  return { node, start, end, duration: end === undefined ? duration : undefined, state }
}

function unknownColumns(file: string, { line, cells }: Row): TraceError {
  const names = cells.map(normalizeHeading)
  const isMissing = (column: keyof typeof HEADER_ALIASES): boolean =>
    !HEADER_ALIASES[column].some((name) => names.includes(name))
  const missing = [
    ...(isMissing('node') ? ['node'] : []),
    ...(isMissing('start') ? ['start'] : []),
    ...(isMissing('end') && isMissing('duration') ? ['end or duration'] : [])
  ]
  return new TraceError(
    file,
    line,
    `which column is ${missing.join(', which is ')}? There are ${cells.join(', ')}. Rename the headings: ${missing.join(', ')}`
  )
}
