import type { Fields } from './exact-json.ts'

/** The maximum length of one example. It bounds memory use if a quote or brace is never closed. */
export const MAX_ROW_CHARS = 64 * 1024 * 1024

/** One record of a file, in any layout. */
export interface Row {
  /** The row's location for error messages, such as `line 3` or `row 3`. */
  place: string
  fields: Fields
  /** Whether it is a line of plain JSONL, which the training program reads itself. */
  isJsonLine?: boolean
  /** Whether its fields are cells of a CSV file, and so are all strings. */
  hasCells?: boolean
}
