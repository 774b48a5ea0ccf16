/** Reads objects by URLs that expire, and accepts only the versions that their manifest lists. */
import { hash } from 'node:crypto'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { sha256Now } from '../blob/file-io.ts'
import type { Manifest, ManifestFile } from '../blob/manifest.ts'
import type { ReceivedChunk, WantedChunk } from '../blob/source.ts'
import { MAX_REQUEST_LINKS } from '../blob/wire.ts'
import { ACCEPT_GZIP, isGzipped } from '../web/content-encoding.ts'
import type { WebAnswer, WebClient } from '../web/web-client.ts'
import { type AnswerRules, announcedBytes, WebSource } from '../web/web-source.ts'

/** How long a presigned URL is valid. */
export const LINK_MS = 3_600_000

/** The URLs of these files of a manifest. */
export type Links = (files: readonly number[], signal: AbortSignal) => Promise<string[]>

/** 66 bits of its digest, so that a manifest has room for more objects. Empty for a weak ETag, which can stay the same when bytes change. */
export function etagOf(text = ''): string {
  const etag = text.replaceAll('"', '')
  return etag === '' || text.startsWith('W/') ? '' : hash('sha256', etag, 'base64').slice(0, 11)
}

/**
 * Follows the listed ETags of a store that decompresses objects. Providers of release 0.4.0 would cut those off. With
 * this mark they recognize neither the store's answer nor their cached copy, and ask the requester.
 */
export const TRANSCODED_MARK = '~'

function isSameEtag(listed: string, header: string | undefined): boolean {
  return listed.replace(TRANSCODED_MARK, '') === etagOf(header)
}

export class ObjectSource extends WebSource {
  readonly #manifest: Manifest
  readonly #links: Links
  readonly #urls: Map<ManifestFile, string>
  /** The requests for URLs, by their first file. */
  readonly #batches = new Map<number, Promise<void>>()

  constructor(server: WebClient, manifest: Manifest, links: Links) {
    const urls = new Map<ManifestFile, string>()
    super(server, manifest, (file) => urls.get(file) ?? '', {
      get: negotiating(server),
      check: checkAnswer,
      needsGunzip
    })
    this.#manifest = manifest
    this.#links = links
    this.#urls = urls
  }

  override async *read(
    address: Digest,
    chunks: readonly WantedChunk[],
    signal: AbortSignal
  ): AsyncGenerator<ReceivedChunk> {
    const { files, chunks: listed } = this.#manifest
    for (let done = 0, renewedAt = -1; done < chunks.length; ) {
      try {
        const rest = chunks.slice(done)
        for (const { index } of rest) await this.#link(listed[index]!.file, signal)
        for await (const chunk of super.read(address, rest, signal)) {
          const { sha256, file } = listed[chunk.index]!
          if (sha256 !== '' && sha256 !== sha256Now(chunk.bytes!)) throw changed(files[file]!)
          done += 1
          yield chunk
        }
      } catch (error) {
        // A refused URL may only have expired.
        if (renewedAt === done || (error as BlobError).code !== BlobErrorCode.refused) throw error
        renewedAt = done
        this.#batches.clear()
      }
    }
  }

  async #link(file: number, signal: AbortSignal): Promise<void> {
    const first = file - (file % MAX_REQUEST_LINKS)
    const batch = this.#batches.get(first) ?? this.#askForBatch(first, signal)
    this.#batches.set(first, batch)
    await batch.catch((error: unknown) => {
      this.#batches.delete(first)
      throw error
    })
  }

  async #askForBatch(first: number, signal: AbortSignal): Promise<void> {
    const files = this.#manifest.files.slice(first, first + MAX_REQUEST_LINKS)
    const indices = files.map((_, at) => first + at)
    const urls = await this.#links(indices, signal)
    for (const [at, file] of files.entries()) this.#urls.set(file, urls[at] ?? '')
  }
}

/**
 * Asks for the encoding that was listed. Some stores decompress an object unless the client accepts gzip, and others
 * compress it if the client does, so no one header suits all.
 */
function negotiating(server: WebClient): AnswerRules['get'] {
  const storedAsGzip = new Set<ManifestFile>()
  return async (url, request, file) => {
    const asGzip = { ...request, headers: ACCEPT_GZIP }
    const first = await server.get(url, storedAsGzip.has(file) ? asGzip : request)
    if (![200, 206, 416].includes(first.status) || isAsListed(first, file)) return first
    if (file.object === undefined && first.status === 200) return first
    first.body.destroy()
    if (file.object !== undefined) {
      const second = await server.get(url, asGzip)
      if (isAsListed(second, file)) storedAsGzip.add(file)
      if (isAsListed(second, file) || second.status >= 500) return second
      second.body.destroy()
      if (second.status === 206 && hasListedEtag(second, file) && 'content-encoding' in second.body.headers)
        return await server.get(url, { ...asGzip, range: undefined })
    }
    // Only the whole file can be decompressed, or shows its size.
    return await server.get(url, hasListedEtag(first, file) ? { ...request, range: undefined } : request)
  }
}

/** An object is listed as it is stored, and a file with digests by its content. */
function needsGunzip({ body }: WebAnswer, { object, path }: ManifestFile): boolean {
  return object === undefined && isGzipped(body, path)
}

function hasListedEtag({ body }: WebAnswer, { object }: ManifestFile): boolean {
  return object === undefined || isSameEtag(object.etag, body.headers.etag)
}

function isAsListed(answer: WebAnswer, file: ManifestFile): boolean {
  const hasSize = answer.status < 300 && announcedBytes(answer) === file.sizeBytes
  return hasSize && hasListedEtag(answer, file) && !needsGunzip(answer, file)
}

function checkAnswer(answer: WebAnswer, file: ManifestFile): BlobError | undefined {
  const { status, body, url } = answer
  if (status === 404 || status === 410) return changed(file, 'was deleted')
  if (status === 416) return changed(file)
  if (status === 400 || status === 401 || status === 403)
    return new BlobError(
      BlobErrorCode.refused,
      `${url.host} answers ${status} for ${file.path}: the credentials or the URL have expired, or do not allow reading it, or it is archived; \`swarm data login\` renews the keys of a bucket`
    )
  if (status >= 300 || needsGunzip(answer, file)) return undefined
  if (hasListedEtag(answer, file) && (announcedBytes(answer) ?? file.sizeBytes) === file.sizeBytes) return undefined
  if (file.object === undefined || !isSameEtag(file.object.etag, body.headers.etag?.replace(/^W\//, '')))
    return changed(file)
  return new BlobError(
    BlobErrorCode.refused,
    `${url.host} sends ${file.path} with another size or encoding than it lists: download it, and pass its path`
  )
}

function changed({ path }: ManifestFile, how = 'changed'): BlobError {
  return new BlobError(BlobErrorCode.changed, `${path} ${how} on its server after the job was submitted; run again`)
}
