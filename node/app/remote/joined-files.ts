/**
 * The contents of many files in one stream, so that a small file costs neither a request nor a round trip.
 *
 * The stream consists of frames, each with a 32-bit length. The first is a header in JSON. Each file then has a frame
 * for each chunk, an empty frame, and one that says why the file could not be read, which is empty if it could.
 */
import { closeSync, constants, openSync, readSync, writeFileSync } from 'node:fs'
import { Readable } from 'node:stream'
import { gather } from '../../core/disk/gather.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { returnBuffer } from '../../files/blob/buffer-pool.ts'
import { ByteReader } from '../../files/blob/byte-reader.ts'
import { createFile } from '../../files/tree/writer.ts'
import type { Entry } from './wire.ts'

const LENGTH_BYTES = 4
const CHUNK_BYTES = 256 << 10
const MAX_HEADER_BYTES = 512 << 20
/** Each batch is synced once, and a transfer that is killed resumes after the last one. */
const BATCH_BYTES = 256 << 20

export interface FileToSend {
  path: string
  /** What the file has beyond this is not sent. */
  maxBytes: number
}

/** The sender could not read a file. The files after it are not affected. */
export class UnreadFileError extends Error {}

export function joinFiles(files: readonly FileToSend[], header: unknown = null): Readable {
  return Readable.from(gather(withLengths(framesOf(files, header))), { objectMode: false })
}

export function inBatches<E extends Entry>(entries: readonly E[]): E[][] {
  let totalBytes = 0
  const batchOf = (entry: E): number =>
    Math.floor((totalBytes += entry.type === 'file' ? entry.sizeBytes : 0) / BATCH_BYTES)
  return [...Map.groupBy(entries, batchOf).values()]
}

/** Each frame is valid only until the next one. */
function* framesOf(files: readonly FileToSend[], header: unknown): Generator<Buffer> {
  yield Buffer.from(JSON.stringify(header))
  for (const file of files) {
    let problem = ''
    try {
      yield* chunksOf(file)
    } catch (error) {
      problem = (error as Error).message
    }
    yield Buffer.alloc(0)
    yield Buffer.from(problem)
  }
}

/**
 * Each chunk is valid only until the next one.
 * @param flags further flags for `open`
 */
export function* chunksOf({ path, maxBytes }: FileToSend, flags = 0): Generator<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.min(maxBytes, CHUNK_BYTES))
  // A FIFO that has taken the file's place would wait for a writer.
  const fd = openSync(bytesOf(path), constants.O_RDONLY | constants.O_NONBLOCK | flags)
  try {
    for (let at = 0; at < maxBytes; ) {
      const length = readSync(fd, buffer, 0, Math.min(buffer.length, maxBytes - at), at)
      if (length === 0) return
      at += length
      yield buffer.subarray(0, length)
    }
  } finally {
    closeSync(fd)
  }
}

export function* withLengths(frames: Iterable<Buffer>): Generator<Buffer> {
  const length = Buffer.alloc(LENGTH_BYTES)
  for (const frame of frames) {
    length.writeUInt32BE(frame.length)
    yield length
    if (frame.length > 0) yield frame
  }
}

/** Reads what `joinFiles` has written. */
export class JoinedFiles {
  readonly #reader: ByteReader
  /** The file that the next frame belongs to. */
  #index = 0
  #failure: Error | undefined

  constructor(stream: Readable) {
    this.#reader = new ByteReader(stream.iterator({ destroyOnReturn: false }))
  }

  /** Must be called first. */
  async header<T>(): Promise<T> {
    return JSON.parse(textOf(await this.#frame(MAX_HEADER_BYTES))) as T
  }

  /**
   * Writes a file to a new path. Files must be saved in order, but any may be left out.
   * @throws UnreadFileError
   */
  async save(index: number, path: string, mode: number, onChunk: (chunk: Uint8Array) => void): Promise<void> {
    await this.#skipTo(index)
    const fd = createFile(path, mode)
    try {
      const problem = await this.#readFile((chunk) => {
        onChunk(chunk)
        writeFileSync(fd, chunk)
      })
      if (problem !== '') throw new UnreadFileError(problem)
    } finally {
      closeSync(fd)
    }
  }

  async #skipTo(index: number): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    while (this.#index < index) await this.#readFile(() => {})
  }

  /** Reads the rest of the current file. Resolves with the sender's problem. */
  async #readFile(onChunk: (chunk: Uint8Array) => void): Promise<string> {
    for (let chunk = await this.#frame(); chunk.length > 0; chunk = await this.#frame()) {
      onChunk(chunk)
      returnBuffer(chunk)
    }
    const problem = textOf(await this.#frame())
    this.#index += 1
    return problem
  }

  async #frame(maxBytes = CHUNK_BYTES): Promise<Uint8Array> {
    try {
      const length = await this.#reader.uint32()
      if (length > maxBytes) throw new Error(`a frame has more than ${maxBytes} bytes`)
      return await this.#reader.bytes(length)
    } catch (error) {
      // The boundaries of the later files are lost.
      this.#failure = error as Error
      throw error
    }
  }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}
