/**
 * Joins independently compressed segments into one zstd frame (RFC 8878), so that an edit changes only a few bytes of
 * an archive.
 *
 * The blocks of one frame can be appended to any other blocks, except that they expect the three "repeat offsets" to be
 * 1, 4 and 8 (section 3.1.1.5). `RESET` restores these offsets by copying zeros, so a segment can begin wherever a tar
 * header has enough zeros.
 */
import { pipeline, Readable } from 'node:stream'
import { constants, createZstdCompress, zstdCompressSync } from 'node:zlib'

const WINDOW_LOG = 21
/** How far back the compressor finds repetitions. */
export const WINDOW_BYTES: number = 2 ** WINDOW_LOG
/** Level 3 is zstd's default. Higher levels take more time than they save on most connections. */
const params = { [constants.ZSTD_c_compressionLevel]: 3, [constants.ZSTD_c_windowLog]: WINDOW_LOG }

/** The encoder goes on while the caller hashes and writes what it has produced. */
const STREAM_BUFFERS = { chunkSize: 1 << 20, highWaterMark: 3 << 20 }

/** The header of a frame with the 2 MiB window set in `params`, and without size and checksum. */
export const FRAME_START: Buffer = Buffer.from('28b52ffd0058', 'hex')
/** Two blocks that copy 3 bytes each from the offsets 8, 4 and 1. After 8 zeros, they add 9 more. */
export const RESET: Buffer = Buffer.from('3c00000001540003000b3c00000002540002001c', 'hex')
const RESET_ZEROS = 9
const SEGMENT_BOUNDARY_ZEROS = Buffer.alloc(8 + RESET_ZEROS)
/** The prefix of every entry that `write-tar.ts` writes, and its encoding as a raw block followed by `RESET`. */
const ENTRY_START = Buffer.concat([Buffer.from('PaxHeader'), SEGMENT_BOUNDARY_ZEROS])
const ENTRY_START_BLOCKS = Buffer.concat([Buffer.from('880000', 'hex'), ENTRY_START.subarray(0, -RESET_ZEROS), RESET])
/** The last block: the 1,024 zeros that end a tar archive. */
export const FRAME_END: Buffer = Buffer.from('03200000', 'hex')

const BLOCK_HEADER_BYTES = 3
const RLE_BLOCK = 1

/** The length of the block at an offset, with its header. Infinite if that header is incomplete. */
export function blockBytes(bytes: Buffer, at: number): number {
  if (at + BLOCK_HEADER_BYTES > bytes.length) return Infinity
  const header = bytes.readUIntLE(at, BLOCK_HEADER_BYTES)
  return BLOCK_HEADER_BYTES + (((header >> 1) & 3) === RLE_BLOCK ? 1 : header >> 3)
}

/**
 * Compresses complete tar entries into blocks that can be appended to any other blocks.
 * @param content the content of the last entry, if `head` ends with its header. It becomes a separate segment, so
 * renaming the file does not change its compressed bytes
 */
export function compressEntries(head: Buffer, content?: Buffer): Buffer {
  const { blocks, rest } = compressHead(head, content !== undefined)
  return Buffer.concat([...blocks, compress(content === undefined ? rest : Buffer.concat([rest, content]))])
}

/** Like `compressEntries`, for content that does not fit into memory. */
export async function* compressLongEntries(head: Buffer, content: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const { blocks, rest } = compressHead(head, true)
  yield Buffer.concat(blocks)
  async function* source(): AsyncGenerator<Buffer> {
    yield rest
    yield* content
  }
  yield* compressStream(source())
}

function compressHead(head: Buffer, shouldEndSegment: boolean): { blocks: Buffer[]; rest: Buffer } {
  if (!head.subarray(0, ENTRY_START.length).equals(ENTRY_START)) throw new TypeError('not the start of a tar entry')
  const rest = head.subarray(ENTRY_START.length)
  // A long path can fill the header, leaving too few zeros to start a new segment.
  if (!shouldEndSegment || !rest.subarray(-SEGMENT_BOUNDARY_ZEROS.length).equals(SEGMENT_BOUNDARY_ZEROS))
    return { blocks: [ENTRY_START_BLOCKS], rest }
  return { blocks: [ENTRY_START_BLOCKS, compress(rest.subarray(0, -RESET_ZEROS)), RESET], rest: Buffer.alloc(0) }
}

export function compress(bytes: Buffer): Buffer {
  const frame = zstdCompressSync(bytes, { params, chunkSize: bytes.length + 1024 })
  return appendableBlocks(frame.subarray(frameHeaderBytes(frame))).blocks
}

/** Blocks that can follow `FRAME_START` or `RESET`. */
async function* compressStream(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const zstd = createZstdCompress({ params, ...STREAM_BUFFERS })
  let rest: Buffer | undefined
  // An error destroys the encoder, and so reaches this loop.
  for await (const chunk of pipeline(Readable.from(source), zstd, () => {}) as AsyncIterable<Buffer>) {
    const bytes = rest === undefined ? chunk.subarray(frameHeaderBytes(chunk)) : Buffer.concat([rest, chunk])
    const { blocks, isEnd } = appendableBlocks(bytes)
    yield blocks
    if (isEnd) return
    rest = bytes.subarray(blocks.length)
  }
  throw new Error('the zstd encoder did not end its frame')
}

function frameHeaderBytes(frame: Buffer): number {
  const flags = frame.readUInt8(4)
  const isSingleSegment = (flags & 0x20) !== 0
  return (isSingleSegment ? 5 : 6) + ([isSingleSegment ? 1 : 0, 2, 4, 8][flags >> 6] ?? 0)
}

/** Returns the complete blocks at the start of `bytes`. Clears the last-block flag, so that more blocks can follow. */
function appendableBlocks(bytes: Buffer): { blocks: Buffer; isEnd: boolean } {
  let at = 0
  let isEnd = false
  while (!isEnd && at + blockBytes(bytes, at) <= bytes.length) {
    const length = blockBytes(bytes, at)
    isEnd = (bytes.readUInt8(at) & 1) === 1
    // Whether the encoder ends with an empty block depends on timing.
    if (isEnd && length === BLOCK_HEADER_BYTES) break
    bytes.writeUInt8(bytes.readUInt8(at) & ~1, at)
    at += length
  }
  return { blocks: bytes.subarray(0, at), isEnd }
}

/** Whether an archive that starts with these bytes was packed in segments. */
export function isSegmented(start: Buffer): boolean {
  return start.subarray(0, FRAME_START.length).equals(FRAME_START) && isGroupStart(start, FRAME_START.length)
}

/** Whether the block at this offset starts the output of a `compressEntries` or `compressLongEntries` call. */
export function isGroupStart(bytes: Buffer, at: number): boolean {
  const { 0: first, length } = ENTRY_START_BLOCKS
  return bytes[at] === first && bytes.subarray(at, at + length).equals(ENTRY_START_BLOCKS)
}
