/**
 * If a job requests it, its providers put markers around the program's stderr output. The log is transferred and stored
 * with the markers, so they need no separate transfer. Readers get the log without them, and offsets exclude them.
 */
import { createReadStream } from 'node:fs'
import { GAP_PATTERN, gapBytes } from '../../core/text/log-gap.ts'
import { BACKLOG_CHUNK_BYTES, type LogPiece } from './sparse-log.ts'

/** Each marker names the stream of the bytes after it. Terminals show neither, and both have the same length. */
const STDERR_MARK = Buffer.from('\x1b_swarm:2\x1b\\')
export const STDOUT_MARK = Buffer.from('\x1b_swarm:1\x1b\\')

export function markAsStderr(bytes: Uint8Array): Buffer {
  return Buffer.concat([STDERR_MARK, bytes, STDOUT_MARK])
}

export function withoutMarks(line: string): string {
  return line.replaceAll(STDERR_MARK.toString(), '').replaceAll(STDOUT_MARK.toString(), '')
}

/** Like `Buffer.concat`, but without a copy if only one part has bytes, as with most chunks of a log. */
function joined(parts: readonly Uint8Array[]): Buffer {
  const [only, ...others] = parts.filter(({ length }) => length > 0)
  if (only === undefined || others.length > 0) return Buffer.concat(parts)
  return Buffer.from(only.buffer, only.byteOffset, only.length)
}

/**
 * Splits a log into stdout and stderr, regardless of chunk boundaries. A log without markers is all stdout. The parts
 * may share memory with the chunks.
 */
export class StreamSplitter {
  /** Trailing bytes that may be the start of a marker. */
  #partialMark: Buffer = Buffer.alloc(0)
  #isStderr = false
  #onBytes: (bytes: Buffer, isStderr: boolean) => void

  constructor(onBytes: (bytes: Buffer, isStderr: boolean) => void) {
    this.#onBytes = onBytes
  }

  write(bytes: Uint8Array): void {
    const all = joined([this.#partialMark, bytes])
    let from = 0
    let to = all.length
    for (let at = all.indexOf(0x1b); at >= 0; at = all.indexOf(0x1b, Math.max(at + 1, from))) {
      const next = all.subarray(at, at + STDOUT_MARK.length)
      const mark = [STDOUT_MARK, STDERR_MARK].find((each) => next.equals(each.subarray(0, next.length)))
      if (mark === undefined) continue
      if (next.length < mark.length) {
        to = at
        break
      }
      this.#emit(all.subarray(from, at))
      this.#isStderr = mark === STDERR_MARK
      from = at + mark.length
    }
    this.#emit(all.subarray(from, to))
    this.#partialMark = all.subarray(to)
  }

  /** Call this at a gap, which may have swallowed a marker or a part of one. */
  reset(): void {
    this.#partialMark = Buffer.alloc(0)
    this.#isStderr = false
  }

  end(): void {
    this.#emit(this.#partialMark)
    this.#partialMark = Buffer.alloc(0)
  }

  #emit(bytes: Buffer): void {
    if (bytes.length > 0) this.#onBytes(bytes, this.#isStderr)
  }
}

/**
 * Yields a log, with its markers removed from the bytes and the offsets.
 * @param isComplete called at the end: a log that is still growing may end in the middle of a marker
 * @param startOffset the offset without markers at which the pieces begin
 */
export async function* unmarked(
  log: AsyncIterable<LogPiece>,
  isComplete: () => boolean = () => true,
  startOffset = 0
): AsyncGenerator<Pick<LogPiece, 'offset' | 'bytes'>> {
  const parts: Buffer[] = []
  const splitter = new StreamSplitter((bytes) => void parts.push(bytes))
  let offset = startOffset
  for await (const piece of log) {
    if (piece.unmarkedOffset !== undefined) splitter.reset()
    offset = piece.unmarkedOffset ?? offset
    splitter.write(piece.bytes)
    const bytes = joined(parts.splice(0))
    yield { offset, bytes }
    offset += bytes.length
  }
  if (isComplete()) splitter.end()
  yield { offset, bytes: Buffer.concat(parts) }
}

/** The size of a file, or of its first `length` bytes, without markers. */
export async function unmarkedSize(file: string, length = Infinity): Promise<number> {
  if (length === 0) return 0
  let size = 0
  const splitter = new StreamSplitter((bytes) => (size += bytes.length))
  for await (const chunk of createReadStream(file, { end: length - 1, highWaterMark: BACKLOG_CHUNK_BYTES }))
    splitter.write(chunk as Buffer)
  splitter.end()
  return size
}

const RANK_PREFIX = /^\(rank \d{1,3}, ip=[\d.]{1,15}\) /
/**
 * Terminates a line left unfinished by a lost lead. That line is not counted, so the complete line is appended later.
 */
const CUT_OFF_SUFFIX = ' [cut off: the lead was lost]'
/** Leads split lines well below this length. */
const MAX_LINE_BYTES = 1024 * 1024

/** Splits a merged log into lines, and attributes each to its rank and stream. */
class RankLines {
  /** The unfinished line, as Latin-1. */
  rest = ''
  isStderr = false
  readonly splitter: StreamSplitter

  /** @param onLine `source` identifies the line's member and stream */
  constructor(onLine: (source: string, bytes: Buffer) => void) {
    this.splitter = new StreamSplitter((bytes, isStderr) => {
      const lines = (this.rest + bytes.toString('latin1')).split('\n')
      this.rest = lines.pop()?.slice(0, MAX_LINE_BYTES) ?? ''
      this.isStderr = isStderr
      for (const line of lines.filter((each) => !each.endsWith(CUT_OFF_SUFFIX))) {
        const lineBytes = Buffer.from(`${line}\n`, 'latin1')
        onLine(`${isStderr} ${RANK_PREFIX.exec(line)?.[0] ?? ''}`, isStderr ? markAsStderr(lineBytes) : lineBytes)
      }
    })
  }
}

/**
 * When the lead is lost, a new lead merges the ranks' logs again, in a different order. Each rank's own lines keep
 * their order, so counting them shows which are missing. Lines cannot be counted across a gap, so some then repeat.
 */
export class MissingLines {
  /** How far the new lead's log has been read. */
  offset = 0
  readonly #counts = new Map<string, number>()
  readonly #missing: Buffer[] = []
  readonly #merged = new RankLines((source, bytes) => {
    if (this.#counts.size > 0 && GAP_PATTERN.test(bytes.toString('latin1'))) this.#counts.clear()
    const count = this.#counts.get(source) ?? 0
    if (count === 0) this.#missing.push(bytes)
    else this.#counts.set(source, count - 1)
  })

  /** @param existing what the requester has of the attempt's log */
  static async after(existing: AsyncIterable<Uint8Array>): Promise<MissingLines> {
    const result = new MissingLines()
    const counts = result.#counts
    const lines = new RankLines((source) => counts.set(source, (counts.get(source) ?? 0) + 1))
    for await (const chunk of existing) lines.splitter.write(chunk)
    // The old lead may have stopped in the middle of a line or of stderr output.
    if (lines.rest !== '') result.#missing.push(Buffer.from(`${CUT_OFF_SUFFIX}\n`))
    if (lines.isStderr) result.#missing.push(STDOUT_MARK)
    return result
  }

  /** Takes the next chunk of the new lead's log, and returns what to append. */
  take(chunk: Uint8Array): Buffer {
    const gap = gapBytes(chunk, this.offset)
    this.offset += gap ?? chunk.length
    if (gap !== undefined) this.#merged.splitter.reset()
    this.#merged.splitter.write(chunk)
    return Buffer.concat(this.#missing.splice(0))
  }
}
