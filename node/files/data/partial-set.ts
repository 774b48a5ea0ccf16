/**
 * The model of a split job on a member that downloads only what its program reads through the job API. It has no folder in
 * the sandbox, where a file with holes would read as zeros.
 */
import { addAbortListener } from 'node:events'
import { unlessAborted } from '../../core/shared-work.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { KeyedQueue } from '../../core/queues.ts'
import type { CachedBlob } from '../blob/cached-blob.ts'
import type { CachedRanges, ChunkRange, StoredRange } from '../blob/cached-ranges.ts'
import { returnBuffer } from '../blob/buffer-pool.ts'
import { isTransient } from '../blob/errors.ts'
import { fetchManifest } from '../blob/fetch-manifest.ts'
import { chunksOf, type Manifest } from '../blob/manifest.ts'
import { type ArrivingSetOptions, PATIENCE_MS } from './arriving-set.ts'
import { DataError, DataErrorCode, failureOf } from './errors.ts'
import { type SetProgress, SetState } from './progress.ts'
import { RangeDownloader } from './range-download.ts'
import type { ServedSet } from './route.ts'

/** Each takes up to a chunk of memory. */
const MAX_DOWNLOADS = 4

export type PartialSetOptions = Pick<
  ArrivingSetOptions,
  'dataset' | 'cache' | 'holder' | 'requester' | 'sources' | 'hub' | 'signal' | 'onBadSource'
>

/** Call `run` once, right away. */
export class PartialSet implements ServedSet {
  readonly name: string
  readonly sizeBytes: number
  readonly #options: PartialSetOptions
  readonly #opened: Promise<{ manifest: Manifest; ranges: CachedRanges; downloader: RangeDownloader }>
  readonly #failed = new AbortController()
  /** By chunk, so that overlapping reads download nothing twice. */
  readonly #queues = new KeyedQueue()
  readonly #downloads = new Semaphore(MAX_DOWNLOADS)
  /** The ranges that this lease has used, and whether an earlier one downloaded them. */
  readonly #used = new Map<StoredRange, boolean>()
  #downloader: RangeDownloader | undefined
  /** A complete copy that an earlier job has left. */
  #whole: CachedBlob | undefined
  #inFlight = 0

  constructor(options: PartialSetOptions) {
    this.name = options.dataset.name
    this.sizeBytes = options.dataset.sizeBytes
    this.#options = { ...options, signal: AbortSignal.any([options.signal, this.#failed.signal]) }
    this.#opened = this.#open().catch((error: unknown) => this.#fail(error, false))
  }

  /** Rejects with `DataError` if a range cannot be downloaded, or with the signal's reason. Nothing is written after that. */
  async run(): Promise<never> {
    const { signal } = this.#options
    const { downloader } = await this.#opened
    await new Promise((resolve) => addAbortListener(signal, resolve))
    await this.#queues.idle()
    downloader.close()
    throw signal.reason
  }

  async manifest(): Promise<Manifest> {
    return (await this.#opened).manifest
  }

  async ensure(file: number, from: number, to: number): Promise<void> {
    const { manifest } = await this.#opened
    const { first, count } = chunksOf(manifest, file, from, to)
    const filling = manifest.chunks.slice(first, first + count).map(async ({ index, at, length }) => {
      if (this.#whole?.have.has(index) === true) return
      const end = Math.min(length, to - at)
      await this.#enqueue(index, async () => {
        for (let start = Math.max(0, from - at); start < end; ) start = (await this.#first({ index, start, end })).end
      })
    })
    await Promise.all(filling)
  }

  async read(index: number, from: number, end: number): Promise<Uint8Array> {
    const { ranges } = await this.#opened
    const chunk = await this.#whole?.read(index)
    if (chunk !== undefined) return chunk.subarray(from, end)
    const parts: Uint8Array[] = []
    await this.#enqueue(index, async () => {
      for (let start = from, damaged = 0; start < end; ) {
        const range = await this.#first({ index, start, end })
        const bytes = await ranges.read(range)
        if (bytes === undefined) {
          if (this.#used.get(range) === false && ++damaged > 2)
            throw new Error("downloads do not read back from this provider's cache: check its disk")
          this.#used.delete(range)
        } else {
          parts.push(bytes.subarray(start - range.start, end - range.start))
          start = range.end
          damaged = 0
        }
      }
    })
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
  }

  async whenComplete(): Promise<never> {
    const message = `dataset ${this.name} is split between providers and has no files here: read ranges of its URLs`
    throw new DataError(DataErrorCode.missing, message)
  }

  isComplete(): boolean {
    return false
  }

  get isDownloading(): boolean {
    return this.#inFlight > 0
  }

  haveBytes(): number {
    return this.progress().haveBytes
  }

  progress(): SetProgress {
    const { name, sizeBytes } = this
    const { fetchedBytes = 0, fromMembersBytes = 0 } = this.#downloader ?? {}
    let haveBytes = 0
    let cachedBytes = 0
    for (const [{ start, end }, wasCached] of this.#used) {
      haveBytes += end - start
      if (wasCached) cachedBytes += end - start
    }
    const state = this.#failed.signal.aborted ? SetState.failed : SetState.coming
    return { name, sizeBytes, haveBytes, cachedBytes, fetchedBytes, fromMembersBytes, state }
  }

  async #open() {
    const { cache, holder, requester, signal } = this.#options
    const manifest = await this.#fetchManifest()
    this.#whole = await cache.holdComplete(manifest, holder, requester)
    if (this.#whole !== undefined) await unlessAborted(this.#whole.verify(), signal)
    const ranges = await cache.holdRanges(manifest, holder, requester)
    this.#downloader = new RangeDownloader(manifest, this.#options)
    return { manifest, ranges, downloader: this.#downloader }
  }

  /** Outlasts a restart of the requester. Each try takes some seconds. */
  async #fetchManifest(): Promise<Manifest> {
    const { dataset, sources, signal } = this.#options
    for (const deadline = performance.now() + PATIENCE_MS; ; ) {
      try {
        return await fetchManifest(dataset.manifest.sha256, sources, signal)
      } catch (error) {
        if (!isTransient(error) || performance.now() > deadline) throw error
      }
    }
  }

  /** The range that has the first of these bytes, which is downloaded if it is missing. */
  async #first(wanted: ChunkRange): Promise<StoredRange> {
    const { cache, signal } = this.#options
    const { ranges, downloader } = await this.#opened
    signal.throwIfAborted()
    const found = ranges.first(wanted)
    if ('sha256' in found) {
      this.#used.set(found, this.#used.get(found) ?? true)
      return found
    }
    if (!(await this.#downloads.acquire(1, 2 * PATIENCE_MS, signal))) throw new Error('earlier downloads take too long')
    this.#inFlight++
    try {
      const { range, bytes } = await downloader.download(found)
      const stored = await cache.addRange(ranges, range, bytes)
      returnBuffer(bytes)
      this.#used.set(stored, false)
      return stored
    } finally {
      this.#inFlight--
      this.#downloads.release()
    }
  }

  async #enqueue(index: number, work: () => Promise<void>): Promise<void> {
    const { manifest } = await this.#opened
    await this.#queues.run(String(index), work).catch((error: unknown) => this.#fail(error, manifest.hub !== undefined))
  }

  #fail(error: unknown, isFromHub: boolean): never {
    const { signal } = this.#options
    if (!signal.aborted) this.#failed.abort(failureOf(this.name, error, isFromHub))
    throw signal.reason
  }
}
