/**
 * A web server, such as a model hub or container registry, as a source of blob chunks in addition to the job's other
 * members.
 */
import { addAbortListener } from 'node:events'
import { addAbortSignal, type Readable } from 'node:stream'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Bitfield } from '../blob/bitfield.ts'
import { ByteReader } from '../blob/byte-reader.ts'
import { BlobError, BlobErrorCode, sourceError } from '../blob/errors.ts'
import {
  chunkBytesFor,
  fixedChunker,
  type Manifest,
  type ManifestFile,
  type ManifestParts,
  encodeBlobManifest
} from '../blob/manifest.ts'
import type { BlobSource, ReceivedChunk, WantedChunk } from '../blob/source.ts'
import { gunzipped } from './content-encoding.ts'
import { Spool } from './spool.ts'
import { STALLED, type WebResponse, type WebClient, type WebRequest } from './web-client.ts'

/** Consecutive chunks of one file, fetched in a single request. */
interface ChunkRange {
  file: number
  start: number
  end: number
  chunks: WantedChunk[]
}

/** Hooks for servers that may return a different version or encoding of a file than the manifest lists. */
export interface ResponseRules {
  /** Sends the request, in place of `WebClient.get`. */
  get: (url: string | URL, request: WebRequest, file: ManifestFile) => Promise<WebResponse>
  /** Returns an error if the response is unacceptable. */
  check: (response: WebResponse, file: ManifestFile) => Error | undefined
  /** Whether the response must be decompressed to match the manifest. */
  needsGunzip: (response: WebResponse, file: ManifestFile) => boolean
}

export class WebSource implements BlobSource {
  readonly id: string
  readonly isComplete = true
  hasTimedOut = false
  readonly #server: WebClient
  readonly #manifest: Manifest
  readonly #rules: ResponseRules | undefined
  readonly #urlOf: (file: ManifestFile) => string
  /**
   * Cached redirect targets, by file index. Servers rate-limit the requests that return these signed URLs, and each URL
   * is valid for about an hour. A promise resolves with undefined if its request fails.
   */
  readonly #redirectUrls = new Map<number, Promise<URL | undefined>>()
  /** Files that the server sent in full despite a range request. */
  readonly #spools = new Map<number, Spool>()

  /** @param urlOf the address of a file on the server itself */
  constructor(server: WebClient, manifest: Manifest, urlOf: (file: ManifestFile) => string, rules?: ResponseRules) {
    this.#rules = rules
    this.id = server.name
    this.#server = server
    this.#manifest = manifest
    this.#urlOf = urlOf
  }

  get waitsFor(): string | undefined {
    return this.#server.waitsFor
  }

  async manifest(): Promise<Uint8Array> {
    return this.#manifest.bytes
  }

  async have(): Promise<Uint8Array> {
    return Bitfield.full(this.#manifest.chunks.length).bytes
  }

  async *read(_: Digest, chunks: readonly WantedChunk[], signal: AbortSignal): AsyncGenerator<ReceivedChunk> {
    for (const chunkRange of this.#coalesce(chunks)) {
      try {
        const source = await this.#open(chunkRange, signal)
        if (!(source instanceof Spool)) yield* this.#chunksOf(addAbortSignal(signal, source), chunkRange)
        else
          for (const { index, length, skipBytes = 0 } of chunkRange.chunks)
            yield { index, bytes: await source.read(this.#manifest.chunks[index]!.at + skipBytes, length, signal) }
      } catch (error) {
        this.hasTimedOut = (error as NodeJS.ErrnoException).code === STALLED
        throw sourceError(error, this.id, signal)
      }
    }
  }

  /** Stops the full-file downloads, which outlive their readers. */
  close(): void {
    for (const spool of this.#spools.values()) spool.close()
  }

  #coalesce(chunks: readonly WantedChunk[]): ChunkRange[] {
    const ranges: ChunkRange[] = []
    for (const chunk of chunks) {
      const { file, at: chunkAt } = this.#manifest.chunks[chunk.index]!
      const at = chunkAt + (chunk.skipBytes ?? 0)
      const last = ranges.at(-1)
      if (last?.file === file && last.end === at) {
        last.chunks.push(chunk)
        last.end += chunk.length
      } else ranges.push({ file, start: at, end: at + chunk.length, chunks: [chunk] })
    }
    return ranges
  }

  /**
   * Reuses the cached redirect URL until it fails. Then one request goes to the server again, and the others wait for
   * it.
   */
  async #open(chunkRange: ChunkRange, signal: AbortSignal): Promise<Readable | Spool> {
    const { file } = chunkRange
    for (
      let cachedUrl = this.#redirectUrls.get(file);
      cachedUrl !== undefined;
      cachedUrl = this.#redirectUrls.get(file)
    ) {
      const redirectUrl = await cachedUrl
      const spool = this.#spools.get(file)
      if (spool !== undefined) return spool
      const response = redirectUrl && (await this.#get(redirectUrl, chunkRange, signal).catch(() => undefined))
      if (response !== undefined && response.status < 400) return this.#accept(response, chunkRange)
      response?.body.destroy()
      signal.throwIfAborted()
      if (this.#redirectUrls.get(file) === cachedUrl) this.#redirectUrls.delete(file)
    }
    const { promise, resolve } = Promise.withResolvers<URL | undefined>()
    this.#redirectUrls.set(file, promise)
    try {
      const response = await this.#get(this.#urlOf(this.#manifest.files[file]!), chunkRange, signal)
      resolve(response.status < 400 ? response.url : undefined)
      return this.#accept(response, chunkRange)
    } finally {
      resolve(undefined)
    }
  }

  /**
   * The signal applies only until the response begins, so that a full-file download continues for the other readers.
   */
  async #get(url: string | URL, chunkRange: ChunkRange, signal: AbortSignal): Promise<WebResponse> {
    signal.throwIfAborted()
    const controller = new AbortController()
    using _ = addAbortListener(signal, () => controller.abort(signal.reason))
    const range = this.#isEntireFile(chunkRange) ? undefined : { start: chunkRange.start, end: chunkRange.end }
    const request = { range, signal: controller.signal }
    return await (this.#rules?.get(url, request, this.#manifest.files[chunkRange.file]!) ??
      this.#server.get(url, request))
  }

  #isEntireFile({ file, start, end }: ChunkRange): boolean {
    return start === 0 && end === this.#manifest.files[file]!.sizeBytes
  }

  /** Returns the stream or spool to read the chunks from. Throws if the response does not contain them. */
  #accept(response: WebResponse, chunkRange: ChunkRange): Readable | Spool {
    const { status, body, url } = response
    const manifestFile = this.#manifest.files[chunkRange.file]!
    const { path, sizeBytes } = manifestFile
    const [, sentRange] = /^bytes (\d+-\d+)\/(\d+|\*)$/.exec(body.headers['content-range'] ?? '') ?? []
    const isRange = status === 206 && sentRange === `${chunkRange.start}-${chunkRange.end - 1}`
    const problem = this.#rules?.check(response, manifestFile)
    if (problem !== undefined || (!isRange && status !== 200)) {
      body.destroy()
      throw problem ?? httpStatusError(this.id, path, status, url.host === new URL(this.#urlOf(manifestFile)).host)
    }
    const needsGunzip = this.#rules?.needsGunzip(response, manifestFile) === true
    const total = needsGunzip ? undefined : announcedBytes(response)
    if (total !== undefined && total !== sizeBytes) {
      body.destroy()
      throw new BlobError(BlobErrorCode.refused, `${this.id} has ${total} bytes for ${path}, and lists ${sizeBytes}`)
    }
    const content = needsGunzip ? gunzipped(body) : body
    if (isRange || this.#isEntireFile(chunkRange)) return content
    return this.#spool(chunkRange.file, content, total === undefined && manifestFile.object !== undefined)
  }

  /**
   * Splits a response body into chunks. The last chunk is held back until the response ends. For a file from an object
   * store (`object`), all chunks are held back: it has no digests, so only its total length can be verified.
   */
  async *#chunksOf(body: Readable, { file, start, end, chunks }: ChunkRange): AsyncGenerator<ReceivedChunk> {
    const { path, object } = this.#manifest.files[file]!
    try {
      const reader = new ByteReader(withExactLength(body, end - start, this.id, path))
      const pendingChunks: ReceivedChunk[] = []
      for (const { index, length } of chunks) {
        if (object === undefined) yield* pendingChunks.splice(0)
        pendingChunks.push({ index, bytes: await reader.bytes(length) })
      }
      await reader.end()
      yield* pendingChunks
    } finally {
      // If the body has been fully read, this leaves the connection open.
      body.destroy()
    }
  }

  #spool(file: number, body: Readable, waitsForEnd: boolean): Spool {
    const existing = this.#spools.get(file)
    if (existing !== undefined) {
      body.destroy()
      return existing
    }
    const { path, sizeBytes } = this.#manifest.files[file]!
    const onClosed = (): void => {
      body.destroy()
      this.#spools.delete(file)
      // Ensures that only one request downloads the full file again.
      this.#redirectUrls.delete(file)
    }
    const pieces = withExactLength(body, sizeBytes, this.id, path)
    const spool = new Spool(pieces, { dir: this.#server.spoolDir, sizeBytes, waitsForEnd, onClosed })
    this.#spools.set(file, spool)
    return spool
  }
}

/** The size of the complete file, if the response states it. */
export function announcedBytes({ status, body: { headers } }: WebResponse): number | undefined {
  const size = status === 206 ? /\/(\d+)$/.exec(headers['content-range'] ?? '')?.[1] : headers['content-length']
  return size === undefined ? undefined : Number(size)
}

/** Yields the body, and throws if its length differs. Only a body that is too short is worth a retry. */
async function* withExactLength(body: Readable, length: number, server: string, path: string): AsyncGenerator<Buffer> {
  const description = `the ${length} bytes that it announced for ${path}`
  let count = 0
  for await (const piece of body as AsyncIterable<Buffer>) {
    count += piece.length
    if (count > length)
      throw new BlobError(BlobErrorCode.refused, `${server} sends more than ${description}: check that server`)
    yield piece
  }
  if (count < length) throw new BlobError(BlobErrorCode.cut, `${server} sends only ${count} of ${description}`)
}

/** A refusal by the server itself is permanent. Errors from its redirect targets may be temporary. */
function httpStatusError(server: string, path: string, status: number, isFromOriginalHost: boolean): BlobError {
  const description = `${server} answers ${status} for ${path}`
  if (isFromOriginalHost && (status === 401 || status === 403 || status === 404))
    return new BlobError(BlobErrorCode.refused, `${description}: this provider cannot download it`)
  return new BlobError(BlobErrorCode.busy, description)
}

/** With smaller chunks, the overhead per request would exceed the transfer time. */
export const MIN_CHUNK_BYTES: number = 4 * 1024 * 1024

export interface ListedFile {
  path: string
  sizeBytes: number
  sha256: Uint8Array
}

/**
 * Builds a manifest for files on a web server that provides only whole-file digests.
 * @param hub the files' location, as recorded in the manifest
 */
export function manifestForListedFiles(listed: readonly ListedFile[], name: string, hub: string): Manifest {
  const chunkBytes = Math.max(MIN_CHUNK_BYTES, chunkBytesFor(listed))
  const files: ManifestParts['files'] = listed.map(({ path, sizeBytes, sha256 }) =>
    // For a single-chunk file, the file's digest is also the chunk's.
    sizeBytes > chunkBytes
      ? { path, sizeBytes, sha256 }
      : { path, chunks: sizeBytes === 0 ? [] : [{ sha256, length: sizeBytes }] }
  )
  return encodeBlobManifest({ name, chunker: fixedChunker(chunkBytes), files, hub })
}
