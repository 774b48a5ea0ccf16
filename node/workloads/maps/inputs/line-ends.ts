/** Finds where the lines of a file end: at a line feed, but in a table not within a quoted field. */

const LINE_FEED = 0x0a
const QUOTE = 0x22
const BYTE_ORDER_MARK = 0xfeff
/** After these, a field begins: comma, semicolon, tab. */
const SEPARATORS = [0x2c, 0x3b, 0x09]

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be'

/** Files without the mark of UTF-16 are passed on byte for byte, whatever their encoding is. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return 'utf-16le'
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8'
}

/** Takes the parts of a file in order, each of an even length but the last, and returns the offset after each line in it. */
export type LineFinder = (part: Buffer) => number[]

export function lineFinder(encoding: Encoding, isTable: boolean): LineFinder {
  if (encoding === 'utf-8' && !isTable) return afterLineFeeds
  const width = encoding === 'utf-8' ? 1 : 2
  let state: 'fieldStart' | 'field' | 'quoted' = 'fieldStart'
  let isFirst = true
  return (part) => {
    const ends: number[] = []
    const start = isFirst && part.toString('hex', 0, 3) === 'efbbbf' ? 3 : 0
    isFirst = false
    for (let at = start; at + width <= part.length; at += width) {
      const unit =
        width === 1 ? (part[at] ?? 0) : encoding === 'utf-16le' ? part.readUInt16LE(at) : part.readUInt16BE(at)
      // A doubled quote closes the field and opens it again.
      if (state === 'quoted') state = unit === QUOTE ? 'fieldStart' : state
      else if (unit === QUOTE && isTable && state === 'fieldStart') state = 'quoted'
      else if (unit === LINE_FEED) {
        ends.push(at + width)
        state = 'fieldStart'
      } else state = unit === BYTE_ORDER_MARK || SEPARATORS.includes(unit) ? 'fieldStart' : 'field'
    }
    return ends
  }
}

function afterLineFeeds(part: Buffer): number[] {
  const ends: number[] = []
  for (let end = part.indexOf(LINE_FEED); end >= 0; end = part.indexOf(LINE_FEED, end + 1)) ends.push(end + 1)
  return ends
}
