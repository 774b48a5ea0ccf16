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
  /** Bytes that have arrived and are not read yet. */
  #rest: Buffer = Buffer.alloc(0)
  /** What is left of the current entry, with the zeros behind it. */
  #left = { content: 0, padding: 0 }

  constructor(source: AsyncGenerator<Buffer>) {
    this.#source = source
  }

  /** The next entry, or undefined when the whole stream was read. */
  async next(): Promise<TarEntry | undefined> {
    let overrides: TarOverrides = {}
    for (let zeros = 0; zeros < 2; ) {
      await this.#skipRest()
      const block = await this.#exactly(BLOCK_BYTES)
      if (block === undefined) return undefined
      if (block.every((byte) => byte === 0)) {
        zeros += 1
        continue
      }
      zeros = 0
      const head = readHeader(block)
      if (head === undefined) throw damaged('a header is not valid')
      const more = await this.#overridesOf(head)
      if (more !== undefined) {
        overrides = { ...overrides, ...more }
        continue
      }
      const entry = readHeader(block, overrides)
      if (entry === undefined) throw damaged('an extended header is not valid')
      this.#begin(entry.sizeBytes)
      return { ...entry, content: () => this.#content() }
    }
    // The rest is read too, so that the limit holds for it and a file that was cut off is noticed.
    while (await this.#piece(Number.MAX_SAFE_INTEGER));
    return undefined
  }

  /** Reads a header that describes the next entry. Undefined if this is an entry itself. */
  async #overridesOf({ flag, sizeBytes }: TarHeader): Promise<TarOverrides | undefined> {
    if (!isOverride(flag)) return undefined
    if (sizeBytes > MAX_META_BYTES) throw damaged(`an extended header of ${sizeBytes} bytes`)
    this.#begin(sizeBytes)
    const fields = readOverrides(flag, Buffer.concat(await Array.fromAsync(this.#content())))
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
    while (this.#rest.length === 0) {
      const { value, done } = await this.#source.next()
      if (done === true) return undefined
      this.#rest = value
    }
    const piece = this.#rest.subarray(0, max)
    this.#rest = this.#rest.subarray(piece.length)
    return piece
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
