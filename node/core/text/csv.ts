/** Writes RFC 4180 CSV that is safe to open in spreadsheets. */

type Cell = string | number | undefined

const NUMBER = /^[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?$/i
/**
 * Control characters are stripped, because CSV is also printed to terminals, where they could move the cursor or set
 * the title.
 */
const CONTROL = /[^\P{Cc}\t\r\n]/gu
/** Spreadsheets treat a cell that starts with one of these as a formula, and formulas can run programs. */
const FORMULA = /^[=+\-@\t\r]/

/**
 * Formats a row, without a line terminator. Formula-like text is prefixed with an apostrophe, to prevent CSV injection.
 */
export function csvLine(cells: readonly Cell[]): string {
  return cells.map(csvCell).join(',')
}

function csvCell(value: Cell): string {
  const text = String(value ?? '').replace(CONTROL, '')
  const safe = FORMULA.test(text) && !NUMBER.test(text) ? `'${text}` : text
  return /[",\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}
