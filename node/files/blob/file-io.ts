/** Helpers for blob files: opening, exact reads, hashing, and an actionable error for a full disk. */
import { hash, subtle } from 'node:crypto'
import { type BigIntStats, constants } from 'node:fs'
import type { Digest } from '../../../protocol/messages/messages.ts'
import type { ReadableFile } from '../../core/disk/file-bytes.ts'
import { createAdaptiveFileCall, type FileCall, pooledCall } from '../../core/disk/file-calls.ts'
import { takeBuffer } from './buffer-pool.ts'
import { BlobError, BlobErrorCode } from './errors.ts'

/** Errors of a full disk, an exhausted quota, or a file that is too large for its file system. */
const DISK_FULL_CODES = ['ENOSPC', 'EDQUOT', 'EFBIG']

/** Below this size, dispatching to the thread pool takes longer than reading, writing or hashing. */
const SMALL_BYTES = 64 * 1024

export function isSmall(bytes: number): boolean {
  return bytes < SMALL_BYTES
}

/** Makes the calls that take next to no time on a local disk. */
const shortCall = createAdaptiveFileCall()

/** An open file like a `FileHandle`, at a fraction of its cost when there are thousands of small ones. */
export class OpenFile implements AsyncDisposable {
  readonly #fd: number
  readonly #call: FileCall

  private constructor(fd: number, call: FileCall) {
    this.#fd = fd
    this.#call = call
  }

  /** @param mayBlock whether another process or machine may hold up its calls, which must then stay off this thread */
  static async open(path: string, flags: number, { mayBlock = false } = {}): Promise<OpenFile> {
    const call = mayBlock ? pooledCall : shortCall
    // A FIFO that has taken the file's place would wait for a writer.
    return new OpenFile(await call('open', path, flags | constants.O_NONBLOCK, 0o644), call)
  }

  async read(into: Uint8Array, offset: number, length: number, at: number): Promise<{ bytesRead: number }> {
    return { bytesRead: await this.#callFor(length)('read', this.#fd, into, offset, length, at) }
  }

  async write(bytes: Uint8Array, offset: number, length: number, at: number): Promise<{ bytesWritten: number }> {
    return { bytesWritten: await this.#callFor(length)('write', this.#fd, bytes, offset, length, at) }
  }

  stat(): Promise<BigIntStats> {
    return this.#call('fstat', this.#fd, { bigint: true })
  }

  setTime(seconds: number): Promise<void> {
    return this.#call('futimes', this.#fd, seconds, seconds)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#call('close', this.#fd)
  }

  #callFor(bytes: number): FileCall {
    return isSmall(bytes) ? this.#call : pooledCall
  }
}

/**
 * Reads `length` bytes at an offset, into a buffer that can be released with `returnBuffer`. Returns undefined if the
 * file ends first.
 */
export async function readExactly(
  handle: ReadableFile,
  at: number,
  length: number
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const bytes = takeBuffer(length)
  let totalRead = 0
  while (totalRead < length) {
    const { bytesRead } = await handle.read(bytes, totalRead, length - totalRead, at + totalRead)
    if (bytesRead === 0) return undefined
    totalRead += bytesRead
  }
  return bytes
}

/** For `catch`: turns the errors of a full disk into `disk-full`, and rethrows all others. */
export function asDiskError(cause: unknown): never {
  const { code = '', message } = cause as NodeJS.ErrnoException
  if (!DISK_FULL_CODES.includes(code)) throw cause
  throw new BlobError(
    BlobErrorCode.diskFull,
    `not enough disk space (${message}): free some space, or move SWARM_DATA_DIR`,
    { cause }
  )
}

/**
 * Returns the SHA-256 as hex digits, at 900 MB/s with hardware SHA instructions. Runs in the thread pool, at the cost
 * of a copy. Use it when reading whole files, to keep the main thread free.
 */
export async function sha256(bytes: Uint8Array<ArrayBuffer>): Promise<Digest> {
  if (isSmall(bytes.length)) return sha256Sync(bytes)
  return Buffer.from(await subtle.digest('SHA-256', bytes)).toString('hex')
}

/** Hashes synchronously, at 1 ms per MiB. This uses the least CPU for bytes that have just arrived. */
export function sha256Sync(bytes: Uint8Array): Digest {
  return hash('sha256', bytes)
}
