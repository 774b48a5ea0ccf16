/**
 * Serves a dataset from the requester's disk. A job's members read it chunk by chunk from the original files, and
 * nothing is copied.
 */
import { hash } from 'node:crypto'
import { closeSync, constants, fstatSync, openSync, readSync } from 'node:fs'
import { createAdaptiveRun } from '../../core/disk/file-calls.ts'
import { Bitfield } from '../blob/bitfield.ts'
import { hashChunks } from '../blob/chunker.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { isSmall, OpenFile, readExactly, sha256, sha256Sync } from '../blob/file-io.ts'
import type { Chunk, Manifest } from '../blob/manifest.ts'
import type { ServedBlob } from '../blob/source.ts'
import { DataError, DataErrorCode } from './errors.ts'
import { type FileStamp, type FoundFile, sameStamp, stampOf } from './scan.ts'

const adaptiveRun = createAdaptiveRun()

/** The location of a dataset file on disk. */
export interface PlacedFile extends Pick<FoundFile, 'isLocal'> {
  file: string
  /**
   * The start offset, if it is part of a larger file.
   * @default 0
   */
  start?: number
  /**
   * Its stamp when it was hashed, if that has only just happened. While it keeps this stamp, its chunks are sent without
   * hashing them again. Their receiver verifies them in any case.
   */
  hashedAs?: FileStamp | undefined
}

/**
 * A dataset that is served from its original files. Reading a changed file throws an error with the file's name, and
 * calls `onChanged` once per file.
 */
export class InPlaceSet implements ServedBlob {
  readonly root: string
  readonly files: readonly PlacedFile[]
  /** The dataset's manifest. */
  readonly sealed: Manifest
  onChanged: (file: string) => void = () => {}
  #have: Bitfield | undefined
  #changedFiles = new Set<string>()
  #forgetDigests: (file: string) => Promise<void>

  /**
   * @param files in the manifest's order
   * @param forgetDigests drops the stored digests of a changed file, so that the next run reads it again
   */
  constructor(
    root: string,
    manifest: Manifest,
    files: readonly PlacedFile[],
    forgetDigests: (file: string) => Promise<void> = async () => {}
  ) {
    this.root = root
    this.#forgetDigests = forgetDigests
    this.files = files
    this.sealed = manifest
  }

  async manifest(): Promise<Manifest> {
    return this.sealed
  }

  bitfield(): Bitfield {
    return (this.#have ??= Bitfield.full(this.sealed.chunks.length))
  }

  async read(index: number): Promise<Uint8Array | undefined> {
    const chunk = this.sealed.chunks[index]
    const location = chunk === undefined ? undefined : this.files[chunk.file]
    if (chunk === undefined || location === undefined) return undefined
    try {
      return await readChunk(location, chunk)
    } catch (error) {
      if (error instanceof BlobError && error.code === BlobErrorCode.changed) await this.#reportChange(location.file)
      throw error
    }
  }

  async #reportChange(file: string): Promise<void> {
    if (this.#changedFiles.has(file)) return
    this.#changedFiles.add(file)
    await this.#forgetDigests(file)
    this.onChanged(file)
  }
}

/**
 * Returns the digests of a file's chunks, as `hashChunks` does. Throws if the file's metadata no longer matches `stamp`
 * afterwards.
 * @throws DataError changed, unreadable
 */
export async function hashFile(
  { file, stamp, isLocal }: Pick<FoundFile, 'file' | 'stamp' | 'isLocal'>,
  chunkBytes: number,
  onChunk?: (bytes: Uint8Array) => void
): Promise<Uint8Array> {
  const whole = await readSmall({ file, isLocal }, 0, stamp.sizeBytes, stamp)
  if (whole !== undefined) {
    onChunk?.(whole)
    return hash('sha256', whole, 'buffer')
  }
  await using handle = await openFile(file, isLocal)
  const digests = await hashChunks(handle, stamp.sizeBytes, chunkBytes, 0, onChunk)
  if (digests === undefined || !sameStamp(stampOf(await handle.stat()), stamp)) throw changedError(file)
  return digests
}

/**
 * Reads one chunk of a file, and checks that it has not changed.
 * @throws BlobError changed; DataError unreadable
 */
async function readChunk({ file, start = 0, hashedAs, isLocal }: PlacedFile, chunk: Chunk): Promise<Uint8Array> {
  const small = await readSmall({ file, isLocal }, start + chunk.at, chunk.length)
  if (small !== undefined && sha256Sync(small) === chunk.sha256) return small
  try {
    await using handle = await openFile(file, isLocal)
    const bytes = await readExactly(handle, start + chunk.at, chunk.length)
    if (bytes === undefined) throw changedError(file)
    const isUntouched = hashedAs !== undefined && sameStamp(stampOf(await handle.stat()), hashedAs)
    if (!isUntouched && (await sha256(bytes)) !== chunk.sha256) throw changedError(file)
    return bytes
  } catch (error) {
    if (!(error instanceof DataError) || error.code !== DataErrorCode.changed) throw error
    throw new BlobError(BlobErrorCode.changed, error.message, { cause: error })
  }
}

/**
 * Reads a few bytes of a local file in one step, which halves the cost of a small file. Undefined if that does not
 * apply or fails, so that the usual way finds out why.
 * @param stamp what the file must still have afterwards
 */
function readSmall(
  { file, isLocal }: PlacedFile,
  at: number,
  length: number,
  stamp?: FileStamp
): Promise<Uint8Array | undefined> | undefined {
  if (isLocal !== true || length === 0 || !isSmall(length)) return undefined
  const read = (): Uint8Array | undefined => {
    const fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK)
    try {
      const bytes = Buffer.allocUnsafe(length)
      if (readSync(fd, bytes, 0, length, at) !== length) return undefined
      return stamp === undefined || sameStamp(stampOf(fstatSync(fd, { bigint: true })), stamp) ? bytes : undefined
    } finally {
      closeSync(fd)
    }
  }
  return adaptiveRun(read, async () => undefined).catch(() => undefined)
}

async function openFile(file: string, isLocal = false): Promise<OpenFile> {
  try {
    return await OpenFile.open(file, constants.O_RDONLY, { mayBlock: !isLocal })
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') throw changedError(file, 'it no longer exists')
    throw new DataError(DataErrorCode.unreadable, `${file} cannot be read: ${(cause as Error).message}`, { cause })
  }
}

function changedError(file: string, reason = 'its size, time or content differs'): DataError {
  return new DataError(
    DataErrorCode.changed,
    `${file} changed while it was read (${reason}): wait until nothing is writing to it, then run again`
  )
}
