/** Finds out which column of a trace is which, by its headings. */
import { TraceError } from './trace-error.ts'
import type { Row, TraceTable } from './trace-table.ts'
import { isTime, isUnknown, unitOf, wordsOf } from './trace-time.ts'

/** A column, and the unit of its numbers if the heading names one. */
export interface Column {
  at: number
  heading: string
  unitMs: number | undefined
}

/** The columns of a trace. It has either ends or durations. */
export interface Columns {
  node: Column
  start: Column
  end?: Column | undefined
  duration?: Column | undefined
  /** Whether the node was online (1) or not (0). Without it, all times are sessions. */
  state?: Column | undefined
}

/** The rows of a trace below its headings, and what their cells mean. */
export interface ReadColumns {
  columns: Columns
  rows: readonly Row[]
  /** How many columns there are. */
  width: number
}

/** Names of each column in the order in which they count, without the words in `NOISE`. */
const NAMES = {
  node: ['node', 'machine', 'host', 'hostname', 'server', 'instance', 'peer', 'worker', 'vm', 'node name', 'name'],
  start: ['start', 'started', 'begin', 'began', 'from', 'since', 'joined', 'first seen'],
  end: ['end', 'ended', 'stop', 'stopped', 'to', 'until', 'finish', 'finished', 'left', 'last seen'],
  duration: ['duration', 'length', 'lasted', 'uptime'],
  state: ['state', 'status', 'type of event', 'online', 'available', 'availability']
} as const
/** Words that say nothing about which column it is. */
const NOISE = new Set(['id', 'time', 'at', 'date', 'timestamp', 'event', 'session', 'unix', 'epoch', 'utc'])
/** Columns of `event_trace` of the Failure Trace Archive, which often has no headings. */
const ARCHIVE = [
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
/** How many rows a title above the headings may have. */
const MAX_TITLE_ROWS = 10
const ACCEPTED = 'a line is node,start,end with times in seconds'

/** Finds the columns by the headings, which may be a comment; without headings by their number. @throws TraceError */
export function readColumns(file: string, { rows: all, comments }: TraceTable): ReadColumns {
  // Spreadsheets end with rows that have separators alone.
  const rows = all.filter(({ cells }) => !cells.every(isUnknown))
  const [first] = rows
  if (first === undefined) throw new TraceError(file, 1, 'the file is empty; a line is node,start,end')
  const heading = [...rows.slice(0, MAX_TITLE_ROWS), ...comments].find(({ cells }) => isHeading(cells))
  if (heading !== undefined) {
    const below = rows.filter(({ line }) => line > heading.line)
    if (below.length === 0) throw new TraceError(file, heading.line, 'there is nothing below the headings')
    const isComment = comments.includes(heading)
    const width = Math.max(heading.cells.length, below[0]?.cells.length ?? 0)
    return { columns: columnsOf(file, heading, isComment ? undefined : below[0]), rows: below, width }
  }
  const words = first.cells.filter((cell) => cell !== '')
  if (words.length > 1 && words.every((cell) => /^[\p{L}_]/u.test(cell) && !isUnknown(cell)))
    throw unknownColumns(file, first)
  // A separator at the end of each line makes no column.
  const filled = first.cells.findLastIndex((cell) => cell !== '') + 1
  const width = first.cells.length > 3 ? Math.max(3, filled) : first.cells.length
  if (width >= ARCHIVE.length - 1) return { columns: columnsOf(file, { line: 1, cells: ARCHIVE }), rows, width }
  if (width !== 3)
    throw new TraceError(
      file,
      first.line,
      `it has ${width} columns; ${ACCEPTED}${width > 3 ? ', or the first line names the columns' : ''}`
    )
  return { columns: columnsOf(file, { line: 1, cells: ['node', 'start', 'end'] }), rows, width }
}

function nameOf(heading: string): string {
  const words = wordsOf(heading)
  if (words.join(' ') === 'event type') return 'type of event'
  const bare = unitOf(words) === undefined ? words : words.slice(0, -1)
  return bare.filter((word) => !NOISE.has(word)).join(' ')
}

function isHeading(cells: readonly string[]): boolean {
  const names = new Set<string>(cells.map(nameOf))
  const has = (column: keyof typeof NAMES): boolean => NAMES[column].some((name) => names.has(name))
  return has('node') && has('start') && !cells.some(isTime)
}

/** @param below the first row with data. R writes names of rows without a heading, so that it has a cell more */
function columnsOf(file: string, heading: Row, below?: Row): Columns {
  const { cells } = heading
  const shift = below?.cells.length === cells.length + 1 && below.cells.at(-1) !== '' ? 1 : 0
  const names = cells.map(nameOf)
  const find = (column: keyof typeof NAMES): Column | undefined => {
    const name = NAMES[column].find((each) => names.includes(each))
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
  const names = cells.map(nameOf)
  const isMissing = (column: keyof typeof NAMES): boolean => !NAMES[column].some((name) => names.includes(name))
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
