/** A dataset in a store, as its requester serves it: URLs for providers that reach the store, and the bytes for others. */
import { BlobError, BlobErrorCode, isTransient, sourceError } from '../blob/errors.ts'
import type { Manifest } from '../blob/manifest.ts'
import { ListedSet } from '../blob/source.ts'
import type { WebClient } from '../web/web-client.ts'
import { BucketError } from './errors.ts'
import { ObjectSource } from './object-source.ts'

export class StoredSet extends ListedSet {
  readonly links: (files: readonly number[]) => Promise<string[]>
  readonly #host: string
  readonly #patienceMs: number
  /** By chunk: when its reads began to fail, and when one failed last. */
  readonly #failing = new Map<number, { sinceMonoMs: number; lastMonoMs: number }>()

  /** @param patienceMs for how long the store may fail. Providers alone would wait as for a requester that is offline */
  constructor(manifest: Manifest, web: WebClient, urlOf: (path: string) => string, patienceMs: number) {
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
    this.#patienceMs = patienceMs
  }

  override async read(index: number): Promise<Uint8Array | undefined> {
    const startMonoMs = performance.now()
    try {
      const bytes = await super.read(index)
      this.#failing.delete(index)
      return bytes
    } catch (cause) {
      const error = sourceError(cause, this.#host)
      const before = this.#failing.get(index)
      const isSameOutage = before !== undefined && startMonoMs - before.lastMonoMs < this.#patienceMs
      const sinceMonoMs = isSameOutage ? before.sinceMonoMs : startMonoMs
      const lastMonoMs = performance.now()
      this.#failing.set(index, { sinceMonoMs, lastMonoMs })
      if (!isTransient(error) || !isSameOutage || lastMonoMs - sinceMonoMs < this.#patienceMs) throw error
      throw new BlobError(BlobErrorCode.refused, `${error.message}; check that server, or try again later`, { cause })
    }
  }
}
