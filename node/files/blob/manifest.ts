/**
 * The manifest of a blob: its files, and the SHA-256 of each of their chunks. The blob's address is the SHA-256 of the
 * encoded manifest. A manifest from another node is validated before use, since its paths become files. Functions that
 * reject one throw a `BlobError` with the code `manifest`.
 */
import { hash } from 'node:crypto'
import type { Blob, Digest } from '../../../protocol/messages/messages.ts'
import { wire } from '../../../proto/wire.ts'
import { parentOf, pathProblem, targetProblem } from '../archive/names.ts'
import { BlobError, BlobErrorCode } from './errors.ts'
import { omitUndefined } from '../../core/given.ts'

const MIB = 1024 * 1024

/**
 * Maximum size of a manifest's names and digests. Each chunk takes 40 bytes, so 1 MiB chunks suffice for 100 GiB. Larger blobs use
 * larger chunks.
 */
export const MAX_MANIFEST_BYTES: number = 4 * MIB
/** Maximum size of an encoded manifest, with its times, modes, directories and links. */
export const MAX_ENCODED_BYTES: number = 4 * MAX_MANIFEST_BYTES
/** The default and minimum chunk size. */
export const CHUNK_BYTES: number = MIB
/** The maximum chunk size, enough for 1.6 TiB. A chunk stays in memory until it is verified. */
export const MAX_CHUNK_BYTES: number = 16 * MIB
/** Slight overestimates of the encoded size of a chunk, and of a file without its path. */
const ENCODED_CHUNK_BYTES = 44
const ENCODED_FILE_BYTES = 24
/** The number of chunks that fit into a manifest. */
export const MAX_CHUNKS: number = MAX_MANIFEST_BYTES / 40
/** Limited because the folders are created in a lease before any data arrives. */
const MAX_FOLDERS = 100_000
/** More files than this do not fit into `MAX_MANIFEST_BYTES`. */
const MAX_NAMES = MAX_MANIFEST_BYTES / 8

/** One chunk: the unit that is transferred and verified. */
export interface Chunk {
  /** Index among the chunks of all files. */
  index: number
  /** Hex digits. Empty in a file that is only verified as a whole. */
  sha256: Digest
  /** In bytes, from 1 to `MAX_CHUNK_BYTES`. */
  length: number
  /** Index of its file. */
  file: number
  /** Offset in its file. */
  at: number
}

/** What a file or directory has besides its content. A model hub and a web server name neither. */
export interface Attributes {
  /** The modification time, in microseconds since the epoch. */
  mtimeUs?: number
  /** The permission bits. */
  mode?: number
}

/**
 * A directory, or with a `target` a symlink that stays in the blob. What a link leads to is also among the files, under
 * the link's name, for readers that have no links.
 */
export interface ManifestEntry extends Attributes {
  path: string
  target?: string
}

/** One file. An empty one has no chunks. */
export interface ManifestFile extends Attributes {
  /** Relative path with `/`; '' for the only file of a blob without names. */
  path: string
  sizeBytes: number
  /** Index of its first chunk. The others follow it. */
  firstChunk: number
  chunkCount: number
  /**
   * The digest of the whole file, set if the chunk digests are unknown, as for files from a model hub. The file is
   * verified when its last chunk arrives.
   */
  sha256?: Digest
  /**
   * Set for a file from an object store that provides no digests. Its bytes cannot be verified, so no other provider
   * may send them.
   */
  object?: { store: string; etag: string }
}

/** A validated manifest. `chunks` has the chunks of all files, in order. */
export interface Manifest {
  /** SHA-256 of `bytes` as hex digits: the blob's address. */
  digest: Digest
  /** The encoded manifest, as it is sent. */
  bytes: Uint8Array
  /** The display name. May be ''. */
  name: string
  sizeBytes: number
  files: readonly ManifestFile[]
  chunks: readonly Chunk[]
  entries?: readonly ManifestEntry[]
  /** The repository of a model hub that has the files, and its commit: `OWNER/MODEL@COMMIT`. Absent for other blobs. */
  hub?: string
  /** The origin of the bucket or web server that has the files, `#`, and the digest of their URL. */
  store?: string
}

/** A chunk as stored in the encoded manifest. */
export interface ManifestChunk {
  sha256: Uint8Array
  length: number
}

/** The input for building a manifest. */
export interface ManifestParts {
  name: string
  /** How the files were split into chunks, such as `fixed-1048576`. */
  chunker: string
  /** A file with a digest of its own is verified as a whole. */
  files: ReadonlyArray<
    | ({ path: string; chunks: readonly ManifestChunk[] } & Attributes)
    | { path: string; sizeBytes: number; sha256: Uint8Array }
    | ({ path: string; sizeBytes: number; etag: string } & Attributes)
  >
  entries?: readonly ManifestEntry[]
  hub?: string
  store?: string
}

/** Chunk size for files of these sizes: `CHUNK_BYTES`, doubled until the manifest fits. Throws `manifest`. */
export function chunkBytesFor(files: ReadonlyArray<{ path: string; sizeBytes: number }>): number {
  const overheadBytes = files.reduce((sum, { path }) => sum + ENCODED_FILE_BYTES + Buffer.byteLength(path), 512)
  for (let chunkBytes = CHUNK_BYTES; chunkBytes <= MAX_CHUNK_BYTES; chunkBytes *= 2) {
    const chunks = files.reduce((sum, { sizeBytes }) => sum + Math.ceil(sizeBytes / chunkBytes), 0)
    if (overheadBytes + chunks * ENCODED_CHUNK_BYTES <= MAX_MANIFEST_BYTES) return chunkBytes
  }
  throw new BlobError(
    BlobErrorCode.manifest,
    `${files.length} files are too many or too large for one manifest of ${MAX_MANIFEST_BYTES / MIB} MiB: pack small files into shards, or split it`
  )
}

/** Encodes and validates a manifest. Throws `manifest`. */
export function encodeBlobManifest({ name, chunker, files, entries, hub, store }: ManifestParts): Manifest {
  const rows = files.map((file) =>
    'sizeBytes' in file
      ? { ...file, chunks: [] }
      : { ...file, chunks: [...file.chunks], sizeBytes: totalLength(file.chunks) }
  )
  const sizeBytes = rows.reduce((total, row) => total + row.sizeBytes, 0)
  return decodeBlobManifest(
    wire.BlobManifest.encode({
      name,
      sizeBytes,
      chunker,
      files: rows,
      ...omitUndefined({ hub, store, entries: entries && [...entries] })
    }).finish()
  )
}

/** The digest that a manifest would have with only the names and contents of its files. Touching a file keeps it. */
export function contentDigestOf({ bytes }: Pick<Manifest, 'bytes'>): Digest {
  const decoded = wire.BlobManifest.decode(bytes)
  decoded.files = decoded.files.map(({ mtimeUs: _, mode: __, ...content }) => content)
  decoded.entries = []
  return hash('sha256', wire.BlobManifest.encode(decoded).finish())
}

/** Decodes and validates a manifest, and checks its digest if one is given. Throws `manifest`. */
export function decodeBlobManifest(bytes: Uint8Array, digest?: Digest): Manifest {
  if (bytes.length > MAX_ENCODED_BYTES)
    throw invalidManifestError(`it has ${bytes.length} bytes, and at most ${MAX_ENCODED_BYTES} are allowed`)
  const actualDigest = hash('sha256', bytes)
  if (digest !== undefined && digest !== actualDigest)
    throw invalidManifestError(`its digest is ${actualDigest}, but ${digest} was asked for`)
  const decoded = decode(bytes)
  const { name, hub, store } = decoded
  // Hub files can be shared between requesters, so they need digests, which store objects lack.
  if (hub !== '' && store !== '') throw invalidManifestError('it names both a hub and a store')
  const files: ManifestFile[] = []
  const chunks: Chunk[] = []
  for (const { path, sizeBytes, chunks: listedChunks, sha256: fileDigest, etag, mtimeUs, mode } of decoded.files) {
    const firstChunk = chunks.length
    const hasFileDigest = fileDigest.length === 32 && listedChunks.length === 0
    const isObject = store !== '' && etag !== '' && fileDigest.length + listedChunks.length === 0
    const hasNoChunkDigests = hasFileDigest || isObject
    const fileChunks = hasNoChunkDigests
      ? unverifiedChunks(sizeBytes, decoded.chunker, MAX_CHUNKS - firstChunk)
      : listedChunks
    let at = 0
    for (const { sha256, length } of fileChunks) {
      const isDigestValid = sha256.length === 32 || hasNoChunkDigests
      if (!isDigestValid || length < 1 || length > MAX_CHUNK_BYTES)
        throw invalidManifestError(`a chunk of '${path}' is not valid`)
      const index = chunks.length
      chunks.push({ index, sha256: hexOf(sha256), length, file: files.length, at })
      at += length
    }
    if (at !== sizeBytes) throw invalidManifestError(`'${path}' has ${sizeBytes} bytes, but its chunks have ${at}`)
    const file: ManifestFile = { path, sizeBytes, firstChunk, chunkCount: fileChunks.length }
    if (hasFileDigest) file.sha256 = hexOf(fileDigest)
    if (isObject) file.object = { store, etag }
    files.push(withAttributes(file, mtimeUs, mode))
  }
  if (chunks.length > MAX_CHUNKS) throw invalidManifestError('it has too many chunks')
  const entries = decoded.entries.map(({ path, target, mtimeUs, mode }) =>
    withAttributes<ManifestEntry>({ path, ...(target !== '' && { target }) }, mtimeUs, mode)
  )
  checkPaths(files, entries)
  const sizeBytes = files.reduce((total, file) => total + file.sizeBytes, 0)
  if (sizeBytes !== decoded.sizeBytes)
    throw invalidManifestError(`it announces ${decoded.sizeBytes} bytes, but its files have ${sizeBytes}`)
  return {
    digest: actualDigest,
    bytes,
    name,
    sizeBytes,
    files,
    chunks,
    ...(entries.length > 0 && { entries }),
    ...omitUndefined({ hub: hub || undefined, store: store || undefined })
  }
}

/** What a manifest without a hub or a store needs to be restored, in a fifth of its memory. */
export type PackedManifest = Pick<Manifest, 'digest' | 'bytes' | 'name' | 'sizeBytes'>

/** Decodes the manifest only once its files are read, which a provider that has them never causes. */
export function lazyManifest(packed: PackedManifest): Manifest {
  let decoded: Manifest | undefined
  const whole = (): Manifest => (decoded ??= decodeBlobManifest(packed.bytes))
  return {
    ...packed,
    get files() {
      return whole().files
    },
    get chunks() {
      return whole().chunks
    },
    get entries() {
      return whole().entries ?? []
    }
  }
}

/** A time for `utimes`. The nearest float often lies in the microsecond before, and would be read back as that. */
export function secondsOf(mtimeUs: number): number {
  const seconds = mtimeUs / 1e6
  return (seconds % 1) * 1e6 < mtimeUs % 1e6 ? (mtimeUs + 0.5) / 1e6 : seconds
}

function withAttributes<Entry extends Attributes>(entry: Entry, mtimeUs: number, mode: number): Entry {
  if (mtimeUs > 0 && Number.isSafeInteger(mtimeUs)) entry.mtimeUs = mtimeUs
  if (mode !== 0) entry.mode = mode & 0o777
  return entry
}

function hexOf(digest: Uint8Array): Digest {
  return (Buffer.isBuffer(digest) ? digest : Buffer.from(digest)).toString('hex')
}

/** Derives the fixed-size chunks of a file that has no chunk digests. Throws `manifest`. */
function unverifiedChunks(sizeBytes: number, chunker: string, maxChunks: number): ManifestChunk[] {
  const chunkBytes = Number(/^fixed-(\d{1,9})$/.exec(chunker)?.[1] ?? 0)
  if (chunkBytes < CHUNK_BYTES || chunkBytes > MAX_CHUNK_BYTES)
    throw invalidManifestError(`'${chunker}' is not a valid chunk size`)
  const count = Math.ceil(sizeBytes / chunkBytes)
  if (count > maxChunks) throw invalidManifestError('it has too many chunks')
  return Array.from({ length: count }, (_, index) => ({
    sha256: new Uint8Array(0),
    length: Math.min(chunkBytes, sizeBytes - index * chunkBytes)
  }))
}

/**
 * Derives the manifest of an unnamed single-chunk file from its digest and size, which saves a request. Returns
 * undefined for a larger file.
 */
export function impliedManifest(blob: Blob): Manifest | undefined {
  if (blob.sizeBytes > CHUNK_BYTES) return undefined
  const chunk = { sha256: new Uint8Array(Buffer.from(blob.sha256, 'hex')), length: blob.sizeBytes }
  const chunks = blob.sizeBytes === 0 ? [] : [chunk]
  return encodeBlobManifest({ name: '', chunker: fixedChunker(CHUNK_BYTES), files: [{ path: '', chunks }] })
}

/** The name of the fixed-size chunker. */
export function fixedChunker(chunkBytes: number): string {
  return `fixed-${chunkBytes}`
}

/** The chunks that cover bytes [start, end) of a file, as the first index and a count. */
export function chunksOf(
  manifest: Manifest,
  file: number,
  start: number,
  end: number
): { first: number; count: number } {
  const row = manifest.files[file]
  if (row === undefined || start >= Math.min(end, row.sizeBytes)) return { first: 0, count: 0 }
  const last = chunkIndexAt(manifest, row, Math.min(end, row.sizeBytes) - 1)
  const first = chunkIndexAt(manifest, row, start)
  return { first, count: last - first + 1 }
}

/** The index of the chunk that contains the byte at offset `at`. */
function chunkIndexAt({ chunks }: Manifest, { firstChunk, chunkCount }: ManifestFile, at: number): number {
  let low = firstChunk
  let high = firstChunk + chunkCount - 1
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (chunks[middle]!.at <= at) low = middle
    else high = middle - 1
  }
  return low
}

interface DecodedManifest {
  name: string
  sizeBytes: number
  chunker: string
  files: Array<
    {
      path: string
      sizeBytes: number
      chunks: ManifestChunk[]
      sha256: Uint8Array
      etag: string
    } & Required<Attributes>
  >
  entries: Array<Required<ManifestEntry>>
  hub: string
  store: string
}

function decode(bytes: Uint8Array): DecodedManifest {
  try {
    // The reader of a `Buffer` decodes names much faster.
    const message = wire.BlobManifest.decode(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
    return wire.BlobManifest.toObject(message, { defaults: true, longs: Number }) as DecodedManifest
  } catch (cause) {
    throw invalidManifestError('it is not a protobuf message', cause)
  }
}

/**
 * Checks the paths, which become files on somebody's disk. They must be relative and distinct, and no file may also be
 * a folder.
 */
function checkPaths(files: readonly ManifestFile[], entries: readonly ManifestEntry[]): void {
  if (files.length === 0) throw invalidManifestError('it has no files')
  if (files.length === 1 && files[0]?.path === '' && entries.length === 0) return
  if (Math.max(files.length, entries.length) > MAX_NAMES) throw invalidManifestError('it has too many names')
  for (const { path } of [...files, ...entries])
    if (pathProblem(path) !== undefined || /[\u0000-\u001f\u007f]/.test(path))
      throw invalidManifestError(`${JSON.stringify(path.slice(0, 100))} is not a relative path`)
  for (const { path, target } of entries)
    if (target !== undefined && targetProblem(path, target) !== undefined)
      throw invalidManifestError(`the link ${JSON.stringify(path)} leads outside`)
  const paths = new Set<string>()
  for (const { path } of files) {
    if (paths.has(path)) throw invalidManifestError(`${JSON.stringify(path)} appears twice`)
    paths.add(path)
  }
  const folders = new Set<string>()
  for (const path of [...paths, ...entries.map(({ path, target }) => (target === undefined ? `${path}/` : path))]) {
    for (let folder = parentOf(path); folder !== '' && !folders.has(folder); folder = parentOf(folder))
      folders.add(folder)
    if (folders.size > MAX_FOLDERS) throw invalidManifestError(`it has more than ${MAX_FOLDERS} directories`)
  }
  for (const folder of folders)
    if (paths.has(folder)) throw invalidManifestError(`${JSON.stringify(folder)} is both a file and a directory`)
}

function totalLength(chunks: ReadonlyArray<{ length: number }>): number {
  return chunks.reduce((total, { length }) => total + length, 0)
}

function invalidManifestError(reason: string, cause?: unknown): BlobError {
  return new BlobError(BlobErrorCode.manifest, `not a manifest: ${reason}`, { cause })
}
