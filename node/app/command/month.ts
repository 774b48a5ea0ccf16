/** The `--month` flag of reports. */
import { UsageError } from './errors.ts'

/**
 * Parses `--month` into a time range, from the start of the month to the start of the next, in local time.
 * @throws UsageError
 */
export function monthOf(monthFlag: string | undefined, now: Date): { name: string; fromAt: number; toAt: number } {
  const [, year = '', monthNumber = ''] = /^(\d{4})-(\d{1,2})$/.exec(monthFlag ?? '') ?? []
  if (monthFlag !== undefined && (year === '' || Number(monthNumber) < 1 || Number(monthNumber) > 12))
    throw new UsageError(`--month: '${monthFlag}' is not a month; use a format like 2026-12`)
  const [fullYear, monthIndex] =
    monthFlag === undefined ? [now.getFullYear(), now.getMonth()] : [Number(year), Number(monthNumber) - 1]
  const name = `${fullYear}-${String(monthIndex + 1).padStart(2, '0')}`
  return { name, fromAt: new Date(fullYear, monthIndex).getTime(), toAt: new Date(fullYear, monthIndex + 1).getTime() }
}
