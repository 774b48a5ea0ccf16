/** Downloads a job's large hub files into the node's cache, from the hub and from the other members. */
import { randomUUID } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { usableBytes } from '../../core/disk/disk-space.ts'
import type { BlobCache } from '../blob/cache.ts'
import { type CachedBlob, diskBytesOf } from '../blob/cached-blob.ts'
import { BlobError, BlobErrorCode, isDigestMismatch } from '../blob/errors.ts'
import { fetchBlob } from '../blob/fetch.ts'
import type { Manifest } from '../blob/manifest.ts'
import type { BlobSource, ServedBlob } from '../blob/source.ts'
import type { Repository } from '../models/hub-client.ts'
import { type ListedFile, manifestForListedFiles } from '../web/web-source.ts'
import type { HubAnswers } from './answers.ts'
import { HubFailure, type HubRetryOptions, retrying } from './failure.ts'

const SPACE_POLL_MS = 500

export interface LargeFilesOptions extends HubRetryOptions {
  cache: BlobCache
  repository: (name: string) => Repository
  answers: HubAnswers
  members: () => readonly BlobSource[]
  /** The remaining bytes of the provider's monthly traffic limit. */
  trafficLeftBytes: () => number
  /** Called before a file enters the cache or is read from it, so that it can be deleted with the job. */
  onUse: (manifest: Digest) => void
}

/**
 * A file is pinned in the cache only while it is sent, since the job keeps its own copy. So a model may be larger than
 * the cache.
 */
export class LargeFiles {
  readonly #options: LargeFilesOptions
  /** The manifest digests of files that are confirmed to be public on the hub. */
  readonly #publicFiles = new Set<Digest>()
  readonly #downloads = new Map<CachedBlob, Promise<void>>()
  #pinnedFileCount = 0

  constructor(options: LargeFilesOptions) {
    this.#options = options
  }

  /** Serves a file to the other members, but only if this job has requested it. */
  async holding(address: Digest): Promise<ServedBlob | undefined> {
    return this.#publicFiles.has(address) ? await this.#options.cache.find(address) : undefined
  }

  /** Calls `send` with the path of the complete, verified file. */
  async use(name: string, commit: string, file: ListedFile, send: (path: string) => Promise<void>): Promise<void> {
    const { cache, repository, answers, onUse } = this.#options
    // The manifest omits all names, so that every repository and commit with this content shares one cache entry.
    const manifest = manifestForListedFiles([{ ...file, path: 'content' }], '', '')
    const url = repository(name).fileUrl(commit, file.path)
    if (!this.#publicFiles.has(manifest.digest)) {
      // Hubs list the digests of gated files too, and those must not enter the shared cache.
      await answers.ask(name, `access ${commit}/${file.path}`, async () => {
        await repository(name).checkAccess(url)
        return Buffer.alloc(0)
      })
      this.#publicFiles.add(manifest.digest)
      onUse(manifest.digest)
    }
    const holder = `hub ${randomUUID()}`
    const blob = await this.#pinInCache(manifest, holder)
    this.#pinnedFileCount += 1
    try {
      if (!blob.have.isFull && !this.#downloads.has(blob)) {
        const download = this.#download(blob, repository(name).source(manifest, url))
        this.#downloads.set(
          blob,
          download.finally(() => this.#downloads.delete(blob))
        )
      }
      await this.#downloads.get(blob)
      await send(blob.filePath(0))
    } finally {
      await cache.release(holder)
      this.#pinnedFileCount -= 1
    }
  }

  /**
   * Pins a file in the cache. Clients download several shards at once, so one that does not fit waits for the others,
   * which have their own timeouts.
   */
  async #pinInCache(manifest: Manifest, holder: string): Promise<CachedBlob> {
    const { cache, signal, patienceMs } = this.#options
    for (let waitedMs = 0; ; waitedMs = this.#pinnedFileCount > 0 ? 0 : waitedMs + SPACE_POLL_MS) {
      try {
        return await cache.hold(manifest, holder)
      } catch (error) {
        if (!(error instanceof BlobError) || error.code !== BlobErrorCode.cacheFull) throw error
        if (diskBytesOf(manifest) > cache.maxBytes || waitedMs > patienceMs + SPACE_POLL_MS)
          throw overLimitError(manifest.sizeBytes, 'cache (SWARM_BLOB_CACHE_MIB)')
      }
      await delay(SPACE_POLL_MS, undefined, { signal })
    }
  }

  async #download(blob: CachedBlob, hub: BlobSource): Promise<void> {
    const { cache, signal, members, trafficLeftBytes } = this.#options
    const pendingBytes = [blob, ...this.#downloads.keys()].reduce((sum, each) => sum + each.missingBytes, 0)
    checkTraffic(pendingBytes, trafficLeftBytes())
    if (pendingBytes > (await usableBytes(cache.dir))) throw overLimitError(pendingBytes, 'disk')
    let sources = [hub, ...members()]
    const fetch = async (): Promise<void> =>
      await fetchBlob({ manifest: blob.sealed, sources, into: blob, signal }).done.catch(async (error: unknown) => {
        if (!isDigestMismatch(error)) throw error
        if (sources.length === 1) throw new HubFailure(`${hub.id} sent corrupt data: use another provider`)
        // Only the whole file has a digest, so any member may have sent the corrupt chunk. Retry from the hub alone.
        sources = [hub]
        await fetch()
      })
    await retrying(this.#options, fetch, () => blob.have.count).finally(() => hub.close?.())
  }
}

export function checkTraffic(sizeBytes: number, remainingBytes: number): void {
  if (sizeBytes > remainingBytes) throw overLimitError(sizeBytes, 'monthly traffic (SWARM_MONTHLY_TRAFFIC_GIB)')
}

function overLimitError(sizeBytes: number, limit: string): HubFailure {
  return new HubFailure(
    `${Math.ceil(sizeBytes / 2 ** 20)} MiB exceed what is left of the provider's ${limit}: use another provider, or ask its owner for more`
  )
}
