/** Reads the job trace of a scenario without a revision, which uses only the arrival times. */
import { readTable } from '../sim/churn/trace-table.ts'
import {
  isTime,
  mayHaveThousands,
  parseTimestampMs,
  THOUSANDS_SEPARATOR_ERROR,
  unitOf,
  wordsOf
} from '../sim/churn/trace-time.ts'
import { UsageError } from '../../node/app/command/errors.ts'

/** Matches the header of the time column. */
const TIME_HEADER = /^(arrivals?|arrived|submit|submitted|submission|time|timestamp|start|started)\b/
/** Larger values are Unix timestamps, which are converted to offsets from the first one. */
const MAX_RELATIVE_TIME_MS = 30 * 365 * 86_400_000

/**
 * Returns the arrival times in ms. Plain numbers in the file are seconds since the start.
 * @param file the file name, for error messages
 * @throws UsageError
 */
export function readArrivals(file: string, text: string): number[] {
  const { rows, separator } = readTable(text.replaceAll(/#.*/g, ''))
  const [firstRow] = rows
  if (firstRow === undefined)
    throw new UsageError(`${file}: the file is empty`, 'write one time in seconds on each line')
  const hasHeading = !firstRow.cells.some(isTime)
  const headerWords = firstRow.cells.map((cell) => wordsOf(cell))
  const timeColumn =
    firstRow.cells.length === 1
      ? 0
      : hasHeading
        ? headerWords.findIndex((words) => TIME_HEADER.test(words.join(' ')))
        : -1
  if (timeColumn === -1)
    throw new UsageError(
      `${file}, line ${firstRow.line}: which of the ${firstRow.cells.length} columns has the times?`,
      hasHeading ? `rename its heading: time` : 'leave only that column, or add a header row: time'
    )
  const unitMs = hasHeading ? unitOf(headerWords[timeColumn] ?? []) : undefined
  const dataRows = hasHeading ? rows.slice(1) : rows
  // R writes row names without a header, so each data row has one extra cell.
  const shift = separator === '' && dataRows[0]?.cells.length === firstRow.cells.length + 1 ? 1 : 0
  let previousMs = -Infinity
  const timesMs = dataRows.map(({ line, cells }) => {
    if (cells.slice(firstRow.cells.length + shift).some((cell) => cell !== ''))
      throw new UsageError(
        `${file}, line ${line}: it has ${cells.length} columns, and line ${firstRow.line} has ${firstRow.cells.length}`,
        'write decimals with a point, like 1.5'
      )
    const cell = cells[timeColumn + shift] ?? ''
    if (mayHaveThousands(cell, separator))
      throw new UsageError(`${file}, line ${line}: '${cell}' ${THOUSANDS_SEPARATOR_ERROR}`)
    const timeMs = parseTimestampMs(cell, unitMs)
    if (timeMs === undefined || timeMs < 0)
      throw new UsageError(
        `${file}, line ${line}: '${cell}' is not a time of at least 0`,
        'write seconds, or dates like 2026-01-31T10:00:00Z'
      )
    if (timeMs < previousMs)
      throw new UsageError(`${file}, line ${line}: this time is earlier than the previous one: sort the lines`)
    previousMs = timeMs
    return timeMs
  })
  const originMs = (timesMs[0] ?? 0) > MAX_RELATIVE_TIME_MS ? (timesMs[0] ?? 0) : 0
  return timesMs.map((timeMs) => Math.round(timeMs - originMs))
}
