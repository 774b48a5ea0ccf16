/** Finds the line ends in a file. In CSV and TSV files, a line feed inside a quoted field does not end a line. */
import type { Encoding } from '../../../core/disk/text-file.ts'

const LINE_FEED = 0x0a
const QUOTE = 0x22
const BYTE_ORDER_MARK = 0xfeff
/** The field separators: comma, semicolon and tab. */
const SEPARATORS = [0x2c, 0x3b, 0x09]

/**
 * Takes a file's chunks in order, and returns the offset after each line end in the chunk. All chunks but the last must
 * have an even length.
 */
export type LineFinder = (chunk: Buffer) => number[]

/** Works on the file's own bytes, because a piece is identified by them, and read again by its offset. */
export function lineFinder(encoding: Encoding, isTable: boolean): LineFinder {
  if (encoding === 'utf-8' && !isTable) return afterLineFeeds
  const width = encoding === 'utf-8' ? 1 : 2
  let state: 'fieldStart' | 'field' | 'quoted' = 'fieldStart'
  let isFirst = true
  return (chunk) => {
    const ends: number[] = []
    const start = isFirst && chunk.toString('hex', 0, 3) === 'efbbbf' ? 3 : 0
    isFirst = false
    for (let offset = start; offset + width <= chunk.length; offset += width) {
      const codeUnit =
        width === 1
          ? (chunk[offset] ?? 0)
          : encoding === 'utf-16le'
            ? chunk.readUInt16LE(offset)
            : chunk.readUInt16BE(offset)
      // A doubled quote closes the field and opens it again.
      if (state === 'quoted') state = codeUnit === QUOTE ? 'fieldStart' : state
      else if (codeUnit === QUOTE && isTable && state === 'fieldStart') state = 'quoted'
      else if (codeUnit === LINE_FEED) {
        ends.push(offset + width)
        state = 'fieldStart'
      } else state = codeUnit === BYTE_ORDER_MARK || SEPARATORS.includes(codeUnit) ? 'fieldStart' : 'field'
    }
    return ends
  }
}

function afterLineFeeds(chunk: Buffer): number[] {
  const ends: number[] = []
  for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, end + 1)) ends.push(end + 1)
  return ends
}
