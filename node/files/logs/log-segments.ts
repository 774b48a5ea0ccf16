/**
 * How a requester stores a log, on any file system. It is one file up to `WHOLE_LOG_BYTES`, and continues in segments
 * named `log.OFFSET.UNMARKED_OFFSET`, of which the oldest are deleted.
 */
import { constants, createWriteStream } from 'node:fs'
import { appendFile, copyFile, open, readdir, rm, stat, truncate } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { LOG_HEAD_BYTES, LOG_STEP_BYTES, LOG_TAIL_BYTES, WHOLE_LOG_BYTES } from '../../core/text/log-gap.ts'
import { LiveLog, withGapLines } from './live-log.ts'
import { STDOUT_MARK, unmarked, unmarkedSize } from './log-marks.ts'
import { type LogPiece, type LogReader, readChunk } from './sparse-log.ts'

/** Each gap starts a segment, and a provider can send any number of gaps. */
const MAX_SEGMENTS = 16
/** Fits a gap line. */
const MAX_OFFSET = 2 ** 49

interface Segment {
  path: string
  offset: number
  unmarkedOffset: number
}

/** In order, starting with the file itself. */
export async function segmentsOf(file: string): Promise<[Segment, ...Segment[]]> {
  const later = (await readdir(dirname(file))).flatMap((name) => {
    const [, base, offset, unmarkedOffset] = /^(.*)\.(\d+)\.(\d+)$/.exec(name) ?? []
    if (base !== basename(file)) return []
    return {
      path: `${file}.${offset}.${unmarkedOffset}`,
      offset: Number(offset),
      unmarkedOffset: Number(unmarkedOffset)
    }
  })
  return [{ path: file, offset: 0, unmarkedOffset: 0 }, ...later.sort((a, b) => a.offset - b.offset)]
}

export async function openSegments(file: string): Promise<LogReader> {
  await stat(file)
  const readAt = async (offset: number, maxBytes: number): Promise<LogPiece> => {
    const segments = await segmentsOf(file)
    const segment = segments.findLast((each) => each.offset <= offset) ?? segments[0]
    const next = segments.find((each) => each.offset > offset)
    await using handle = await open(segment.path, 'r').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT' || segment.path === file) throw error
      return undefined
    })
    // The segment was deleted just now.
    if (handle === undefined) return { offset, bytes: Buffer.alloc(0), hasMore: true }
    const bytes = await readChunk(handle, offset - segment.offset, maxBytes)
    if (bytes.length === 0 && next !== undefined) return { ...next, bytes, hasMore: true }
    return { offset, bytes, hasMore: bytes.length === maxBytes || next !== undefined }
  }
  return { readAt, [Symbol.asyncDispose]: async () => {} }
}

/** The log as it is now. */
export function storedLog(file: string): LiveLog {
  return new LiveLog(file, true, openSegments)
}

/** Copies a stored log for the user, without markers. With `isNew`, rejects with EEXIST if the target exists. */
export async function copyLogFile(file: string, target: string, hasMarks: boolean, isNew = false): Promise<void> {
  if (!hasMarks && (await segmentsOf(file)).length === 1)
    return await copyFile(file, target, isNew ? constants.COPYFILE_EXCL : 0)
  await stat(file)
  const pieces = storedLog(file).pieces(0)
  await pipeline(
    withGapLines(hasMarks ? unmarked(pieces) : pieces, 0),
    createWriteStream(target, { flags: isNew ? 'wx' : 'w', mode: 0o600 })
  )
}

/** Appends to a log, which must have no other writer. */
export class LogWriter {
  readonly #file: string
  #last: Segment
  /** The offset of the next byte. */
  end: number

  private constructor(file: string, last: Segment, end: number) {
    this.#file = file
    this.#last = last
    this.end = end
  }

  static async open(file: string): Promise<LogWriter> {
    const segments = await segmentsOf(file)
    const last = segments.at(-1) ?? segments[0]
    return new LogWriter(file, last, last.offset + (await stat(last.path)).size)
  }

  get isOneFile(): boolean {
    return this.#last.path === this.#file
  }

  async unmarkedEnd(): Promise<number> {
    return this.#last.unmarkedOffset + (await unmarkedSize(this.#last.path))
  }

  async append(bytes: Uint8Array): Promise<void> {
    if (this.end - this.#last.offset < (this.isOneFile ? WHOLE_LOG_BYTES : LOG_STEP_BYTES))
      return await this.#write(bytes)
    // Markers are counted per segment, so the end of one stays with its start.
    const markEnd = bytes.subarray(0, STDOUT_MARK.length).indexOf(STDOUT_MARK.at(-1) ?? 0) + 1
    await this.#write(bytes.subarray(0, markEnd))
    await this.skip(0)
    await this.#write(bytes.subarray(markEnd))
  }

  /** Starts a segment after a gap of this size, and drops what is too old. */
  async skip(bytes: number): Promise<void> {
    const offset = this.end + bytes
    if (offset > MAX_OFFSET) throw new RangeError(`a log cannot have ${offset} bytes`)
    const unmarkedOffset = (await this.unmarkedEnd()) + bytes
    this.#last = { path: `${this.#file}.${offset}.${unmarkedOffset}`, offset, unmarkedOffset }
    this.end = offset
    await this.#write(Buffer.alloc(0))
    const segments = await segmentsOf(this.#file)
    const tailIndex = segments.findLastIndex((each) => each.offset <= offset - LOG_TAIL_BYTES)
    for (const { path } of segments.slice(0, Math.max(0, tailIndex, segments.length - MAX_SEGMENTS))) {
      if (path !== this.#file) await rm(path)
      else if ((await stat(path)).size > LOG_HEAD_BYTES) await truncate(path, LOG_HEAD_BYTES)
    }
  }

  async #write(bytes: Uint8Array): Promise<void> {
    await appendFile(this.#last.path, bytes, { mode: 0o600 })
    this.end += bytes.length
  }
}
