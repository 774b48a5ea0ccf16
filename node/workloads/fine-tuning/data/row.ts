import type { Fields } from './exact-json.ts'

/** The most characters of one example. It bounds the memory for a file whose quote or brace is never closed. */
export const MAX_ROW_CHARS = 64 * 1024 * 1024

/** One record of a file, in any layout. */
export interface Row {
  /** For messages: `line 3` or `row 3`. */
  place: string
  fields: Fields
  /** Whether it is a line of plain JSONL, which the training program reads itself. */
  isJsonLine?: boolean
  /** Whether its fields are cells of a CSV file, and so are all strings. */
  hasCells?: boolean
}
