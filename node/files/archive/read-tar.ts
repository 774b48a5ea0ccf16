/** Decompresses an archive and reads its entries one after the other, within limits. */
import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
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

/** Each piece that goes through a stream of Node costs as much as unpacking 64 KiB, so these are large. */
const PIECE_BYTES = 1024 * 1024

/** One entry of an archive. What is not read of its content is skipped. */
export interface TarEntry extends TarHeader {
  content: () => AsyncGenerator<Buffer>
}

/**
 * Reads an archive to its end. `onEntry` is called for one entry after the other.
 * @throws ArchiveError tooLarge, damaged, and the ones that `onEntry` throws
 */
export async function readTar(
  file: string,
  { maxUnpackedBytes, signal }: { maxUnpackedBytes: number; signal?: AbortSignal | undefined },
  onEntry: (entry: TarEntry) => Promise<void> | void
): Promise<void> {
  const params = { [constants.ZSTD_d_windowLogMax]: WINDOW_LOG_MAX }
  const zstd = decompressZstd({ params, chunkSize: PIECE_BYTES })
  const read = async (source: AsyncIterable<Buffer>): Promise<void> =>
    await readEntries(source, maxUnpackedBytes, onEntry)
  try {
    await pipeline(createReadStream(file, { highWaterMark: PIECE_BYTES }), zstd, read, { signal })
  } catch (cause) {
    if (cause instanceof ArchiveError || signal?.aborted === true) throw cause
    throw damaged((cause as Error).message, cause)
  }
}

/** Like `readTar`, for bytes that are not compressed. */
export async function readEntries(
  source: AsyncIterable<Buffer>,
  maxUnpackedBytes: number,
  onEntry: (entry: TarEntry) => Promise<void> | void
): Promise<void> {
  await using bytes = limitBytes(source, maxUnpackedBytes)
  const stream = new TarStream(bytes)
  for (let entry = await stream.next(); entry !== undefined; entry = await stream.next()) await onEntry(entry)
}

/** The error for a file that is not an archive, or incomplete. */
function damaged(why: string, cause?: unknown): ArchiveError {
  return new ArchiveError(
    ArchiveErrorCode.damaged,
    `the archive is damaged, or not a zstd-compressed tar archive: ${why}`,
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
  if (total < END_BYTES) throw damaged('it is empty')
}

/** Splits a stream into entries. */
class TarStream {
  readonly #source: AsyncGenerator<Buffer>
  /** The latest bytes that have arrived, and how many of them are read. */
  #chunk: Buffer = Buffer.alloc(0)
  #at = 0
  /** What is left of the current entry, with the zeros behind it. */
  #left = { content: 0, padding: 0 }

  constructor(source: AsyncGenerator<Buffer>) {
    this.#source = source
  }

  /** The next entry, or undefined when the whole stream was read. */
  async next(): Promise<TarEntry | undefined> {
    const overrides: TarOverrides = {}
    for (let zeros = 0; zeros < 2; ) {
      if (!this.#skipArrived()) await this.#skipRest()
      const block = this.#arrived(BLOCK_BYTES) ?? (await this.#exactly(BLOCK_BYTES))
      if (block === undefined) return undefined
      if (block.every((byte) => byte === 0)) {
        zeros += 1
        continue
      }
      zeros = 0
      const head = readHeader(block)
      if (head === undefined) throw damaged('a header is not valid')
      if (isOverride(head.flag)) {
        Object.assign(overrides, await this.#overridesOf(head))
        continue
      }
      const entry = readHeader(block, overrides)
      if (entry === undefined) throw damaged('an extended header is not valid')
      this.#begin(entry.sizeBytes)
      return Object.assign(entry, { content: () => this.#content() })
    }
    // The rest is read too, so that the limit holds for it and a file that was cut off is noticed.
    while (await this.#piece(Number.MAX_SAFE_INTEGER));
    return undefined
  }

  /** Reads a header that describes the next entry. */
  async #overridesOf({ flag, sizeBytes }: TarHeader): Promise<TarOverrides> {
    if (sizeBytes > MAX_META_BYTES) throw damaged(`an extended header of ${sizeBytes} bytes`)
    this.#begin(sizeBytes)
    const content = this.#arrived(sizeBytes) ?? Buffer.concat(await Array.fromAsync(this.#content()))
    this.#left.content = 0
    const fields = readOverrides(flag, content)
    if (fields === undefined) throw damaged('an extended header is not valid')
    return fields
  }

  #begin(sizeBytes: number): void {
    this.#left = { content: sizeBytes, padding: (BLOCK_BYTES - (sizeBytes % BLOCK_BYTES)) % BLOCK_BYTES }
  }

  async *#content(): AsyncGenerator<Buffer> {
    while (this.#left.content > 0) {
      const piece = await this.#piece(this.#left.content)
      if (piece === undefined) throw damaged('it ends in the middle of a file')
      this.#left.content -= piece.length
      yield piece
    }
  }

  /** The next bytes, if all have arrived. That is the rule with small files, for which each `await` counts. */
  #arrived(length: number): Buffer | undefined {
    if (this.#at + length > this.#chunk.length) return undefined
    this.#at += length
    return this.#chunk.subarray(this.#at - length, this.#at)
  }

  /** Skips the rest of the current entry, if all of it has arrived. */
  #skipArrived(): boolean {
    const end = this.#at + this.#left.content + this.#left.padding
    if (end > this.#chunk.length) return false
    this.#at = end
    this.#begin(0)
    return true
  }

  async #skipRest(): Promise<void> {
    for (let left = this.#left.content + this.#left.padding; left > 0; ) {
      const piece = await this.#piece(left)
      if (piece === undefined) throw damaged('it ends in the middle of a file')
      left -= piece.length
    }
    this.#begin(0)
  }

  /** The next bytes, at least one and at most `max`. Undefined at the end. */
  async #piece(max: number): Promise<Buffer | undefined> {
    while (this.#at === this.#chunk.length) {
      const { value, done } = await this.#source.next()
      if (done === true) return undefined
      this.#chunk = value
      this.#at = 0
    }
    return this.#arrived(Math.min(max, this.#chunk.length - this.#at))
  }

  async #exactly(length: number): Promise<Buffer | undefined> {
    const first = await this.#piece(length)
    if (first === undefined || first.length === length) return first
    const pieces = [first]
    for (let left = length - first.length; left > 0; ) {
      const piece = await this.#piece(left)
      if (piece === undefined) throw damaged('it ends in the middle of a header')
      pieces.push(piece)
      left -= piece.length
    }
    return Buffer.concat(pieces)
  }
}
