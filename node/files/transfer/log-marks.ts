/**
 * If a job requests it, its providers put markers around the program's stderr output. The log is transferred and stored
 * with the markers, so they need no separate transfer. Readers get the log without them, and offsets exclude them.
 */
import { createReadStream, createWriteStream } from 'node:fs'
import { constants, copyFile } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'

/** Each marker names the stream of the bytes after it. Terminals show neither, and both have the same length. */
const STDERR_MARK = Buffer.from('\x1b_swarm:2\x1b\\')
export const STDOUT_MARK = Buffer.from('\x1b_swarm:1\x1b\\')

export function markAsStderr(bytes: Uint8Array): Buffer {
  return Buffer.concat([STDERR_MARK, bytes, STDOUT_MARK])
}

export function withoutMarks(line: string): string {
  return line.replaceAll(STDERR_MARK.toString(), '').replaceAll(STDOUT_MARK.toString(), '')
}

/** Splits a log into stdout and stderr, regardless of chunk boundaries. A log without markers is all stdout. */
export class StreamSplitter {
  /** Trailing bytes that may be the start of a marker. */
  #partialMark: Buffer = Buffer.alloc(0)
  #isStderr = false
  #onBytes: (bytes: Buffer, isStderr: boolean) => void

  constructor(onBytes: (bytes: Buffer, isStderr: boolean) => void) {
    this.#onBytes = onBytes
  }

  write(bytes: Uint8Array): void {
    const all = Buffer.concat([this.#partialMark, bytes])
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

  end(): void {
    this.#emit(this.#partialMark)
    this.#partialMark = Buffer.alloc(0)
  }

  #emit(bytes: Buffer): void {
    if (bytes.length > 0) this.#onBytes(bytes, this.#isStderr)
  }
}

/**
 * Yields the log with its markers removed.
 * @param isComplete called at the end: a log that is still growing may end in the middle of a marker
 */
export async function* unmarked(
  log: AsyncIterable<Uint8Array>,
  isComplete: () => boolean = () => true
): AsyncGenerator<Buffer> {
  const parts: Buffer[] = []
  const splitter = new StreamSplitter((bytes) => void parts.push(bytes))
  for await (const chunk of log) {
    splitter.write(chunk)
    if (parts.length > 0) yield Buffer.concat(parts.splice(0))
  }
  if (isComplete()) splitter.end()
  yield* parts
}

export async function unmarkedSize(file: string): Promise<number> {
  let size = 0
  for await (const bytes of unmarked(createReadStream(file))) size += bytes.length
  return size
}

/** Copies a stored log for the user, without markers. With `isNew`, rejects with EEXIST if the target exists. */
export async function copyLogFile(file: string, target: string, hasMarks: boolean, isNew = false): Promise<void> {
  if (!hasMarks) return await copyFile(file, target, isNew ? constants.COPYFILE_EXCL : 0)
  await pipeline(
    unmarked(createReadStream(file)),
    createWriteStream(target, { flags: isNew ? 'wx' : 'w', mode: 0o600 })
  )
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
 * their order, so counting them shows which are missing. Yields the lines of `merged` to append to `file`, in which the
 * attempt begins at offset `base`.
 */
export async function* missingLines(
  file: string,
  base: number,
  merged: () => AsyncIterable<Uint8Array>
): AsyncGenerator<Buffer> {
  const counts = new Map<string, number>()
  const existingLines = new RankLines((source) => counts.set(source, (counts.get(source) ?? 0) + 1))
  for await (const chunk of createReadStream(file, { start: base })) existingLines.splitter.write(chunk as Buffer)
  // The old lead may have stopped in the middle of a line or of stderr output.
  if (existingLines.rest !== '') yield Buffer.from(`${CUT_OFF_SUFFIX}\n`)
  const missing: Buffer[] = existingLines.isStderr ? [STDOUT_MARK] : []
  const { splitter } = new RankLines((source, bytes) => {
    const count = counts.get(source) ?? 0
    if (count === 0) missing.push(bytes)
    else counts.set(source, count - 1)
  })
  for await (const chunk of merged()) {
    splitter.write(chunk)
    if (missing.length > 0) yield Buffer.concat(missing.splice(0))
  }
}
