/** Reads CSV and TSV as spreadsheets save them. Rows are numbered as a spreadsheet shows them. */
import { pipeline } from 'node:stream'
import { CsvError, parse } from 'csv-parse'
import { ExamplesError } from './errors.ts'
import { MAX_ROW_CHARS, type Row } from './row.ts'

const DELIMITERS = ['\t', ';', ',', '|']
/** The delimiter for a single-column file. Text never contains NUL, so its commas and semicolons are preserved. */
const NO_DELIMITER = '\0'
const SEP_LINE = /^"?sep=(.)"?.*[\r\n]/i
const QUOTING_HINT =
  'start with the header row; put a cell in quotes if it has a delimiter, a quote or a line break, and double the quotes inside it'

interface RawRecord {
  record: string[]
  raw: string
}

/** @param start the beginning of the text @throws ExamplesError */
export async function* csvRows(chunks: AsyncIterable<string>, start: string): AsyncGenerator<Row> {
  const declaredDelimiter = SEP_LINE.exec(start)?.[1]
  const firstRow = (/^.*\S.*$/m.exec(start)?.[0] ?? '').replaceAll(/"[^"]*"/g, '')
  const delimiter = declaredDelimiter ?? delimiterOf(firstRow)
  const parser = parse({
    delimiter,
    // Leading spaces are kept, unless the header has a space after a delimiter.
    ltrim: delimiter !== '\t' && firstRow.includes(`${delimiter} `),
    record_delimiter: ['\r\n', '\n', '\r'],
    from_line: declaredDelimiter === undefined ? 1 : 2,
    relax_column_count: true,
    // TSV and single-column files are typically written by scripts, without quoting.
    relax_quotes: delimiter === '\t' || delimiter === NO_DELIMITER,
    raw: true,
    max_record_size: MAX_ROW_CHARS
  })
  let header: string[] | undefined
  let rowNumber = 0
  try {
    for await (const { record: cells, raw } of pipeline(chunks, parser, () => {}) as AsyncIterable<RawRecord>) {
      const place = `row ${++rowNumber}`
      // With relaxed quotes, a stray quote at the start of a cell would swallow all rows up to the next quote.
      if (cells.some((cell) => /[\r\n]/.test(cell) && !raw.includes(cell.replaceAll('"', '""'))))
        throw new ExamplesError(`${place} has a quote that is not closed`, QUOTING_HINT)
      if (cells.every(isBlank)) continue
      if (header === undefined) header = columnNames(cells)
      else yield { place, fields: fieldsOf(header, cells, place), hasCells: true }
    }
  } catch (error) {
    if (!(error instanceof CsvError)) throw error
    throw new ExamplesError(`row ${Number(error['records']) + 1} is not valid CSV: ${error.message}`, QUOTING_HINT)
  }
}

/** The most frequent delimiter in the header. */
function delimiterOf(header: string): string {
  const countOf = (delimiter: string): number => header.split(delimiter).length - 1
  return DELIMITERS.filter((each) => countOf(each) > 0).sort((a, b) => countOf(b) - countOf(a))[0] ?? NO_DELIMITER
}

function columnNames(cells: readonly string[]): string[] {
  const names = cells.map((cell, at) => cell.trim() || `column ${at + 1}`)
  const duplicate = names.find(
    (name, at) => names.findIndex((other) => other.toLowerCase() === name.toLowerCase()) !== at
  )
  if (duplicate !== undefined)
    throw new ExamplesError(`two columns are named "${duplicate}"`, 'rename or remove one of them')
  return names
}

function fieldsOf(header: readonly string[], cells: readonly string[], place: string): Record<string, string> {
  if (cells.length < header.length || !cells.slice(header.length).every(isBlank))
    throw new ExamplesError(`${place} has ${cells.length} cells, but the header has ${header.length}`, QUOTING_HINT)
  return Object.fromEntries(header.map((name, at) => [name, (cells[at] ?? '').replaceAll(/\r\n?/g, '\n')]))
}

function isBlank(cell: string): boolean {
  return cell.trim() === ''
}
