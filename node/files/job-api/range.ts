/** Parses the HTTP `Range` header (RFC 9110, section 14), as far as fsspec and pyarrow use it. */

/** Bytes from `start` up to, but not including, `end`. */
export interface ByteRange {
  start: number
  end: number
}

/**
 * Returns the requested range, clamped to the file size, since some clients request up to byte 2^63 - 1. Undefined
 * means the whole file: the header is missing, or has another unit or several ranges, which a server may ignore.
 * 'beyond' means that the range is outside the file, and 'reversed' that it ends before it begins.
 */
export function parseRange(
  header: string | undefined,
  sizeBytes: number
): ByteRange | 'beyond' | 'reversed' | undefined {
  const [, first = '', last = ''] = /^bytes=(\d*)-(\d*)$/.exec(header?.trim() ?? '') ?? []
  if (first === '' && last === '') return undefined
  if (first === '')
    return Number(last) === 0 || sizeBytes === 0
      ? 'beyond'
      : { start: Math.max(0, sizeBytes - Number(last)), end: sizeBytes }
  const start = Number(first)
  const end = last === '' ? sizeBytes : Math.min(sizeBytes, Number(last) + 1)
  if (start >= sizeBytes) return 'beyond'
  return end <= start ? 'reversed' : { start, end }
}
