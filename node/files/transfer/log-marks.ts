/**
 * If a job asks for it, its providers put marks around what the program writes to stderr. The log travels and is stored
 * with them, so they need no transfer of their own. Readers get it without them, and count offsets without them.
 */
import { createReadStream, createWriteStream } from 'node:fs'
import { constants, copyFile } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'

/** Each names the stream of the bytes after it. Terminals show neither, and both have the same length. */
const STDERR_MARK = Buffer.from('\x1b_swarm:2\x1b\\')
export const STDOUT_MARK = Buffer.from('\x1b_swarm:1\x1b\\')

export function markAsStderr(bytes: Uint8Array): Buffer {
  return Buffer.concat([STDERR_MARK, bytes, STDOUT_MARK])
}

export function withoutMarks(line: string): string {
  return line.replaceAll(STDERR_MARK.toString(), '').replaceAll(STDOUT_MARK.toString(), '')
}

/** Splits a log into its streams, wherever its pieces were cut. A log without marks is all stdout. */
export class StreamSplitter {
  /** What may be the beginning of a mark. */
  #held: Buffer = Buffer.alloc(0)
  #isStderr = false
  #onBytes: (bytes: Buffer, isStderr: boolean) => void

  constructor(onBytes: (bytes: Buffer, isStderr: boolean) => void) {
    this.#onBytes = onBytes
  }

  write(bytes: Uint8Array): void {
    const all = Buffer.concat([this.#held, bytes])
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
      this.#pass(all.subarray(from, at))
      this.#isStderr = mark === STDERR_MARK
      from = at + mark.length
    }
    this.#pass(all.subarray(from, to))
    this.#held = all.subarray(to)
  }

  end(): void {
    this.#pass(this.#held)
    this.#held = Buffer.alloc(0)
  }

  #pass(bytes: Buffer): void {
    if (bytes.length > 0) this.#onBytes(bytes, this.#isStderr)
  }
}

/** Both streams of a log, in its order. @param isWhole asked at the end: a log that still grows may end within a mark */
export async function* unmarked(
  log: AsyncIterable<Uint8Array>,
  isWhole: () => boolean = () => true
): AsyncGenerator<Buffer> {
  const parts: Buffer[] = []
  const splitter = new StreamSplitter((bytes) => void parts.push(bytes))
  for await (const piece of log) {
    splitter.write(piece)
    if (parts.length > 0) yield Buffer.concat(parts.splice(0))
  }
  if (isWhole()) splitter.end()
  yield* parts
}

export async function unmarkedSize(file: string): Promise<number> {
  let size = 0
  for await (const bytes of unmarked(createReadStream(file))) size += bytes.length
  return size
}

/** Copies a stored log for people to read. With `isNew`, rejects with EEXIST if the target exists. */
export async function copyLogFile(file: string, target: string, hasMarks: boolean, isNew = false): Promise<void> {
  if (!hasMarks) return await copyFile(file, target, isNew ? constants.COPYFILE_EXCL : 0)
  await pipeline(
    unmarked(createReadStream(file)),
    createWriteStream(target, { flags: isNew ? 'wx' : 'w', mode: 0o600 })
  )
}

const RANK_PREFIX = /^\(rank \d{1,3}, ip=[\d.]{1,15}\) /
/** Ends an unfinished line of a lost lead. It is not counted, so that the whole line follows. */
const CUT = ' [cut off: the lead was lost]'
/** Leads cut lines far below this. */
const MAX_LINE_BYTES = 1024 * 1024

class RankLines {
  /** The unfinished line, as Latin-1. */
  rest = ''
  isStderr = false
  readonly splitter: StreamSplitter

  /** @param onLine `source` names the line's member and stream */
  constructor(onLine: (source: string, bytes: Buffer) => void) {
    this.splitter = new StreamSplitter((bytes, isStderr) => {
      const lines = (this.rest + bytes.toString('latin1')).split('\n')
      this.rest = lines.pop()?.slice(0, MAX_LINE_BYTES) ?? ''
      this.isStderr = isStderr
      for (const line of lines.filter((each) => !each.endsWith(CUT))) {
        const whole = Buffer.from(`${line}\n`, 'latin1')
        onLine(`${isStderr} ${RANK_PREFIX.exec(line)?.[0] ?? ''}`, isStderr ? markAsStderr(whole) : whole)
      }
    })
  }
}

/**
 * A new lead merges the ranks' logs again, in another order. Each rank's own lines keep their order, so they are counted.
 * Yields what to append to `file`, whose attempt begins at `base`, so that it has every line of `merged`.
 */
export async function* missingLines(
  file: string,
  base: number,
  merged: () => AsyncIterable<Uint8Array>
): AsyncGenerator<Buffer> {
  const counts = new Map<string, number>()
  const known = new RankLines((source) => counts.set(source, (counts.get(source) ?? 0) + 1))
  for await (const piece of createReadStream(file, { start: base })) known.splitter.write(piece as Buffer)
  // The old lead may have broken off within a line, or within stderr.
  if (known.rest !== '') yield Buffer.from(`${CUT}\n`)
  const missing: Buffer[] = known.isStderr ? [STDOUT_MARK] : []
  const { splitter } = new RankLines((source, bytes) => {
    const count = counts.get(source) ?? 0
    if (count === 0) missing.push(bytes)
    else counts.set(source, count - 1)
  })
  for await (const piece of merged()) {
    splitter.write(piece)
    if (missing.length > 0) yield Buffer.concat(missing.splice(0))
  }
}
