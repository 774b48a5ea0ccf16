/** Reads the nodes' online intervals from a tabular trace. */
import { type Columns, type IdentifiedColumns, readColumns } from './trace-columns.ts'
import { TraceError } from './trace-error.ts'
import { readTable, type Row } from './trace-table.ts'
import {
  isSubSecondEpoch,
  isUnknown,
  mayHaveThousands,
  parseTimestampMs,
  numberOf,
  THOUSANDS_SEPARATOR_ERROR
} from './trace-time.ts'

/** An interval in which a node was online or failed, in ms. `line` is its line in the file. */
export interface Interval {
  node: string
  from: number
  to: number
  line: number
}

/** All intervals of a table, and the subset in which a node was online. */
export interface Table {
  all: readonly Interval[]
  online: readonly Interval[]
}

/** One row of a table: an interval in which a node was online or offline. */
interface StateInterval extends Interval {
  isOnline: boolean
}

/** A row whose start or end may be unknown, because it lies before the trace begins or after it ends. */
interface OpenInterval extends Omit<StateInterval, 'from' | 'to'> {
  from: number | undefined
  to: number | undefined
}

/** The maximum plausible trace length. A longer one indicates mixed time units. */
const MAX_TRACE_MS = 30 * 365 * 86_400_000

/**
 * Reads the intervals of a table. A table that lists both states must have no gaps. In a table that lists only
 * failures, nodes are online between them.
 */
export function readIntervals(file: string, text: string): Table {
  const table = readTable(text)
  const identified = readColumns(file, table)
  refuseThousands(file, table.separator, identified)
  const { columns, rows, width } = identified
  // Skip this check for tab-separated files: the last column of a Failure Trace Archive table is free text, and a tab
  // cannot split a number.
  if (table.separator !== '\t') refuseExtraCells(file, rows, width)
  const all = sortIfNeeded(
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

function refuseThousands(file: string, separator: string, { columns, rows }: IdentifiedColumns): void {
  const { start, end, duration } = columns
  for (const { line, cells } of rows)
    for (const column of [start, end, duration]) {
      const cell = column === undefined ? '' : (cells[column.at] ?? '')
      if (mayHaveThousands(cell, separator)) throw new TraceError(file, line, `'${cell}' ${THOUSANDS_SEPARATOR_ERROR}`)
    }
}

/**
 * Rejects rows with extra cells. A decimal comma or an unquoted name can split a cell in two, which would shift the
 * following columns.
 */
function refuseExtraCells(file: string, rows: readonly Row[], width: number): void {
  const wider = rows.find(({ cells }) => cells.slice(width).some((cell) => cell !== ''))
  if (wider !== undefined)
    throw new TraceError(
      file,
      wider.line,
      `it has ${wider.cells.length} columns, and the table has ${width}: put cells that hold the separator in quotes`
    )
}

/** The accepted values of the state column. */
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
  const stateText = cellOf(state)
  const [from, to] = timesOf(file, line, columns, cellOf)
  if (node === '')
    throw new TraceError(file, line, 'the node has no name; a line is node,start,end with times in seconds')
  if (state !== undefined && !STATES.online.test(stateText) && !STATES.offline.test(stateText))
    throw new TraceError(file, line, `${state.heading} is '${stateText}'; 0 and 1 are known, for offline and online`)
  return { node, from, to, line, isOnline: state === undefined || STATES.online.test(stateText) }
}

function timesOf(
  file: string,
  line: number,
  { start, end, duration }: Columns,
  cellOf: (column: { at: number } | undefined) => string
): [from: number | undefined, to: number | undefined] {
  const startText = cellOf(start)
  const endText = cellOf(end ?? duration)
  const from = parseTimestampMs(startText, start.unitMs)
  const isEndUnknown = isUnknown(endText)
  // This may be a totals row, or a node that never joined. Accepting it would make the node online all the time.
  if (isEndUnknown && isUnknown(startText))
    throw new TraceError(file, line, 'it has neither a start nor an end: delete the line')
  const to =
    duration === undefined ? parseTimestampMs(endText, end?.unitMs) : addDuration(from, endText, duration.unitMs)
  if ((from === undefined && !isUnknown(startText)) || (to === undefined && !isEndUnknown))
    throw new TraceError(
      file,
      line,
      `'${startText}' and '${endText}' are not times in seconds, or dates like 2026-01-31T10:00:00Z`
    )
  if (
    duration !== undefined &&
    duration.unitMs === undefined &&
    !isEndUnknown &&
    (start.unitMs !== undefined || isSubSecondEpoch(startText))
  )
    throw new TraceError(
      file,
      line,
      `which unit has ${duration.heading}? Its heading has to name it, like duration_s or duration_ms`
    )
  if (from !== undefined && to !== undefined && to <= from)
    throw new TraceError(file, line, `it ends at ${endText}, not after its start at ${startText}`)
  return [from === undefined ? from : Math.round(from), to === undefined ? to : Math.round(to)]
}

function addDuration(from: number | undefined, duration: string, unitMs = 1_000): number | undefined {
  const value = numberOf(duration)
  return from === undefined || value === undefined ? undefined : from + value * unitMs
}

/** Replaces an unknown start with the trace's first timestamp, and an unknown end with its last. */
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

/** Sorts the intervals by time if any node's intervals are out of order. */
function sortIfNeeded(intervals: readonly StateInterval[]): readonly StateInterval[] {
  const lastStartByNode = new Map<string, number>()
  const isSorted = intervals.every(({ node, from }) => {
    const previousStart = lastStartByNode.get(node) ?? -Infinity
    lastStartByNode.set(node, from)
    return from >= previousStart
  })
  return isSorted ? intervals : intervals.toSorted((a, b) => a.from - b.from)
}

function refuseGaps(file: string, intervals: readonly StateInterval[]): void {
  const lastByNode = new Map<string, StateInterval>()
  for (const each of intervals) {
    const previous = lastByNode.get(each.node)
    if (previous !== undefined) refuseOverlap(file, previous, each)
    if (previous !== undefined && each.from > previous.to)
      throw new TraceError(
        file,
        each.line,
        `a gap: the file says nothing about node ${each.node} for the ${(each.from - previous.to) / 1000} s after line ${previous.line}`
      )
    lastByNode.set(each.node, each)
  }
}

/** Returns the online intervals between failures. Every node exists from the file's first timestamp to its last. */
function betweenFailures(file: string, failures: readonly StateInterval[]): Interval[] {
  const first = earliestStart(failures)
  const last = latestEnd(failures)
  const lastFailureByNode = new Map<string, StateInterval>()
  const online: Interval[] = []
  for (const failure of failures) {
    const previousFailure = lastFailureByNode.get(failure.node)
    if (previousFailure !== undefined) refuseOverlap(file, previousFailure, failure)
    const from = previousFailure?.to ?? first
    if (failure.from > from) online.push({ node: failure.node, from, to: failure.from, line: failure.line })
    lastFailureByNode.set(failure.node, failure)
  }
  for (const { node, to, line } of lastFailureByNode.values())
    if (to < last) online.push({ node, from: to, to: last, line })
  return online
}

/** Throws if two consecutive intervals of one node overlap. */
export function refuseOverlap(file: string, previous: Interval, { node, from, line }: Interval): void {
  if (from < previous.to)
    throw new TraceError(file, line, `node ${node}: this time overlaps that of line ${previous.line}`)
}

/** The earliest start of the intervals. */
export function earliestStart(intervals: readonly Interval[]): number {
  return intervals.reduce((least, { from }) => Math.min(least, from), Infinity)
}

/** The latest end of the intervals. */
export function latestEnd(intervals: readonly Interval[]): number {
  return intervals.reduce((most, { to }) => Math.max(most, to), -Infinity)
}
