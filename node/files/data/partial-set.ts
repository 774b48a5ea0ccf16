/**
 * The model of a job that is split across members. Each member downloads only the byte ranges that its program reads
 * through the job API. The model has no folder in the sandbox, because missing ranges of a file would read as zeros.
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
import { type ArrivingSetOptions, DATA_STALL_TIMEOUT_MS } from './arriving-set.ts'
import { DataError, DataErrorCode, failureOf } from './errors.ts'
import { type SetProgress, SetState } from './progress.ts'
import { RangeDownloader } from './range-download.ts'
import type { ServedSet } from './route.ts'

/** Each download holds up to one chunk in memory. */
const MAX_DOWNLOADS = 4

export type PartialSetOptions = Pick<
  ArrivingSetOptions,
  'dataset' | 'cache' | 'holder' | 'requester' | 'sources' | 'hub' | 'signal' | 'onBadSource'
>

/** A model of which only the requested ranges are downloaded. Call `run` once, right after construction. */
export class PartialSet implements ServedSet {
  readonly name: string
  readonly sizeBytes: number
  readonly #options: PartialSetOptions
  readonly #opened: Promise<{ manifest: Manifest; ranges: CachedRanges; downloader: RangeDownloader }>
  readonly #failed = new AbortController()
  /** One queue per chunk, so that overlapping reads download nothing twice. */
  readonly #queues = new KeyedQueue()
  readonly #downloadSlots = new Semaphore(MAX_DOWNLOADS)
  /** The ranges that this lease has used, mapped to whether they were already cached. */
  readonly #usedRanges = new Map<StoredRange, boolean>()
  #downloader: RangeDownloader | undefined
  /** A complete cached copy from an earlier job, if there is one. */
  #fullCopy: CachedBlob | undefined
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
    const chunkDownloads = manifest.chunks.slice(first, first + count).map(async ({ index, at, length }) => {
      if (this.#fullCopy?.have.has(index) === true) return
      const end = Math.min(length, to - at)
      await this.#enqueue(index, async () => {
        for (let start = Math.max(0, from - at); start < end; )
          start = (await this.#ensureRangeAt({ index, start, end })).end
      })
    })
    await Promise.all(chunkDownloads)
  }

  async read(index: number, from: number, end: number): Promise<Uint8Array> {
    const { ranges } = await this.#opened
    const chunk = await this.#fullCopy?.read(index)
    if (chunk !== undefined) return chunk.subarray(from, end)
    const parts: Uint8Array[] = []
    await this.#enqueue(index, async () => {
      for (let start = from, damagedReads = 0; start < end; ) {
        const range = await this.#ensureRangeAt({ index, start, end })
        const bytes = await ranges.read(range)
        if (bytes === undefined) {
          if (this.#usedRanges.get(range) === false && ++damagedReads > 2)
            throw new Error("downloads do not read back from this provider's cache: check its disk")
          this.#usedRanges.delete(range)
        } else {
          parts.push(bytes.subarray(start - range.start, end - range.start))
          start = range.end
          damagedReads = 0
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
    for (const [{ start, end }, wasCached] of this.#usedRanges) {
      haveBytes += end - start
      if (wasCached) cachedBytes += end - start
    }
    const state = this.#failed.signal.aborted ? SetState.failed : SetState.coming
    return { name, sizeBytes, haveBytes, cachedBytes, fetchedBytes, fromMembersBytes, state }
  }

  async #open() {
    const { cache, holder, requester, signal } = this.#options
    const manifest = await this.#fetchManifest()
    this.#fullCopy = await cache.holdComplete(manifest, holder, requester)
    if (this.#fullCopy !== undefined) await unlessAborted(this.#fullCopy.verify(), signal)
    const ranges = await cache.holdRanges(manifest, holder, requester)
    this.#downloader = new RangeDownloader(manifest, this.#options)
    return { manifest, ranges, downloader: this.#downloader }
  }

  /**
   * Retries long enough to survive a restart of the requester. No delay is needed, since each attempt takes a few
   * seconds.
   */
  async #fetchManifest(): Promise<Manifest> {
    const { dataset, sources, signal } = this.#options
    for (const deadline = performance.now() + DATA_STALL_TIMEOUT_MS; ; ) {
      try {
        return await fetchManifest(dataset.manifest.sha256, sources, signal)
      } catch (error) {
        if (!isTransient(error) || performance.now() > deadline) throw error
      }
    }
  }

  /** Returns the stored range that contains `wanted.start`, downloading it if necessary. */
  async #ensureRangeAt(wanted: ChunkRange): Promise<StoredRange> {
    const { cache, signal } = this.#options
    const { ranges, downloader } = await this.#opened
    signal.throwIfAborted()
    const rangeOrGap = ranges.findRangeOrGap(wanted)
    if ('sha256' in rangeOrGap) {
      this.#usedRanges.set(rangeOrGap, this.#usedRanges.get(rangeOrGap) ?? true)
      return rangeOrGap
    }
    if (!(await this.#downloadSlots.acquire(1, 2 * DATA_STALL_TIMEOUT_MS, signal)))
      throw new Error('earlier downloads take too long')
    this.#inFlight++
    try {
      const { range, bytes } = await downloader.download(rangeOrGap)
      const stored = await cache.addRange(ranges, range, bytes)
      returnBuffer(bytes)
      this.#usedRanges.set(stored, false)
      return stored
    } finally {
      this.#inFlight--
      this.#downloadSlots.release()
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
