/**
 * Builds manifests of local files, with fixed-size chunks. Content-defined chunking would take seven times as long and
 * find no duplicate chunks, since outputs are compressed as a whole and datasets are write-once shards.
 */
import { open, stat } from 'node:fs/promises'
import pMap from 'p-map'
import type { Blob } from '../../../protocol/messages/messages.ts'
import type { ReadableFile } from '../../core/disk/file-bytes.ts'
import { Bitfield } from './bitfield.ts'
import { returnBuffer } from './buffer-pool.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import { readExactly, sha256 } from './file-io.ts'
import {
  type Attributes,
  chunkBytesFor,
  fixedChunker,
  impliedManifest,
  type Manifest,
  type ManifestChunk,
  type ManifestEntry,
  encodeBlobManifest
} from './manifest.ts'
import type { ServedBlob } from './source.ts'

/** Chunks that are read and hashed at the same time. This keeps the disk and two cores busy. */
const CONCURRENCY = 3
const DIGEST_BYTES = 32

/** A local file, and its path in the manifest. */
export interface SourceFile {
  path: string
  file: string
  /** The byte range to use, if it is only part of `file`. */
  part?: { start: number; sizeBytes: number }
  attributes?: Attributes
}

/**
 * Hashes files and lists their chunks. A single file with the path '' gives a manifest without names. Rejects with
 * `changed` if a file's size changes meanwhile, with `manifest` if there are too many or too large files, or with the
 * file system's error.
 * @param name the display name
 */
export async function buildManifest(
  files: readonly SourceFile[],
  name = '',
  signal?: AbortSignal,
  entries: readonly ManifestEntry[] = []
): Promise<Manifest> {
  const sized = await Promise.all(
    files.map(async ({ path, file, part, attributes }) => {
      const { size } = await stat(file)
      return { path, file, size, attributes, ...(part ?? { start: 0, sizeBytes: size }) }
    })
  )
  const chunkBytes = chunkBytesFor(sized)
  const rows: Array<{ path: string; chunks: ManifestChunk[] }> = []
  for (const { path, file, size, start, sizeBytes, attributes } of sized) {
    signal?.throwIfAborted()
    await using handle = await open(file, 'r')
    const digests = await hashChunks(handle, sizeBytes, chunkBytes, start)
    if (digests === undefined || (await handle.stat()).size !== size)
      throw new BlobError(BlobErrorCode.changed, `${file} changed while it was read: wait until it is fully written`)
    rows.push({ path, ...attributes, chunks: chunksFrom(digests, sizeBytes, chunkBytes) })
  }
  return encodeBlobManifest({ name, chunker: fixedChunker(chunkBytes), files: rows, entries })
}

/**
 * The SHA-256 digests of a file's chunks, concatenated. Undefined if the file is shorter than `sizeBytes`.
 * @param start the offset in the file at which to start
 * @param onChunk sees the chunks in order, while they are hashed
 */
export async function hashChunks(
  handle: ReadableFile,
  sizeBytes: number,
  chunkBytes: number,
  start = 0,
  onChunk: (bytes: Uint8Array) => void = () => {}
): Promise<Uint8Array | undefined> {
  const count = Math.ceil(sizeBytes / chunkBytes)
  const digests = Buffer.alloc(count * DIGEST_BYTES)
  let shown: Promise<unknown> = Promise.resolve()
  const hashChunk = async (index: number): Promise<boolean> => {
    const length = Math.min(chunkBytes, sizeBytes - index * chunkBytes)
    const reading = readExactly(handle, start + index * chunkBytes, length)
    const hashing = reading.then(async (read) => read && (await sha256(read)))
    shown = Promise.all([reading, shown]).then(([read]) => read && onChunk(read))
    const [bytes, digest] = await Promise.all([reading, hashing, shown])
    if (bytes === undefined || digest === undefined) return false
    digests.write(digest, index * DIGEST_BYTES, 'hex')
    returnBuffer(bytes)
    return true
  }
  if (count === 1) return (await hashChunk(0)) ? digests : undefined
  const indexes = Array.from({ length: count }, (_, index) => index)
  const wereRead = await pMap(indexes, hashChunk, { concurrency: CONCURRENCY })
  return wereRead.every(Boolean) ? digests : undefined
}

/** Splits the digests of `hashChunks`, and adds the length of each chunk. */
export function chunksFrom(digests: Uint8Array, sizeBytes: number, chunkBytes: number): ManifestChunk[] {
  return Array.from({ length: digests.length / DIGEST_BYTES }, (_, index) => ({
    sha256: digests.subarray(index * DIGEST_BYTES, (index + 1) * DIGEST_BYTES),
    length: Math.min(chunkBytes, sizeBytes - index * chunkBytes)
  }))
}

/**
 * An immutable local file that peers request by the digest of its content: an archive, an output, a log or a lock file.
 */
export class WholeFile implements ServedBlob {
  #file: string
  #blob: Blob
  #chunkBytes: number
  #manifest: Promise<Manifest> | undefined

  constructor(file: string, blob: Blob) {
    this.#file = file
    this.#blob = blob
    this.#chunkBytes = chunkBytesFor([{ path: '', sizeBytes: blob.sizeBytes }])
  }

  /** Builds the manifest once. A file of more than one chunk has to be read and hashed for this. */
  manifest(): Promise<Manifest> {
    const implied = impliedManifest(this.#blob)
    this.#manifest ??=
      implied === undefined ? buildManifest([{ path: '', file: this.#file }]) : Promise.resolve(implied)
    this.#manifest.catch(() => {
      this.#manifest = undefined
    })
    return this.#manifest
  }

  bitfield(): Bitfield {
    return Bitfield.full(Math.ceil(this.#blob.sizeBytes / this.#chunkBytes))
  }

  async read(index: number): Promise<Uint8Array | undefined> {
    const at = index * this.#chunkBytes
    const length = Math.min(this.#chunkBytes, this.#blob.sizeBytes - at)
    if (length <= 0) return undefined
    await using handle = await open(this.#file, 'r')
    return await readExactly(handle, at, length)
  }
}
