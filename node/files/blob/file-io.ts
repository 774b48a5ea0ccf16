/** Helpers for blob files: exact reads, hashing, and an actionable error for a full disk. */
import { hash, subtle } from 'node:crypto'
import type { Digest } from '../../../protocol/messages/messages.ts'
import type { ReadableFile } from '../../core/disk/file-bytes.ts'
import { takeBuffer } from './buffer-pool.ts'
import { BlobError, BlobErrorCode } from './errors.ts'

/** Errors of a full disk, an exhausted quota, or a file that is too large for its file system. */
const DISK_FULL_CODES = ['ENOSPC', 'EDQUOT', 'EFBIG']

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

/** Below this size, dispatching to the thread pool takes longer than reading, writing or hashing. */
const SMALL_BYTES = 64 * 1024

export function isSmall(bytes: number): boolean {
  return bytes < SMALL_BYTES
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
