/**
 * A data set on its owner's disk. Members of a job read it chunk by chunk from the files where they are; nothing is
 * copied.
 */
import { type FileHandle, open } from 'node:fs/promises'
import { Bitfield } from '../blob/bitfield.ts'
import { hashChunks } from '../blob/chunker.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { readExactly, sha256 } from '../blob/file-io.ts'
import type { Chunk, Manifest } from '../blob/manifest.ts'
import type { Holding } from '../blob/source.ts'
import { DataError, DataErrorCode } from './errors.ts'
import { type FileStamp, sameStamp, stampOf } from './scan.ts'

/** Where a file of the set is. */
export interface PlacedFile {
  file: string
  /**
   * Where it begins, if it is a part of a larger file.
   * @default 0
   */
  start?: number
}

/** A reader of a changed file gets an error with the file's name, and `onChanged` is called once for each such file. */
export class InPlaceSet implements Holding {
  readonly root: string
  readonly files: readonly PlacedFile[]
  readonly sealed: Manifest
  onChanged: (file: string) => void = () => {}
  #have: Bitfield
  #changed = new Set<string>()
  #forget: (file: string) => Promise<void>

  /**
   * @param files in the manifest's order
   * @param forget drops the stored digests of a changed file, so that the next run reads it again
   */
  constructor(
    root: string,
    manifest: Manifest,
    files: readonly PlacedFile[],
    forget: (file: string) => Promise<void> = async () => {}
  ) {
    this.root = root
    this.#forget = forget
    this.files = files
    this.sealed = manifest
    this.#have = Bitfield.full(manifest.chunks.length)
  }

  async manifest(): Promise<Manifest> {
    return this.sealed
  }

  bitfield(): Bitfield {
    return this.#have
  }

  async read(index: number): Promise<Uint8Array | undefined> {
    const chunk = this.sealed.chunks[index]
    const placed = chunk === undefined ? undefined : this.files[chunk.file]
    if (chunk === undefined || placed === undefined) return undefined
    try {
      return await readChunk(placed.file, chunk, placed.start)
    } catch (error) {
      if (error instanceof BlobError && error.code === BlobErrorCode.changed) await this.#reportChange(placed.file)
      throw error
    }
  }

  async #reportChange(file: string): Promise<void> {
    if (this.#changed.has(file)) return
    this.#changed.add(file)
    await this.#forget(file)
    this.onChanged(file)
  }
}

/**
 * The digests of a file's chunks, as `hashChunks` gives them. The file must still have this stamp afterwards.
 * @throws DataError changed, unreadable
 */
export async function hashFile(file: string, stamp: FileStamp, chunkBytes: number): Promise<Uint8Array> {
  await using handle = await openFile(file)
  const digests = await hashChunks(handle, stamp.sizeBytes, chunkBytes)
  if (digests === undefined || !sameStamp(stampOf(await handle.stat({ bigint: true })), stamp)) throw changed(file)
  return digests
}

/**
 * Reads one chunk of a file and verifies it.
 * @param start where the chunks begin, if they are a part of the file
 * @throws BlobError changed; DataError unreadable
 */
async function readChunk(file: string, chunk: Chunk, start = 0): Promise<Uint8Array> {
  try {
    await using handle = await openFile(file)
    const bytes = await readExactly(handle, start + chunk.at, chunk.length)
    if (bytes === undefined || (await sha256(bytes)) !== chunk.sha256) throw changed(file)
    return bytes
  } catch (error) {
    if (!(error instanceof DataError) || error.code !== DataErrorCode.changed) throw error
    throw new BlobError(BlobErrorCode.changed, error.message, { cause: error })
  }
}

async function openFile(file: string): Promise<FileHandle> {
  try {
    return await open(file)
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') throw changed(file, 'it no longer exists')
    throw new DataError(DataErrorCode.unreadable, `${file} cannot be read: ${(cause as Error).message}`, { cause })
  }
}

function changed(file: string, how = 'its size, time or content differs'): DataError {
  return new DataError(
    DataErrorCode.changed,
    `${file} changed while it was read (${how}): wait until nothing is writing to it, then run again`
  )
}
