/**
 * Fetches a file that is addressed by its content digest, such as an archive or an output. That digest suffices for a
 * new download from one source. To resume, or to tell which of several sources lies, chunk digests are needed too.
 * They come from one source's manifest and may be wrong. On a mismatch, that source's manifest is not used again.
 */
import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import type { Blob, Digest } from '../../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode } from '../errors.ts'
import { trySources } from '../fetch-manifest.ts'
import type { FetchEvent } from '../fetch-types.ts'
import { fetchBlob } from '../fetch.ts'
import { FileTarget } from './file-target.ts'
import type { BlobSource } from '../source.ts'
import {
  chunkBytesFor,
  decodeBlobManifest,
  encodeBlobManifest,
  fixedChunker,
  impliedManifest,
  type Manifest
} from '../manifest.ts'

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
  /**
   * Reads a large, new file while it arrives. The bytes end with an error unless the whole file is verified. The fetch
   * waits for the reader, and goes on if that fails: the caller then still has the file.
   */
  read?: ((bytes: AsyncIterable<Buffer>) => Promise<void>) | undefined
}

/**
 * Resolves when the file is complete and verified. Rejects with `BlobError`, the signal's reason, or a file system
 * error.
 */
export async function fetchFile(options: FetchFileOptions): Promise<void> {
  const { blob, file, signal } = options
  // Set for a single-chunk file, whose manifest follows from its digest and size.
  const implied = impliedManifest(blob)
  if (implied !== undefined) {
    await using into = await FileTarget.open(file, implied)
    return await fetchBlob({ ...options, manifest: implied, address: blob.sha256, into }).done
  }
  await trySources(blob.sha256, options.sources, signal, async (source, sources) => {
    const isNew = !existsSync(file)
    try {
      const manifest =
        isNew && sources.length === 1 ? withoutChunkDigests(blob) : await requestManifest(source, blob, signal)
      await fetchWithManifest(manifest, source, { ...options, sources, read: isNew ? options.read : undefined })
    } catch (error) {
      if (error instanceof WrongContentError)
        options.onEvent?.({ type: 'banned', source: source.id, index: 0, expected: blob.sha256, got: error.got })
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
  { blob, file, read, ...options }: FetchFileOptions
): Promise<void> {
  const deferredBans: FetchEvent[] = []
  const onEvent = (event: FetchEvent): void => {
    if (event.type === 'banned') deferredBans.push(event)
    else options.onEvent?.(event)
  }
  await using into = await FileTarget.open(file, manifest)
  const fetch = fetchBlob({ ...options, manifest, address: blob.sha256, into, onEvent })
  const verified = fetch.done.then(async () => {
    const got = await into.digest()
    if (got === blob.sha256) return
    await rm(file, { force: true })
    throw new WrongContentError(manifestSource, blob, got)
  })
  async function* arriving(): AsyncGenerator<Buffer> {
    for (const chunk of manifest.chunks) {
      await fetch.ensure(0, chunk.at, chunk.at + chunk.length)
      yield await into.read(chunk)
    }
    await verified
  }
  await Promise.allSettled([verified, read?.(arriving())])
  await verified
  for (const event of deferredBans) options.onEvent?.(event)
}

function withoutChunkDigests({ sha256, sizeBytes }: Blob): Manifest {
  const files = [{ path: '', sizeBytes, sha256: Buffer.from(sha256, 'hex') }]
  return encodeBlobManifest({ name: '', chunker: fixedChunker(chunkBytesFor(files)), files })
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
    throw new WrongContentError(source, blob, manifest.digest)
  return manifest
}

/** A source's manifest or bytes do not match the requested file. */
class WrongContentError extends BlobError {
  readonly got: Digest

  constructor({ id }: BlobSource, blob: Blob, got: Digest) {
    super(BlobErrorCode.digest, `what ${id} has sent does not belong to ${blob.sha256}`)
    this.got = got
  }
}
