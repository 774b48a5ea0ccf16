/**
 * Serves a dataset from a bucket or web server on the requester: as URLs to providers that can reach the store, and as
 * proxied bytes to the others.
 */
import { BlobError, BlobErrorCode, isTransient, sourceError } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import { RemoteDataset } from '../blob/source.ts'
import type { WebClient } from '../web/web-client.ts'
import { BucketError } from './errors.ts'
import { ObjectSource } from './object-source.ts'

export class BucketDataset extends RemoteDataset {
  readonly links: (files: readonly number[]) => Promise<string[]>
  readonly #host: string
  readonly #maxOutageMs: number
  /** The times of the first and the latest failed read, keyed by chunk index. */
  readonly #outages = new Map<number, { sinceMonoMs: number; lastMonoMs: number }>()

  /**
   * @param maxOutageMs how long the store may keep failing before the error becomes permanent. Otherwise providers
   * would keep waiting, as they do for an offline requester
   */
  constructor(manifest: Manifest, web: WebClient, urlOf: (path: string) => string, maxOutageMs: number) {
    const links = async (files: readonly number[]): Promise<string[]> => {
      try {
        return files.flatMap((file) => manifest.files[file] ?? []).map(({ path }) => urlOf(path))
      } catch (error) {
        throw error instanceof BucketError ? new BlobError(BlobErrorCode.refused, error.message) : error
      }
    }
    super(manifest, new ObjectSource(web, manifest, links))
    this.links = links
    this.#host = web.name
    this.#maxOutageMs = maxOutageMs
  }

  override async read(index: number): Promise<Uint8Array | undefined> {
    const startMonoMs = performance.now()
    try {
      const bytes = await super.read(index)
      this.#outages.delete(index)
      return bytes
    } catch (cause) {
      const error = sourceError(cause, this.#host)
      const outage = this.#outages.get(index)
      const isSameOutage = outage !== undefined && startMonoMs - outage.lastMonoMs < this.#maxOutageMs
      const sinceMonoMs = isSameOutage ? outage.sinceMonoMs : startMonoMs
      const lastMonoMs = performance.now()
      this.#outages.set(index, { sinceMonoMs, lastMonoMs })
      if (!isTransient(error) || !isSameOutage || lastMonoMs - sinceMonoMs < this.#maxOutageMs) throw error
      throw new BlobError(BlobErrorCode.refused, `${error.message}; check that server, or try again later`, { cause })
    }
  }
}
