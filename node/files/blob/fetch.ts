/**
 * Fetches a blob: a set of files, split into chunks that are downloaded from several sources in parallel and verified
 * individually.
 *
 * A node serves a blob through the `ServedBlob` interface, over libp2p (`server.ts`) or a job's private network, its
 * mesh (`http-route.ts`). The downloader requests the chunks that `Schedule` picks from a `StreamSource` or
 * `HttpSource`, and writes them into a `BlobCache` or a `FileTarget`. A cached blob is a `ServedBlob` too, so a member
 * can serve its chunks while it is still downloading.
 */
import { BlobError, BlobErrorCode } from './errors.ts'
import { FetchTracker } from './fetch-tracker.ts'
import type { FetchOptions, FetchProgress } from './fetch-types.ts'
import { isSmall, sha256Sync } from './file-io.ts'
import { returnBuffer } from './buffer-pool.ts'
import { Schedule } from './schedule.ts'
import { SourceState } from './source-state.ts'
import type { BlobSource, ReceivedChunk } from './source.ts'

/** How many small chunks of one request are written at the same time. */
const MAX_SMALL_WRITES = 8
/** How often the fetch checks for late chunks. */
const TICK_MS = 200
/** A fetch fails after this long without progress, even if the sources might still obtain the missing chunks. */
const STALL_TIMEOUT_MS = 20_000

/** Starts a fetch. */
export function fetchBlob(options: FetchOptions): BlobFetch {
  return new BlobFetch(options)
}

/** A running fetch. */
export class BlobFetch {
  /**
   * Resolves when the last chunk is written, without waiting for slower sources. Rejects with `BlobError` if no
   * remaining source has the missing chunks; the message names the file, the number of chunks and each source's last
   * error. Also rejects with the error of the target's `write`, or the signal's reason. Never causes an unhandled
   * rejection.
   */
  readonly done: Promise<void>
  #options: FetchOptions
  #schedule: Schedule
  #tracker: FetchTracker
  #sources = new Map<string, SourceState>()
  /** Chunks that are being written. Two copies of a chunk may be verified at the same time, but only one is written. */
  #writing = new Set<number>()
  #ended = new AbortController()
  #settled = Promise.withResolvers<void>()
  #progressAtMs: number
  #timer: NodeJS.Timeout

  constructor(options: FetchOptions) {
    this.#options = options
    const { manifest, into, signal } = options
    const lengths = manifest.chunks.map(({ length }) => length)
    this.#schedule = new Schedule({ lengths, have: into.have, random: Math.random })
    this.#tracker = new FetchTracker(manifest, into.have, (event) => options.onEvent?.(event))
    this.#progressAtMs = this.#now()
    this.done = this.#settled.promise
    this.done.catch(() => {})
    for (const source of options.sources) this.addSource(source)
    this.#timer = setInterval(() => this.#guarded(() => this.#tick()), TICK_MS)
    signal?.addEventListener('abort', this.#onAbort)
    queueMicrotask(() => this.#guarded(() => this.#start()))
  }

  /**
   * Fetches bytes [start, end) of a file before everything else, in the order of the calls. Resolves when they are
   * written, and rejects as `done` does.
   */
  ensure(file: number, start: number, end: number): Promise<void> {
    const waiter = this.#tracker.wait(file, start, end)
    if (waiter.count > 0) {
      this.#schedule.prioritize(waiter.first, waiter.count)
      queueMicrotask(() => this.#guarded(() => this.#sendRequests()))
    }
    return waiter.promise
  }

  /** Adds a source, at any time. It replaces one with the same id, unless that was banned. */
  addSource(source: BlobSource): void {
    const previous = this.#sources.get(source.id)
    if (previous?.state === 'banned' || this.#ended.signal.aborted) return
    previous?.stop('another source replaced it')
    const { manifest, address = manifest.digest } = this.#options
    const state = new SourceState(source, {
      address,
      schedule: this.#schedule,
      chunks: manifest.chunks,
      end: this.#ended.signal
    })
    state.onChunks = () => {
      if (!state.isFailing) this.#progressAtMs = this.#now()
      this.#sendRequests()
    }
    state.onDropped = (reason, isFinal) => {
      this.#tracker.emit({ type: 'dropped', source: source.id, reason, isFinal })
      this.#failIfUnavailable()
    }
    this.#sources.set(source.id, state)
    queueMicrotask(() => this.#guarded(() => state.start()))
  }

  progress(): FetchProgress {
    const sources = [...this.#sources.values()].map((state) => state.progress())
    const receivedBytes = [...this.#sources.values()].reduce((sum, { received }) => sum + received, 0)
    return { haveBytes: this.#tracker.haveBytes, receivedBytes, sources }
  }

  #start(): void {
    if (this.#options.signal?.aborted === true) return this.#onAbort()
    this.#tracker.begin()
    if (this.#schedule.isDone) return this.#finish()
    this.#failIfUnavailable()
    this.#sendRequests()
  }

  #tick(): void {
    if (this.#tracker.syncExternalWrites()) {
      this.#schedule.isShared = true
      this.#progressAtMs = this.#now()
    }
    if (this.#schedule.isDone) return this.#finish()
    this.#sendRequests()
    if (this.#schedule.pending === 0 && this.#now() - this.#progressAtMs > STALL_TIMEOUT_MS) this.#fail()
  }

  #sendRequests(): void {
    if (this.#ended.signal.aborted) return
    for (const state of this.#sources.values()) {
      while (state.takesRequests) {
        const batch = this.#schedule.take(state.id, this.#now())
        if (batch.length === 0) break
        void this.#read(state, batch)
      }
    }
  }

  /** Sends one request to a source. Chunks that do not arrive are requested from others. */
  async #read(state: SourceState, batch: number[]): Promise<void> {
    const verifications: Array<Promise<void>> = []
    try {
      await state.read(batch, async (chunk) => {
        verifications.push(this.#onChunk(state, chunk))
        // One large chunk is written while the next arrives. More would pile up if the disk is slow.
        const maxWrites = isSmall(chunk.bytes?.length ?? 0) ? MAX_SMALL_WRITES : 1
        while (verifications.length > maxWrites) await verifications.shift()
      })
    } finally {
      await Promise.all(verifications)
      this.#guarded(() => {
        this.#failIfUnavailable()
        this.#sendRequests()
      })
    }
  }

  /** Never rejects: an error here ends the fetch. */
  async #onChunk(state: SourceState, { index, bytes }: ReceivedChunk): Promise<void> {
    if (this.#ended.signal.aborted || state.state === 'banned') return
    if (bytes === undefined) return this.#schedule.markMissing(state.id, index)
    if (!this.#schedule.received(state.id, index, this.#now())) return
    state.received += bytes.length
    try {
      await this.#verify(state, index, bytes)
    } catch (error) {
      this.#finish(error)
    } finally {
      returnBuffer(bytes)
      this.#schedule.settle(index)
    }
    if (this.#schedule.isDone) this.#guarded(() => this.#finish())
  }

  async #verify(state: SourceState, index: number, bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    const { manifest, into } = this.#options
    const { sha256: expected, length } = manifest.chunks[index]!
    // Some chunks have no digest. The target verifies their file as a whole.
    const got = expected === '' ? '' : sha256Sync(bytes)
    if (this.#ended.signal.aborted || into.have.has(index)) return
    if (got !== expected || bytes.length !== length) {
      const chunkLabel = `chunk ${index} of ${manifest.name === '' ? manifest.digest : manifest.name}`
      state.ban(`${state.id} sent corrupt data for ${chunkLabel}`)
      this.#tracker.emit({ type: 'banned', source: state.id, index, expected, got })
      return
    }
    this.#progressAtMs = this.#now()
    state.onVerified(bytes.length)
    if (this.#writing.has(index)) return
    this.#writing.add(index)
    await into.write(index, bytes)
    this.#writing.delete(index)
    if (!this.#ended.signal.aborted) this.#tracker.onChunkWritten(index, state.id)
  }

  /** Fails the fetch as soon as no source can supply the missing chunks. */
  #failIfUnavailable(): void {
    if (this.#ended.signal.aborted || this.#schedule.isDone || this.#schedule.pending > 0) return
    const alive = [...this.#sources.values()].filter(({ isAlive }) => isAlive)
    const mayGetMoreChunks = alive.some(({ state, grows }) => grows || state === 'waiting')
    if (alive.length === 0 || (!mayGetMoreChunks && this.#schedule.unavailable() !== undefined)) this.#fail()
  }

  #fail(): void {
    const { manifest, into } = this.#options
    const missing = manifest.chunks.find(({ index }) => !into.have.has(index))
    const states = [...this.#sources.values()]
    const problems = states.flatMap(({ problem }) => problem ?? [])
    // Sources that sent corrupt data are banned permanently, so the errors of the other sources determine whether a
    // retry may succeed.
    const unbannedProblems = states.flatMap(({ state, problem }) => (state === 'banned' ? [] : (problem ?? [])))
    const path = manifest.files[missing?.file ?? 0]?.path ?? ''
    const blobLabel = [path, manifest.name].find((text) => text !== '') ?? manifest.digest
    const summary = `${manifest.chunks.length - into.have.count} of ${manifest.chunks.length} chunks of ${blobLabel} are unavailable`
    const reason = problems.length === 0 ? 'no source has them' : problems.map(({ message }) => message).join('; ')
    this.#finish(
      new BlobError(mainCode(unbannedProblems.length > 0 ? unbannedProblems : problems), `${summary}: ${reason}`, {
        cause: problems[0]
      })
    )
  }

  #onAbort = (): void => this.#finish(this.#options.signal?.reason ?? new Error('aborted'))

  #finish(error?: unknown): void {
    if (this.#ended.signal.aborted) return
    this.#ended.abort(new Error('the fetch has ended'))
    clearInterval(this.#timer)
    this.#options.signal?.removeEventListener('abort', this.#onAbort)
    this.#tracker.end(error)
    if (error === undefined) this.#settled.resolve()
    else this.#settled.reject(error)
  }

  /** Runs a callback. If a listener in it throws, only this fetch ends. */
  #guarded(work: () => void): void {
    if (this.#ended.signal.aborted) return
    try {
      work()
    } catch (error) {
      this.#finish(error)
    }
  }

  #now(): number {
    return this.#options.monoMs?.() ?? performance.now()
  }
}

/** The error code that best explains why a fetch failed. */
function mainCode(problems: readonly Error[]): BlobErrorCode {
  const codes = problems.map((problem) => (problem instanceof BlobError ? problem.code : BlobErrorCode.unavailable))
  const order: BlobErrorCode[] = ['changed', 'digest', 'refused', 'gone']
  return order.find((code) => codes.includes(code)) ?? codes[0] ?? BlobErrorCode.unavailable
}
