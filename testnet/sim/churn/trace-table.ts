/**
 * Splits a churn trace (a table of when nodes were online) into rows of cells, in the formats that spreadsheets, R and
 * pandas write.
 */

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
  const delimiter = separator === '' ? ' ' : separator
  if (!text.includes('"'))
    return text.split(separator === '' ? WHITESPACE_SEPARATOR : delimiter).map((cell) => cell.trim())
  const cells: string[] = []
  let position = 0
  for (;;) {
    while (text[position] === ' ') position++
    const close = text[position] === '"' ? closingQuote(text, position) : -1
    const end = text.indexOf(delimiter, close === -1 ? position : close)
    const cell = close === -1 ? text.slice(position, end === -1 ? undefined : end) : text.slice(position + 1, close)
    cells.push((close === -1 ? cell : cell.replaceAll('""', '"')).trim())
    if (end === -1) return cells
    position = end + 1
  }
}

/** The index of the quote that closes the one at `start`, or -1. A doubled quote is an escaped quote. */
function closingQuote(text: string, start: number): number {
  let position = text.indexOf('"', start + 1)
  while (position !== -1 && text[position + 1] === '"') position = text.indexOf('"', position + 2)
  return position
}
