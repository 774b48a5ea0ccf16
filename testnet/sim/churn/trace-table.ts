/**
 * Splits a churn trace (a table of when nodes were online) into rows of cells, in the formats that spreadsheets, R and
 * pandas write.
 */
import { CsvError, parse } from 'csv-parse/sync'

/** A row with its 1-based line number. */
export interface Row {
  line: number
  cells: string[]
}

/** A file's data rows, and its comment lines, which may contain the header. */
export interface TraceTable {
  /** The column separator, or '' for whitespace. */
  separator: string
  rows: Row[]
  comments: Row[]
}

/** In order of preference if rows contain several: a file separated by semicolons can have decimal commas. */
const SEPARATORS = ['\t', ';', ',', '|'] as const
/** The number of rows used to detect the separator. */
const SAMPLE_ROWS = 20
/** Matches a whitespace separator, except between a date and its time, which form one cell. */
const WHITESPACE_SEPARATOR = / +(?!\d\d:\d\d)/
const COMMENT = /^\s*[#%]\s*/

/** Splits a text into rows. Columns are separated by tabs, semicolons, commas or pipes, or else by whitespace. */
export function readTable(text: string): TraceTable {
  const lines = text
    .split(/\r\n?|\n/)
    .map((content, index) => ({ content, line: index + 1 }))
    .filter(({ content }) => content.trim() !== '')
  // Excel can declare the separator in a first line such as `sep=;`.
  const declaredSeparator = /^"?sep=(.)"?\s*$/i.exec(lines[0]?.content ?? '')?.[1]
  if (declaredSeparator !== undefined) lines.shift()
  const isComment = ({ content }: { content: string }): boolean => COMMENT.test(content)
  const separator = declaredSeparator ?? separatorOf(lines.filter((each) => !isComment(each)).slice(0, SAMPLE_ROWS))
  const rowsOf = (subset: typeof lines): Row[] =>
    subset.map(({ content, line }) => ({ line, cells: cellsOf(content.replace(COMMENT, ''), separator) }))
  return {
    separator,
    rows: rowsOf(lines.filter((each) => !isComment(each))),
    comments: rowsOf(lines.filter(isComment))
  }
}

/** The separator that occurs in the most rows, or '' for whitespace. */
function separatorOf(sample: ReadonlyArray<{ content: string }>): string {
  const withoutQuoted = sample.map(({ content }) => content.replaceAll(/"[^"]*"/g, ''))
  const counted = SEPARATORS.map((separator) => ({
    separator,
    rows: withoutQuoted.filter((content) => content.includes(separator)).length
  }))
  const mostFrequent = counted.reduce((best, each) => (each.rows > best.rows ? each : best), { separator: '', rows: 0 })
  return mostFrequent.separator
}

/** Splits a line into cells, and removes their quotes and surrounding whitespace. */
function cellsOf(content: string, separator: string): string[] {
  const text = separator === '' ? content.trim().replaceAll('\t', ' ') : content
  const cells = (text.includes('"') && quotedCells(text, separator)) || text.split(separator || WHITESPACE_SEPARATOR)
  return cells.map((cell) => cell.trim())
}

/** Undefined if the quotes do not match, as may happen in a comment. They then count as text. */
function quotedCells(text: string, separator: string): string[] | undefined {
  try {
    const [cells] = parse(text, {
      delimiter: separator || ' ',
      relax_quotes: true,
      trim: separator !== '',
      // Several blanks are one separator, so only quotes can make a cell empty there.
      cast: (cell, { quoting }) => (separator === '' && cell === '' && !quoting ? undefined : cell)
    })
    return cells?.filter((cell) => cell !== undefined)
  } catch (error) {
    if (error instanceof CsvError) return undefined
    throw error
  }
}
