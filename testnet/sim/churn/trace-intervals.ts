/** Reads when the nodes of a trace's table were online. */
import { type Columns, type ReadColumns, readColumns } from './trace-columns.ts'
import { TraceError } from './trace-error.ts'
import { readTable, type Row } from './trace-table.ts'
import { isSmallEpoch, isUnknown, mayHaveThousands, momentMs, numberOf, THOUSANDS } from './trace-time.ts'

/** A time in which a node was online or failed, in ms from the trace's first moment. */
export interface Interval {
  node: string
  from: number
  to: number
  line: number
}

/** All intervals of a table, and those in which a node was online. */
export interface Table {
  all: readonly Interval[]
  online: readonly Interval[]
}

/** One line of a table: a node was online or not. */
interface StateInterval extends Interval {
  isOnline: boolean
}

/** A line whose times may be unknown: the node was online before the trace begins, or after it ends. */
interface OpenInterval extends Omit<StateInterval, 'from' | 'to'> {
  from: number | undefined
  to: number | undefined
}

/** No trace is longer. If one seems to be, its times have different units. */
const MAX_TRACE_MS = 30 * 365 * 86_400_000

/**
 * Reads the intervals of a table. One with both states must have no gaps. In one with failures only, a node is online
 * between them.
 */
export function readIntervals(file: string, text: string): Table {
  const table = readTable(text)
  const read = readColumns(file, table)
  refuseThousands(file, table.separator, read)
  const { columns, rows, width } = read
  // The last column of an archive's table is free text, and no number has a tab in it.
  if (table.separator !== '\t') refuseWider(file, rows, width)
  const all = inOrder(
    withoutOpenEnds(
      file,
      rows.map((row) => readInterval(file, row, columns))
    )
  )
  const online = all.filter(({ isOnline }) => isOnline)
  if (columns.state === undefined) return { all, online }
  if (online.length === 0) return { all, online: betweenFailures(file, all) }
  if (online.length < all.length) refuseGaps(file, all)
  return { all, online }
}

function refuseThousands(file: string, separator: string, { columns, rows }: ReadColumns): void {
  const { start, end, duration } = columns
  for (const { line, cells } of rows)
    for (const column of [start, end, duration]) {
      const cell = column === undefined ? '' : (cells[column.at] ?? '')
      if (mayHaveThousands(cell, separator)) throw new TraceError(file, line, `'${cell}' ${THOUSANDS}`)
    }
}

/** A decimal comma or an unquoted name can split a cell in two, and the columns behind it would be taken for others. */
function refuseWider(file: string, rows: readonly Row[], width: number): void {
  const wider = rows.find(({ cells }) => cells.slice(width).some((cell) => cell !== ''))
  if (wider !== undefined)
    throw new TraceError(
      file,
      wider.line,
      `it has ${wider.cells.length} columns, and the table has ${width}: put cells that hold the separator in quotes`
    )
}

/** Words for the two states of a node. */
const STATES = {
  online: /^(1|up|online|on|available|true|yes)$/i,
  offline: /^(0|down|offline|off|unavailable|failed|false|no)$/i
}

function readInterval(file: string, { line, cells }: Row, columns: Columns): OpenInterval {
  const { node: nodeColumn, state } = columns
  const cellOf = (column: { at: number } | undefined): string => {
    const cell = column === undefined ? '' : cells[column.at]
    if (cell !== undefined) return cell
    throw new TraceError(file, line, `it has ${cells.length} columns; a line is node,start,end with times in seconds`)
  }
  const node = cellOf(nodeColumn)
  const typed = cellOf(state)
  const [from, to] = timesOf(file, line, columns, cellOf)
  if (node === '')
    throw new TraceError(file, line, 'the node has no name; a line is node,start,end with times in seconds')
  if (state !== undefined && !STATES.online.test(typed) && !STATES.offline.test(typed))
    throw new TraceError(file, line, `${state.heading} is '${typed}'; 0 and 1 are known, for offline and online`)
  return { node, from, to, line, isOnline: state === undefined || STATES.online.test(typed) }
}

function timesOf(
  file: string,
  line: number,
  { start, end, duration }: Columns,
  cellOf: (column: { at: number } | undefined) => string
): [from: number | undefined, to: number | undefined] {
  const first = cellOf(start)
  const second = cellOf(end ?? duration)
  const from = momentMs(first, start.unitMs)
  const isOpen = isUnknown(second)
  // It may be a sum, or a node that never came. Without this, it would be online all the time.
  if (isOpen && isUnknown(first)) throw new TraceError(file, line, 'it has neither a start nor an end: delete the line')
  const to = duration === undefined ? momentMs(second, end?.unitMs) : plus(from, second, duration.unitMs)
  if ((from === undefined && !isUnknown(first)) || (to === undefined && !isOpen))
    throw new TraceError(
      file,
      line,
      `'${first}' and '${second}' are not times in seconds, or dates like 2026-01-31T10:00:00Z`
    )
  if (
    duration !== undefined &&
    duration.unitMs === undefined &&
    !isOpen &&
    (start.unitMs !== undefined || isSmallEpoch(first))
  )
    throw new TraceError(
      file,
      line,
      `which unit has ${duration.heading}? Its heading has to name it, like duration_s or duration_ms`
    )
  if (from !== undefined && to !== undefined && to <= from)
    throw new TraceError(file, line, `it ends at ${second}, not after its start at ${first}`)
  return [from === undefined ? from : Math.round(from), to === undefined ? to : Math.round(to)]
}

function plus(from: number | undefined, duration: string, unitMs = 1_000): number | undefined {
  const value = numberOf(duration)
  return from === undefined || value === undefined ? undefined : from + value * unitMs
}

/** Lets nodes without a start or an end be there from the trace's first moment on, or until its last. */
function withoutOpenEnds(file: string, intervals: readonly OpenInterval[]): StateInterval[] {
  let first = Infinity
  let last = -Infinity
  for (const { from, to, line } of intervals)
    for (const moment of [from, to]) {
      if (moment === undefined) continue
      first = Math.min(first, moment)
      last = Math.max(last, moment)
      if (last - first > MAX_TRACE_MS)
        throw new TraceError(file, line, 'its times are decades away from those above: all need the same unit')
    }
  if (intervals.length > 0 && !(last > first))
    throw new TraceError(file, intervals[0]?.line ?? 1, 'no line has both a start and an end')
  return intervals.map(({ from = first, to = last, ...each }) => ({ ...each, from, to }))
}

/** Sorts the lines by time if those of a node are out of order. */
function inOrder(all: readonly StateInterval[]): readonly StateInterval[] {
  const last = new Map<string, number>()
  const isSorted = all.every(({ node, from }) => {
    const before = last.get(node) ?? -Infinity
    last.set(node, from)
    return from >= before
  })
  return isSorted ? all : all.toSorted((a, b) => a.from - b.from)
}

function refuseGaps(file: string, all: readonly StateInterval[]): void {
  const last = new Map<string, StateInterval>()
  for (const each of all) {
    const before = last.get(each.node)
    if (before !== undefined) refuseOverlap(file, before, each)
    if (before !== undefined && each.from > before.to)
      throw new TraceError(
        file,
        each.line,
        `a gap: the file says nothing about node ${each.node} for the ${(each.from - before.to) / 1000} s after line ${before.line}`
      )
    last.set(each.node, each)
  }
}

/** The times between failures. Every node's life begins and ends with the file's first and last moment. */
function betweenFailures(file: string, failures: readonly StateInterval[]): Interval[] {
  const first = firstOf(failures)
  const last = lastOf(failures)
  const before = new Map<string, StateInterval>()
  const online: Interval[] = []
  for (const failure of failures) {
    const known = before.get(failure.node)
    if (known !== undefined) refuseOverlap(file, known, failure)
    const from = known?.to ?? first
    if (failure.from > from) online.push({ node: failure.node, from, to: failure.from, line: failure.line })
    before.set(failure.node, failure)
  }
  for (const { node, to, line } of before.values()) if (to < last) online.push({ node, from: to, to: last, line })
  return online
}

/** Refuses lines of one node that overlap. */
export function refuseOverlap(file: string, before: Interval, { node, from, line }: Interval): void {
  if (from < before.to) throw new TraceError(file, line, `node ${node}: this time overlaps that of line ${before.line}`)
}

/** The first moment of all intervals. */
export function firstOf(all: readonly Interval[]): number {
  return all.reduce((least, { from }) => Math.min(least, from), Infinity)
}

/** The last moment of all intervals. */
export function lastOf(all: readonly Interval[]): number {
  return all.reduce((most, { to }) => Math.max(most, to), -Infinity)
}
