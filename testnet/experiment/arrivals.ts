/** Reads when jobs arrive, from a file with one time in each line or from a table with a column of them. */
import { readTable } from '../sim/churn/trace-table.ts'
import { isTime, mayHaveThousands, momentMs, THOUSANDS, unitOf, wordsOf } from '../sim/churn/trace-time.ts'
import { UsageError } from '../../node/app/command/errors.ts'

/** Headings that name the column. */
const NAMES = /^(arrivals?|arrived|submit|submitted|submission|time|timestamp|start|started)\b/
/** Later times than this are moments since 1970, and the first of them is the beginning. */
const LATEST_MS = 30 * 365 * 86_400_000

/**
 * The times in ms. Plain numbers are seconds from the beginning.
 * @param file how messages call the file
 * @throws UsageError
 */
export function readArrivals(file: string, text: string): number[] {
  const { rows, separator } = readTable(text.replaceAll(/#.*/g, ''))
  const [first] = rows
  if (first === undefined) throw new UsageError(`${file}: the file is empty`, 'write one time in seconds on each line')
  const hasHeading = !first.cells.some(isTime)
  const names = first.cells.map((cell) => wordsOf(cell))
  const at = first.cells.length === 1 ? 0 : hasHeading ? names.findIndex((words) => NAMES.test(words.join(' '))) : -1
  if (at === -1)
    throw new UsageError(
      `${file}, line ${first.line}: which of the ${first.cells.length} columns has the times?`,
      hasHeading ? `rename its heading: time` : 'leave only that column, or add a header row: time'
    )
  const unitMs = hasHeading ? unitOf(names[at] ?? []) : undefined
  const below = hasHeading ? rows.slice(1) : rows
  // R writes names of rows without a heading, so that each row has a cell more.
  const shift = separator === '' && below[0]?.cells.length === first.cells.length + 1 ? 1 : 0
  let before = -Infinity
  const moments = below.map(({ line, cells }) => {
    if (cells.slice(first.cells.length + shift).some((cell) => cell !== ''))
      throw new UsageError(
        `${file}, line ${line}: it has ${cells.length} columns, and line ${first.line} has ${first.cells.length}`,
        'write decimals with a point, like 1.5'
      )
    const cell = cells[at + shift] ?? ''
    if (mayHaveThousands(cell, separator)) throw new UsageError(`${file}, line ${line}: '${cell}' ${THOUSANDS}`)
    const moment = momentMs(cell, unitMs)
    if (moment === undefined || moment < 0)
      throw new UsageError(
        `${file}, line ${line}: '${cell}' is not a time of at least 0`,
        'write seconds, or dates like 2026-01-31T10:00:00Z'
      )
    if (moment < before)
      throw new UsageError(`${file}, line ${line}: this time is earlier than the previous one: sort the lines`)
    before = moment
    return moment
  })
  const begin = (moments[0] ?? 0) > LATEST_MS ? (moments[0] ?? 0) : 0
  return moments.map((moment) => Math.round(moment - begin))
}
