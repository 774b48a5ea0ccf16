/** Decompresses an archive and reads its entries one after the other, within limits. */
import { createReadStream } from 'node:fs'
import { constants } from 'node:zlib'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { formatMib, WINDOW_LOG_MAX } from './limits.ts'
import {
  BLOCK_BYTES,
  isOverride,
  MAX_META_BYTES,
  readHeader,
  readOverrides,
  type TarHeader,
  type TarOverrides
} from './tar-header.ts'
import { decompressZstd } from './zstd.ts'

/** Length of an empty archive: a tar stream ends with two blocks of zeros. */
const END_BYTES = 2 * BLOCK_BYTES

/** Chunks are large, because passing one through a Node stream costs as much as unpacking 64 KiB. */
const CHUNK_BYTES = 1024 * 1024

const MAX_TRAILER_BYTES = 256 * 1024

/** The path of an archive, or its tar stream. An error at the end of the stream fails the reading too. */
export type ArchiveSource = string | AsyncIterable<Buffer>

/** One entry of an archive. Any unread content is skipped. */
export interface TarEntry extends TarHeader {
  content: () => AsyncGenerator<Buffer>
}

/** An entry as it is read, with the offset of its content in the tar stream. */
type PlacedEntry = TarEntry & { contentOffset: number }

/**
 * Reads an archive to its end, calling `onEntry` for each entry in order. Resolves with its trailer: the first bytes
 * after the end of the tar stream.
 * @throws ArchiveError tooLarge, damaged, or any error from `onEntry`
 */
export async function readTar(
  archive: ArchiveSource,
  { maxUnpackedBytes, signal }: { maxUnpackedBytes: number; signal?: AbortSignal | undefined },
  onEntry: (entry: PlacedEntry) => Promise<void> | void
): Promise<Buffer> {
  async function* untilAborted(): AsyncGenerator<Buffer> {
    for await (const chunk of typeof archive === 'string' ? tarStreamOfFile(archive) : archive) {
      signal?.throwIfAborted()
      yield chunk
    }
  }
  try {
    return await readEntries(untilAborted(), maxUnpackedBytes, onEntry)
  } catch (cause) {
    if (cause instanceof ArchiveError || signal?.aborted === true) throw cause
    throw invalidArchiveError((cause as Error).message, cause)
  }
}

/** Decompresses the bytes of an archive. */
export function tarStreamOf(bytes: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  return decompressZstd({ params: { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG_MAX }, chunkSize: CHUNK_BYTES })(bytes)
}

export async function* tarStreamOfFile(file: string): AsyncGenerator<Buffer> {
  yield* tarStreamOf(createReadStream(file, { highWaterMark: CHUNK_BYTES }))
}

/** Like `readTar`, but errors of the source and of `onEntry` pass unchanged. */
export async function readEntries(
  source: AsyncIterable<Buffer>,
  maxUnpackedBytes: number,
  onEntry: (entry: PlacedEntry) => Promise<void> | void
): Promise<Buffer> {
  await using bytes = limitBytes(source, maxUnpackedBytes)
  const stream = new TarStream(bytes)
  for (let entry = await stream.next(); entry !== undefined; entry = await stream.next()) await onEntry(entry)
  return await stream.trailer()
}

/** The error for a file that is not an archive, or incomplete. */
function invalidArchiveError(reason: string, cause?: unknown): ArchiveError {
  return new ArchiveError(
    ArchiveErrorCode.damaged,
    `the archive is damaged, or not a zstd-compressed tar archive: ${reason}`,
    {
      cause
    }
  )
}

async function* limitBytes(source: AsyncIterable<Buffer>, maxBytes: number): AsyncGenerator<Buffer> {
  let total = 0
  for await (const chunk of source) {
    total += chunk.length
    if (total > maxBytes)
      throw new ArchiveError(ArchiveErrorCode.tooLarge, `the archive unpacks to more than ${formatMib(maxBytes)}`)
    yield chunk
  }
  if (total < END_BYTES) throw invalidArchiveError('it is empty')
}

/** Cuts a stream into stretches. */
export class ByteReader {
  readonly #source: AsyncGenerator<Buffer>
  /** The current chunk, and the read offset within it. */
  #chunk: Buffer = Buffer.alloc(0)
  #offset = 0
  #chunkStart = 0

  constructor(source: AsyncGenerator<Buffer>) {
    this.#source = source
  }

  get position(): number {
    return this.#chunkStart + this.#offset
  }

  /**
   * Returns the next bytes synchronously if all are buffered. This is the common case for small files, where each
   * `await` is costly.
   */
  readBuffered(length: number): Buffer | undefined {
    if (this.#offset + length > this.#chunk.length) return undefined
    this.#offset += length
    return this.#chunk.subarray(this.#offset - length, this.#offset)
  }

  /** The next bytes, at least one and at most `max`. Undefined at the end. */
  async readUpTo(max: number): Promise<Buffer | undefined> {
    while (this.#offset === this.#chunk.length) {
      const { value, done } = await this.#source.next()
      if (done === true) return undefined
      this.#chunkStart += this.#chunk.length
      this.#chunk = value
      this.#offset = 0
    }
    return this.readBuffered(Math.min(max, this.#chunk.length - this.#offset))
  }

  /** The next bytes, fewer only at the end. */
  async *take(length: number): AsyncGenerator<Buffer> {
    for (let left = length; left > 0; ) {
      const part = await this.readUpTo(left)
      if (part === undefined) return
      left -= part.length
      yield part
    }
  }

  async read(length: number): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.take(length)))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return(undefined)
  }
}

/** Splits a stream into entries. */
class TarStream {
  readonly #bytes: ByteReader
  /** The unread bytes of the current entry's content and of its zero padding. */
  #remaining = { content: 0, padding: 0 }

  constructor(source: AsyncGenerator<Buffer>) {
    this.#bytes = new ByteReader(source)
  }

  /** The next entry, or undefined after the last one. */
  async next(): Promise<PlacedEntry | undefined> {
    const overrides: TarOverrides = {}
    for (let zeroBlocks = 0; zeroBlocks < 2; ) {
      if (!this.#skipBuffered()) await this.#skipRest()
      const block = this.#bytes.readBuffered(BLOCK_BYTES) ?? (await this.#bytes.read(BLOCK_BYTES))
      if (block.length === 0) return undefined
      if (block.length < BLOCK_BYTES) throw invalidArchiveError('it ends in the middle of a header')
      if (block.every((byte) => byte === 0)) {
        zeroBlocks += 1
        continue
      }
      zeroBlocks = 0
      const head = readHeader(block)
      if (head === undefined) throw invalidArchiveError('a header is not valid')
      if (isOverride(head.flag)) {
        Object.assign(overrides, await this.#overridesOf(head))
        continue
      }
      const entry = readHeader(block, overrides)
      if (entry === undefined) throw invalidArchiveError('an extended header is not valid')
      this.#begin(entry.sizeBytes)
      return Object.assign(entry, { content: () => this.#content(), contentOffset: this.#bytes.position })
    }
    return undefined
  }

  /** Call it after the last entry. */
  async trailer(): Promise<Buffer> {
    let kept: Buffer = Buffer.alloc(0)
    // Drain the rest, so that the size limit covers it and truncation is detected.
    for (;;) {
      const part = await this.#bytes.readUpTo(Number.MAX_SAFE_INTEGER)
      if (part === undefined) return kept
      if (kept.length < MAX_TRAILER_BYTES) kept = Buffer.concat([kept, part]).subarray(0, MAX_TRAILER_BYTES)
    }
  }

  /** Reads an extended header, which applies to the next entry. */
  async #overridesOf({ flag, sizeBytes }: TarHeader): Promise<TarOverrides> {
    if (sizeBytes > MAX_META_BYTES) throw invalidArchiveError(`an extended header of ${sizeBytes} bytes`)
    this.#begin(sizeBytes)
    const content = this.#bytes.readBuffered(sizeBytes) ?? Buffer.concat(await Array.fromAsync(this.#content()))
    this.#remaining.content = 0
    const fields = readOverrides(flag, content)
    if (fields === undefined) throw invalidArchiveError('an extended header is not valid')
    return fields
  }

  #begin(sizeBytes: number): void {
    this.#remaining = { content: sizeBytes, padding: (BLOCK_BYTES - (sizeBytes % BLOCK_BYTES)) % BLOCK_BYTES }
  }

  async *#content(): AsyncGenerator<Buffer> {
    while (this.#remaining.content > 0) {
      const part = await this.#bytes.readUpTo(this.#remaining.content)
      if (part === undefined) throw invalidArchiveError('it ends in the middle of a file')
      this.#remaining.content -= part.length
      yield part
    }
  }

  /** Skips the rest of the current entry if all of it is buffered. */
  #skipBuffered(): boolean {
    if (this.#bytes.readBuffered(this.#remaining.content + this.#remaining.padding) === undefined) return false
    this.#begin(0)
    return true
  }

  async #skipRest(): Promise<void> {
    for (let remainingBytes = this.#remaining.content + this.#remaining.padding; remainingBytes > 0; ) {
      const part = await this.#bytes.readUpTo(remainingBytes)
      if (part === undefined) throw invalidArchiveError('it ends in the middle of a file')
      remainingBytes -= part.length
    }
    this.#begin(0)
  }
}
