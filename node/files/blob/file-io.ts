/** Reads and writes whole ranges of files, with an error that says what to do if the disk is full. */
import { hash, subtle } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { takeBuffer } from './buffer-pool.ts'
import { BlobError, BlobErrorCode } from './errors.ts'

/** Errors of a full disk, an exhausted quota, or a file that is too large for its file system. */
const DISK_FULL_CODES = ['ENOSPC', 'EDQUOT', 'EFBIG']

/**
 * Reads `length` bytes at an offset, in a buffer that may go back to the pool with `returnBuffer`. Undefined if the
 * file ends before.
 */
export async function readExactly(
  handle: FileHandle,
  at: number,
  length: number
): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const bytes = takeBuffer(length)
  let have = 0
  while (have < length) {
    const { bytesRead } = await handle.read(bytes, have, length - have, at + have)
    if (bytesRead === 0) return undefined
    have += bytesRead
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

/** Below this size, the way to the thread pool takes longer than the hash. */
const SMALL_BYTES = 64 * 1024

/**
 * SHA-256 of chunks, as hex digits: 900 MB/s with the CPU's own instructions. Hashes in the thread pool, which copies the
 * bytes. For whoever reads whole files, so that the main thread stays free.
 */
export async function sha256(bytes: Uint8Array<ArrayBuffer>): Promise<Digest> {
  if (bytes.length < SMALL_BYTES) return sha256Now(bytes)
  return Buffer.from(await subtle.digest('SHA-256', bytes)).toString('hex')
}

/** Hashes at once, a millisecond for each MiB. This takes the least CPU for bytes that have just arrived. */
export function sha256Now(bytes: Uint8Array): Digest {
  return hash('sha256', bytes)
}
