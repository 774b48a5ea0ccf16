/**
 * Decompresses all frames of a zstd stream (RFC 8878). `zstd:chunked` layers and pzstd output have many frames. Node's
 * decoder silently drops any bytes that follow a frame in the same write, so the input is split at frame boundaries.
 */
import { pipeline, Readable } from 'node:stream'
import { createZstdDecompress, type ZstdOptions } from 'node:zlib'

/** Matches the magic number of a zstd frame or skippable frame, in hex. */
export const ZSTD_START = /^(28b52ffd|5.2a4d18)/

const RLE_BLOCK = 1
const NO_BYTES = Buffer.alloc(0)

/** A transform for `stream.pipeline`. It fails if the stream ends inside a frame. */
export function decompressZstd(options: ZstdOptions = {}): (source: AsyncIterable<Buffer>) => AsyncGenerator<Buffer> {
  return async function* (source) {
    // An error destroys the decoder, and so reaches its reader.
    yield* pipeline(Readable.from(splitAtFrames(source), { highWaterMark: 1 }), createZstdDecompress(options), () => {})
  }
}

/** Splits the input so that no chunk crosses a frame boundary. */
async function* splitAtFrames(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let frame: ReturnType<typeof frameFields> | undefined
  let field: Field = { bytes: 0 }
  let fieldChunks: Buffer[] = []
  for await (const chunk of source) {
    let from = 0
    for (let at = 0; at < chunk.length; ) {
      if (frame === undefined) {
        frame = frameFields()
        field = frame.next().value as Field
      }
      const end = Math.min(chunk.length, at + field.bytes)
      if (field.isRead === true) fieldChunks.push(chunk.subarray(at, end))
      field.bytes -= end - at
      at = end
      while (frame !== undefined && field.bytes === 0) {
        const next = frame.next(fieldChunks.length > 1 ? Buffer.concat(fieldChunks) : (fieldChunks[0] ?? NO_BYTES))
        fieldChunks = []
        if (next.done === true) frame = undefined
        else field = next.value
      }
      if (frame !== undefined && at < chunk.length) continue
      yield chunk.subarray(from, at)
      from = at
    }
  }
  if (frame !== undefined) throw new Error('it ends in the middle of a zstd frame')
}

/**
 * The next field of a frame. If `isRead` is set (headers only), its content is passed to the parser. Otherwise it is
 * skipped.
 */
interface Field {
  bytes: number
  isRead?: true
}

/** Parses one frame. Yields each field, and receives its content if `isRead` is set. */
function* frameFields(): Generator<Field, void, Buffer> {
  const magic = (yield { bytes: 4, isRead: true }).toString('hex')
  if (!ZSTD_START.test(magic)) throw new Error('it has bytes that are not a zstd frame')
  if (magic.startsWith('5')) {
    yield { bytes: (yield { bytes: 4, isRead: true }).readUInt32LE() }
    return
  }
  const flags = (yield { bytes: 1, isRead: true }).readUInt8()
  const isSingleSegment = (flags & 0x20) !== 0
  const dictionaryBytes = [0, 1, 2, 4][flags & 3] ?? 0
  const sizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][flags >> 6] ?? 0
  yield { bytes: (isSingleSegment ? 0 : 1) + dictionaryBytes + sizeBytes }
  for (let isLast = false; !isLast; ) {
    const header = (yield { bytes: 3, isRead: true }).readUIntLE(0, 3)
    isLast = (header & 1) === 1
    yield { bytes: ((header >> 1) & 3) === RLE_BLOCK ? 1 : header >> 3 }
  }
  const hasChecksum = (flags & 4) !== 0
  if (hasChecksum) yield { bytes: 4 }
}
