/** Rewrites dates as people and spreadsheets write them into ISO 8601. */
import { isTime } from '../../sim/churn/trace-time.ts'

export const DATE_ORDERS = ['day-first', 'month-first'] as const
export type DateOrder = (typeof DATE_ORDERS)[number]

const MONTHS = 'january february march april may june july august september october november december'.split(' ')
/** Three numbers or words, and the rest of the cell. */
const DATE = /^(\d{1,4}|[a-z]{3,9})([-/. ])\s*(\d{1,2}|[a-z]{3,9})[-/., ]+(\d{1,4})(?:(?:T|,?\s+)(.+))?$/i
const TIME = /^(\d{1,2})(:\d\d(?::\d\d(?:[.,]\d+)?)?)\s*(?:([ap])m)?(.*)$/i

/** The order that the dates of a file show, as `15/03/2026` does. Undefined if they show none, or both. */
export function dateOrderOf(cells: readonly string[]): DateOrder | undefined {
  const orders = new Set<DateOrder>()
  for (const cell of cells) {
    const [, first, second] = /^(\d\d?)[-/.] ?(\d\d?)[-/.] ?\d{4}(?!\d)/.exec(cell) ?? []
    if (Number(first) > 12) orders.add('day-first')
    if (Number(second) > 12) orders.add('month-first')
  }
  return orders.size === 1 ? [...orders][0] : undefined
}

/**
 * A date in ISO 8601. Other text is returned as it is.
 * @param order the order that the scenario sets
 * @param shownOrder the order that the file's other dates show
 * @returns undefined if the date is ambiguous
 */
export function isoDate(cell: string, order?: DateOrder, shownOrder?: DateOrder): string | undefined {
  const [, first, separator, second = '', third = '', time] = DATE.exec(cell) ?? []
  if (first === undefined) return cell
  const iso = (year: string, month: string, day: string): string =>
    `${year}-${twoDigits(monthNumber(month) ?? month)}-${twoDigits(day)}${time === undefined ? '' : `T${isoTime(time)}`}`
  if (/^\d{4}$/.test(first)) return iso(first, second, third)
  if (third.length !== 2 && third.length !== 4) return cell
  // With two digits, the year could also be the first number.
  if (third.length === 2 && order === undefined) return undefined
  // As in POSIX, 69 is 1969 and 68 is 2068.
  const year = third.length === 4 ? third : `${Number(third) < 69 ? 20 : 19}${third}`
  if (monthNumber(first) !== undefined) return iso(year, first, second)
  if (monthNumber(second) !== undefined) return iso(year, second, first)
  // The countries that write dates with points begin with the day.
  const known = order ?? shownOrder ?? (separator === '.' ? 'day-first' : undefined)
  if (known === undefined) return undefined
  return known === 'day-first' ? iso(year, second, first) : iso(year, first, second)
}

/** Whether a cell is a number or a date in any notation, and so no heading. */
export function isTimeOrDate(cell: string): boolean {
  return isTime(cell) || DATE_ORDERS.some((order) => isTime(isoDate(cell, order) ?? cell))
}

function monthNumber(word: string): number | undefined {
  const index = MONTHS.findIndex((month) => month.startsWith(word.toLowerCase()))
  return index === -1 ? undefined : index + 1
}

function isoTime(time: string): string {
  const [, hour, minutes = '', half, zone = ''] = TIME.exec(time) ?? []
  if (hour === undefined || (half !== undefined && Number(hour) > 12)) return time
  const hourOfDay = half === undefined ? hour : (Number(hour) % 12) + (half.toLowerCase() === 'p' ? 12 : 0)
  return `${twoDigits(hourOfDay)}${minutes}${zone}`
}

function twoDigits(value: string | number): string {
  return String(value).padStart(2, '0')
}
