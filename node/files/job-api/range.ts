/** The `Range` header of HTTP for one file (RFC 9110, section 14), as far as fsspec and pyarrow use it. */

/** Bytes from `start` up to, but not including, `end`. */
export interface ByteRange {
  start: number
  end: number
}

/**
 * The range that a request asks for. Undefined stands for the whole file: there is no header, or one with another unit
 * or several ranges, which a server may answer with everything. 'beyond' means that the file has no byte in the range,
 * 'reversed' that the range ends before it begins. Some clients ask for everything up to byte 2^63 - 1.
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
