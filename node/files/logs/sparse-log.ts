/**
 * How a provider stores a log. Several processes append to the file, so it cannot be rotated. Its middle becomes a
 * hole instead, whose extent follows from the file's size alone.
 */
import { createReadStream, createWriteStream, fstatSync } from 'node:fs'
import { type FileHandle, open, stat } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import {
  gapBytes,
  gapLine,
  LOG_HEAD_BYTES,
  LOG_STEP_BYTES,
  LOG_TAIL_BYTES,
  MAX_GAP_LINE_BYTES,
  WHOLE_LOG_BYTES
} from '../../core/text/log-gap.ts'

export const CHUNK_BYTES = 64 * 1024
/** The chunk size for a reader that is behind, since each chunk costs several system calls on each node. */
export const BACKLOG_CHUNK_BYTES = 512 * 1024

export interface LogPiece {
  /** Greater than the requested offset if the bytes in between are gone. */
  offset: number
  /** After a gap in a requester's log, the same offset without stream markers. */
  unmarkedOffset?: number
  bytes: Buffer
  hasMore: boolean
}

export interface LogReader extends AsyncDisposable {
  readAt: (offset: number, maxBytes: number) => Promise<LogPiece>
}

export async function readChunk(handle: FileHandle, position: number, length: number): Promise<Buffer> {
  const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, position)
  return buffer.subarray(0, bytesRead)
}

/** A read ends with the log's head, because a hole or a gap line may follow. */
function lengthAt(offset: number, maxBytes: number): number {
  return offset < LOG_HEAD_BYTES ? Math.min(maxBytes, LOG_HEAD_BYTES - offset) : maxBytes
}

export function holeEnd(size: number): number {
  return Math.max(LOG_HEAD_BYTES, size - LOG_TAIL_BYTES - (size % LOG_STEP_BYTES))
}

export async function openSparseLog(file: string): Promise<LogReader> {
  const handle = await open(file, 'r')
  const readAt = async (offset: number, maxBytes: number): Promise<LogPiece> => {
    const bytes = await readChunk(handle, offset, lengthAt(offset, maxBytes))
    // Checked after the read, since the hole may have grown during it.
    const end = offset < LOG_HEAD_BYTES ? 0 : holeEnd(fstatSync(handle.fd).size)
    if (offset < end) return { offset: end, bytes: Buffer.alloc(0), hasMore: true }
    const endsHead = bytes.length > 0 && offset + bytes.length === LOG_HEAD_BYTES
    return { offset, bytes, hasMore: bytes.length === maxBytes || endsHead }
  }
  return { readAt, [Symbol.asyncDispose]: async () => await handle.close() }
}

/** Returns a file without a hole for a complete log: the log itself, or its head, a gap line and its tail. */
export async function finalLog(file: string): Promise<string> {
  const { size } = await stat(file)
  if (size <= WHOLE_LOG_BYTES) return file
  const parts = async function* (): AsyncGenerator<Buffer> {
    yield* createReadStream(file, { end: LOG_HEAD_BYTES - 1 })
    yield Buffer.from(gapLine(LOG_HEAD_BYTES, size - LOG_TAIL_BYTES))
    yield* createReadStream(file, { start: size - LOG_TAIL_BYTES, end: size - 1 })
  }
  await pipeline(parts, createWriteStream(`${file}.final`, { mode: 0o600 }))
  return `${file}.final`
}

/** Reads the result of `finalLog` by the offsets of the original. Only a file with a gap exceeds `WHOLE_LOG_BYTES`. */
export async function openFinalLog(file: string): Promise<LogReader> {
  const lineBytes = (await stat(file)).size - WHOLE_LOG_BYTES
  const handle = await open(file, 'r')
  const readAt = async (from: number, maxBytes: number): Promise<LogPiece> => {
    const isHead = from < LOG_HEAD_BYTES
    const hasGap = !isHead && lineBytes > 0 && lineBytes <= MAX_GAP_LINE_BYTES
    const gap = hasGap ? gapBytes(await readChunk(handle, LOG_HEAD_BYTES, lineBytes), LOG_HEAD_BYTES) : undefined
    const offset = gap === undefined ? from : Math.max(from, LOG_HEAD_BYTES + gap)
    const position = gap === undefined ? from : offset - gap + lineBytes
    const bytes = await readChunk(handle, position, lengthAt(from, maxBytes))
    return { offset, bytes, hasMore: bytes.length > 0 }
  }
  return { readAt, [Symbol.asyncDispose]: async () => await handle.close() }
}
