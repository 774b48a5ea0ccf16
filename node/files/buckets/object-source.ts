/** Reads objects through expiring URLs, and accepts only the versions listed in the manifest. */
import { hash } from 'node:crypto'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { sha256Sync } from '../blob/file-io.ts'
import type { Manifest, ManifestFile } from '../blob/manifest.ts'
import type { ReceivedChunk, WantedChunk } from '../blob/source.ts'
import { MAX_REQUEST_LINKS } from '../blob/wire.ts'
import { ACCEPT_GZIP, isGzipped } from '../web/content-encoding.ts'
import type { WebResponse, WebClient } from '../web/web-client.ts'
import { type ResponseRules, announcedBytes, WebSource } from '../web/web-source.ts'

/** How long a presigned URL is valid. */
export const PRESIGNED_URL_TTL_MS = 3_600_000

/** Returns the URLs of the given files of a manifest. */
export type FileUrlFetcher = (files: readonly number[], signal: AbortSignal) => Promise<string[]>

/**
 * Shortens an ETag to 66 bits of its hash, so that more objects fit into a manifest. Returns '' for a weak ETag, which
 * can stay the same when the bytes change.
 */
export function etagOf(text = ''): string {
  const etag = text.replaceAll('"', '')
  return etag === '' || text.startsWith('W/') ? '' : hash('sha256', etag, 'base64').slice(0, 11)
}

/**
 * Appended to the listed ETags of a store that decompresses objects on the fly. It is part of the listing's digest,
 * which reruns compare.
 */
export const TRANSCODED_MARK = '~'

function isSameEtag(listedEtag: string, header: string | undefined): boolean {
  return listedEtag.replace(TRANSCODED_MARK, '') === etagOf(header)
}

export class ObjectSource extends WebSource {
  readonly #manifest: Manifest
  readonly #fetchUrls: FileUrlFetcher
  readonly #urls: Map<ManifestFile, string>
  /** Batched URL requests, keyed by the index of their first file. */
  readonly #batches = new Map<number, Promise<void>>()

  constructor(server: WebClient, manifest: Manifest, links: FileUrlFetcher) {
    const urls = new Map<ManifestFile, string>()
    super(server, manifest, (file) => urls.get(file) ?? '', {
      get: withEncodingNegotiation(server),
      check: checkResponse,
      needsGunzip
    })
    this.#manifest = manifest
    this.#fetchUrls = links
    this.#urls = urls
  }

  override async *read(
    address: Digest,
    chunks: readonly WantedChunk[],
    signal: AbortSignal
  ): AsyncGenerator<ReceivedChunk> {
    const { files, chunks: allChunks } = this.#manifest
    for (let doneCount = 0, doneAtRenewal = -1; doneCount < chunks.length; ) {
      try {
        const rest = chunks.slice(doneCount)
        for (const { index } of rest) await this.#ensureUrl(allChunks[index]!.file, signal)
        for await (const chunk of super.read(address, rest, signal)) {
          const { sha256, file } = allChunks[chunk.index]!
          if (sha256 !== '' && sha256 !== sha256Sync(chunk.bytes!)) throw changedError(files[file]!)
          doneCount += 1
          yield chunk
        }
      } catch (error) {
        // The URL may just have expired, so renew it and retry once.
        if (doneAtRenewal === doneCount || (error as BlobError).code !== BlobErrorCode.refused) throw error
        doneAtRenewal = doneCount
        this.#batches.clear()
      }
    }
  }

  async #ensureUrl(file: number, signal: AbortSignal): Promise<void> {
    const first = file - (file % MAX_REQUEST_LINKS)
    const batch = this.#batches.get(first) ?? this.#requestUrlBatch(first, signal)
    this.#batches.set(first, batch)
    await batch.catch((error: unknown) => {
      this.#batches.delete(first)
      throw error
    })
  }

  async #requestUrlBatch(first: number, signal: AbortSignal): Promise<void> {
    const files = this.#manifest.files.slice(first, first + MAX_REQUEST_LINKS)
    const indices = files.map((_, at) => first + at)
    const urls = await this.#fetchUrls(indices, signal)
    for (const [at, file] of files.entries()) this.#urls.set(file, urls[at] ?? '')
  }
}

/**
 * Requests the encoding that the manifest lists. Some stores decompress an object unless the client accepts gzip, and
 * others compress it if the client does, so no single header works for all.
 */
function withEncodingNegotiation(server: WebClient): ResponseRules['get'] {
  const storedAsGzip = new Set<ManifestFile>()
  return async (url, request, file) => {
    const gzipRequest = { ...request, headers: ACCEPT_GZIP }
    const first = await server.get(url, storedAsGzip.has(file) ? gzipRequest : request)
    if (![200, 206, 416].includes(first.status) || matchesListing(first, file)) return first
    if (file.object === undefined && first.status === 200) return first
    first.body.destroy()
    if (file.object !== undefined) {
      const second = await server.get(url, gzipRequest)
      if (matchesListing(second, file)) storedAsGzip.add(file)
      if (matchesListing(second, file) || second.status >= 500) return second
      second.body.destroy()
      if (second.status === 206 && hasListedEtag(second, file) && 'content-encoding' in second.body.headers)
        return await server.get(url, { ...gzipRequest, range: undefined })
    }
    // Drop the range: only the whole file can be decompressed, or reveals its size.
    return await server.get(url, hasListedEtag(first, file) ? { ...request, range: undefined } : request)
  }
}

/** The manifest lists a bucket object by its stored bytes, and any other file by its decompressed content. */
function needsGunzip({ body }: WebResponse, { object, path }: ManifestFile): boolean {
  return object === undefined && isGzipped(body, path)
}

function hasListedEtag({ body }: WebResponse, { object }: ManifestFile): boolean {
  return object === undefined || isSameEtag(object.etag, body.headers.etag)
}

function matchesListing(response: WebResponse, file: ManifestFile): boolean {
  const hasSize = response.status < 300 && announcedBytes(response) === file.sizeBytes
  return hasSize && hasListedEtag(response, file) && !needsGunzip(response, file)
}

function checkResponse(response: WebResponse, file: ManifestFile): BlobError | undefined {
  const { status, body, url } = response
  if (status === 404 || status === 410) return changedError(file, 'was deleted')
  if (status === 416) return changedError(file)
  if (status === 400 || status === 401 || status === 403)
    return new BlobError(
      BlobErrorCode.refused,
      `${url.host} answers ${status} for ${file.path}: the credentials or the URL have expired, or do not allow reading it, or it is archived; \`swarm data login\` renews the keys of a bucket`
    )
  if (status >= 300 || needsGunzip(response, file)) return undefined
  if (hasListedEtag(response, file) && (announcedBytes(response) ?? file.sizeBytes) === file.sizeBytes) return undefined
  if (file.object === undefined || !isSameEtag(file.object.etag, body.headers.etag?.replace(/^W\//, '')))
    return changedError(file)
  return new BlobError(
    BlobErrorCode.refused,
    `${url.host} sends ${file.path} with another size or encoding than it lists: download it, and pass its path`
  )
}

function changedError({ path }: ManifestFile, verb = 'changed'): BlobError {
  return new BlobError(BlobErrorCode.changed, `${path} ${verb} on its server after the job was submitted; run again`)
}
