/**
 * Fetches a file that is addressed by its content digest, such as an archive or an output. The chunk digests come from
 * one source's manifest and may be wrong, so the complete file is verified at the end. On a mismatch, that source's
 * manifest is not used again. A single-chunk file needs no manifest and takes one round trip.
 */
import { constants } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import type { Blob, Digest } from '../../../protocol/messages/messages.ts'
import { digestOfFile, writeAll } from '../../core/disk/file-bytes.ts'
import { Bitfield } from './bitfield.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import { trySources } from './fetch-manifest.ts'
import type { FetchEvent } from './fetch-types.ts'
import { fetchBlob } from './fetch.ts'
import { asDiskError, readExactly, sha256 } from './file-io.ts'
import type { BlobSource, ChunkTarget } from './source.ts'
import { chunkBytesFor, impliedManifest, type Manifest, decodeBlobManifest } from './manifest.ts'

/** What to fetch, from whom, and into which file. */
export interface FetchFileOptions {
  blob: Blob
  /** The manifest is requested from them sequentially, and chunks in parallel. */
  sources: readonly BlobSource[]
  /** The destination. Valid chunks that it already contains are kept. */
  file: string
  signal: AbortSignal
  /** A source is reported as banned only if it provably sent corrupt data. */
  onEvent?: (event: FetchEvent) => void
}

/**
 * Resolves when the file is complete and verified. Rejects with `BlobError`, the signal's reason, or a file system
 * error.
 */
export async function fetchFile(options: FetchFileOptions): Promise<void> {
  const { blob, signal } = options
  // Set for a single-chunk file, whose manifest follows from its digest and size.
  const implied = impliedManifest(blob)
  if (implied !== undefined) return await fetchInto(implied, options)
  await trySources(blob.sha256, options.sources, signal, async (manifestSource, sources) => {
    try {
      await fetchWithManifest(await requestManifest(manifestSource, blob, signal), manifestSource, {
        ...options,
        sources
      })
    } catch (error) {
      if (error instanceof WrongManifestError)
        options.onEvent?.({
          type: 'banned',
          source: manifestSource.id,
          index: 0,
          expected: blob.sha256,
          got: error.got
        })
      throw error
    }
  })
}

/**
 * Fetches using one source's manifest. `banned` events are deferred until the complete file is verified, since the
 * manifest itself may be wrong.
 */
async function fetchWithManifest(
  manifest: Manifest,
  manifestSource: BlobSource,
  options: FetchFileOptions
): Promise<void> {
  const deferredBans: FetchEvent[] = []
  const onEvent = (event: FetchEvent): void => {
    if (event.type === 'banned') deferredBans.push(event)
    else options.onEvent?.(event)
  }
  await fetchInto(manifest, { ...options, onEvent })
  const got = await digestOfFile(options.file)
  if (got !== options.blob.sha256) {
    await rm(options.file, { force: true })
    throw new WrongManifestError(manifestSource, options.blob, got)
  }
  for (const event of deferredBans) options.onEvent?.(event)
}

async function fetchInto(manifest: Manifest, { blob, file, ...options }: FetchFileOptions): Promise<void> {
  const into = await FileTarget.open(file, manifest)
  try {
    await fetchBlob({ manifest, address: blob.sha256, into, ...options }).done
  } finally {
    await into.close()
  }
}

async function requestManifest(source: BlobSource, blob: Blob, signal: AbortSignal): Promise<Manifest> {
  const manifest = decodeBlobManifest(await source.manifest(blob.sha256, signal))
  const { files, sizeBytes, chunks } = manifest
  if (sizeBytes !== blob.sizeBytes)
    throw new BlobError(
      BlobErrorCode.digest,
      `${source.id} has ${sizeBytes} bytes for ${blob.sha256}, expected ${blob.sizeBytes}`
    )
  // The chunk size is derived from the file size, so that all sources agree on it without coordination.
  const chunkBytes = chunkBytesFor([{ path: '', sizeBytes }])
  if (files.length !== 1 || chunks.some(({ index, at }) => at !== index * chunkBytes))
    throw new WrongManifestError(source, blob, manifest.digest)
  return manifest
}

/** A source's manifest does not match the requested file. */
class WrongManifestError extends BlobError {
  readonly got: Digest

  constructor({ id }: BlobSource, blob: Blob, got: Digest) {
    super(BlobErrorCode.digest, `the manifest of ${id} does not belong to ${blob.sha256}`)
    this.got = got
  }
}

/**
 * Writes a single-file blob, such as an archive, keeping any valid chunks already on disk. Created by
 * `FileTarget.open`. The file has mode 0600, and is created when the first chunk arrives.
 */
class FileTarget implements ChunkTarget {
  readonly have: Bitfield
  #path: string
  #manifest: Manifest
  #handle: Promise<FileHandle> | undefined

  private constructor(path: string, manifest: Manifest) {
    this.#path = path
    this.#manifest = manifest
    this.have = new Bitfield(manifest.chunks.length)
  }

  /** Opens the file and marks the chunks that pass verification as present. */
  static async open(path: string, manifest: Manifest): Promise<FileTarget> {
    const target = new FileTarget(path, manifest)
    const handle = await open(path, constants.O_RDWR).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error
      return undefined
    })
    if (handle === undefined && manifest.sizeBytes > 0) return target
    target.#handle = handle === undefined ? target.#create() : Promise.resolve(handle)
    await target.#verify(await target.#handle).catch(async (error: unknown) => {
      await target.close()
      throw error
    })
    return target
  }

  async write(index: number, bytes: Uint8Array): Promise<void> {
    const { at } = this.#manifest.chunks[index]!
    this.#handle ??= this.#create()
    await writeAll(await this.#handle, bytes, at).catch(asDiskError)
    this.have.set(index)
  }

  async close(): Promise<void> {
    await (await this.#handle)?.close()
  }

  async #create(): Promise<FileHandle> {
    return await open(this.#path, constants.O_RDWR | constants.O_CREAT, 0o600).catch(asDiskError)
  }

  async #verify(handle: FileHandle): Promise<void> {
    const { size } = await handle.stat()
    const { sizeBytes, chunks } = this.#manifest
    if (size > sizeBytes) await handle.truncate(sizeBytes)
    for (const { index, at, length, sha256: digest } of chunks) {
      if (at + length > size) return
      const bytes = await readExactly(handle, at, length)
      if (bytes !== undefined && (await sha256(bytes)) === digest) this.have.set(index)
    }
  }
}
