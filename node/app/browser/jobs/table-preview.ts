/** Reads the start of a CSV or TSV file for display. */
import { parse } from 'csv-parse/browser/esm/sync'

const MAX_PREVIEW_ROWS = 500

export interface TablePreview {
  heads: string[]
  rows: string[][]
  /** Whether the file has more rows. */
  isCut: boolean
}

/**
 * Undefined if the text is no table, or has only a header.
 * @param isWhole false if the file goes on, so that the text may end within a row
 */
export function tablePreview(text: string, delimiter: string, isWhole: boolean): TablePreview | undefined {
  try {
    const [heads, ...rows] = parse(isWhole ? text : text.slice(0, text.lastIndexOf('\n') + 1), {
      delimiter,
      record_delimiter: ['\r\n', '\n', '\r'],
      relax_column_count: true,
      relax_quotes: true,
      skip_empty_lines: true,
      // The cut may lie within a quoted cell of several lines.
      skip_records_with_error: !isWhole,
      // The header, and one more row than is shown.
      to: MAX_PREVIEW_ROWS + 2
    })
    if (heads === undefined || rows.length === 0) return undefined
    return { heads, rows: rows.slice(0, MAX_PREVIEW_ROWS), isCut: !isWhole || rows.length > MAX_PREVIEW_ROWS }
  } catch {
    return undefined
  }
}
