/** Reads objects by URLs that expire, and accepts only the versions that their manifest lists. */
import { hash } from 'node:crypto'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { sha256Now } from '../blob/file-io.ts'
import type { Manifest, ManifestFile } from '../blob/manifest.ts'
import type { ReceivedChunk, WantedChunk } from '../blob/source.ts'
import { MAX_REQUEST_LINKS } from '../blob/wire.ts'
import type { WebAnswer, WebClient } from '../web/web-client.ts'
import { WebSource } from '../web/web-source.ts'

/** How long a presigned URL is valid. */
export const LINK_MS = 3_600_000

/** The URLs of these files of a manifest. */
export type Links = (files: readonly number[], signal: AbortSignal) => Promise<string[]>

/** 66 bits of its digest, so that a manifest has room for more objects. Empty for a weak ETag, which can stay the same when bytes change. */
export function etagOf(text = ''): string {
  const etag = text.replaceAll('"', '')
  return etag === '' || text.startsWith('W/') ? '' : hash('sha256', etag, 'base64').slice(0, 11)
}

export class ObjectSource extends WebSource {
  readonly #manifest: Manifest
  readonly #links: Links
  readonly #urls: Map<ManifestFile, string>
  /** The requests for URLs, by their first file. */
  readonly #batches = new Map<number, Promise<void>>()

  constructor(server: WebClient, manifest: Manifest, links: Links) {
    const urls = new Map<ManifestFile, string>()
    super(server, manifest, (file) => urls.get(file) ?? '', checkAnswer)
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

function checkAnswer({ status, body: { headers }, url }: WebAnswer, file: ManifestFile): BlobError | undefined {
  if (status === 404 || status === 410) return changed(file, 'was deleted')
  if (status === 416) return changed(file)
  if (status === 400 || status === 401 || status === 403)
    return new BlobError(
      BlobErrorCode.refused,
      `${url.host} answers ${status} for ${file.path}: the credentials or the URL have expired, or do not allow reading it, or it is archived; \`swarm data login\` renews the keys of a bucket`
    )
  if (status >= 300) return undefined
  const size = status === 206 ? /\d+$/.exec(headers['content-range'] ?? '')?.[0] : headers['content-length']
  const isSame = file.object === undefined || file.object.etag === etagOf(headers.etag)
  return isSame && Number(size ?? file.sizeBytes) === file.sizeBytes ? undefined : changed(file)
}

function changed({ path }: ManifestFile, how = 'changed'): BlobError {
  return new BlobError(BlobErrorCode.changed, `${path} ${how} on its server after the job was submitted; run again`)
}
