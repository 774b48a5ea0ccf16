/** The state of one source during a fetch: which chunks it has, whether it is usable, and when to retry it. */
import { setMaxListeners } from 'node:events'
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Bitfield } from './bitfield.ts'
import { BlobError, BlobErrorCode, sourceError } from './errors.ts'
import type { SourceProgress } from './fetch-types.ts'
import type { Chunk } from './manifest.ts'
import type { Schedule } from './schedule.ts'
import { type BlobSource, DEFAULT_LIMITS, type ReceivedChunk, type RequestLimits } from './source.ts'

/** The delay between retries. It doubles up to `MAX_RETRY_MS`. */
const RETRY_MS = 200
const MAX_RETRY_MS = 5_000
/** After this many consecutive failures, a source is still retried, but no longer keeps the fetch from failing. */
const MAX_FAILURES = 5
/** The interval for polling an incomplete source's bitfield. It doubles while the source gets no new chunks. */
const POLL_MS = 200
const MAX_POLL_MS = 2_000
/** A source that responds with one of these codes is not retried. */
const FINAL_CODES: readonly BlobErrorCode[] = ['refused', 'changed', 'malformed', 'digest']

/** The state of the fetch that all its sources share. */
export interface SourceContext {
  address: Digest
  schedule: Schedule
  chunks: readonly Chunk[]
  /** Aborts when the fetch ends. */
  end: AbortSignal
}

export class SourceState {
  readonly id: string
  state: SourceProgress['state'] = 'waiting'
  /** Bytes received, including corrupt ones. */
  received = 0
  /** The last error from this source. */
  problem: Error | undefined
  /** Whether the source is incomplete and may get more chunks. */
  grows: boolean
  /** Called when there may be chunks to request from it. */
  onChunks: () => void = () => {}
  onDropped: (reason: string, isFinal: boolean) => void = () => {}
  #source: BlobSource
  #limits: RequestLimits
  /** The number of requests in flight. */
  #reads = 0
  #context: SourceContext
  #stop = new AbortController()
  #signal: AbortSignal
  #verifiedBytes = 0
  /** Consecutive attempts that delivered no chunk. */
  #failures = 0
  #timer: NodeJS.Timeout | undefined

  constructor(source: BlobSource, context: SourceContext) {
    this.id = source.id
    this.#source = source
    this.#limits = source.limits ?? DEFAULT_LIMITS
    this.#context = context
    this.grows = source.isComplete !== true
    this.#signal = AbortSignal.any([this.#stop.signal, context.end])
    // Each request listens to it.
    setMaxListeners(0, this.#signal)
    this.#signal.addEventListener('abort', () => clearTimeout(this.#timer), { once: true })
  }

  get isAlive(): boolean {
    return this.state === 'active' || this.state === 'waiting'
  }

  get takesRequests(): boolean {
    return this.state === 'active' && this.#reads < this.#limits.requests
  }

  /** Whether the source has failed and sent nothing since. Merely reconnecting does not count as progress. */
  get isFailing(): boolean {
    return this.#failures > 0
  }

  start(): void {
    if (this.#signal.aborted) return
    this.state = 'active'
    const { schedule, chunks } = this.#context
    const { length } = chunks
    schedule.addSource(this.id, this.grows ? new Bitfield(length) : Bitfield.full(length), this.grows, this.#limits)
    if (this.grows) void this.#poll(POLL_MS)
    else this.onChunks()
  }

  /** Requests chunks. Never rejects: chunks that do not arrive are returned to the schedule. */
  async read(batch: readonly number[], onChunk: (chunk: ReceivedChunk) => Promise<void>): Promise<void> {
    const { address, schedule, chunks } = this.#context
    const wanted = batch.map((index) => ({ index, length: chunks[index]!.length }))
    const outstanding = new Set(batch)
    this.#reads += 1
    try {
      for await (const chunk of this.#source.read(address, wanted, this.#signal)) {
        if (outstanding.delete(chunk.index)) await onChunk(chunk)
        if (this.#signal.aborted) return
      }
      if (outstanding.size > 0) throw new BlobError(BlobErrorCode.cut, `${this.id} aborted the transfer`)
    } catch (error) {
      if (!this.#signal.aborted) this.#onError(error)
    } finally {
      this.#reads -= 1
      if (!this.#signal.aborted) schedule.release(this.id, [...outstanding])
    }
  }

  onVerified(bytes: number): void {
    this.#verifiedBytes += bytes
    this.#failures = 0
  }

  /** Permanently excludes the source for sending corrupt data. */
  ban(reason: string): void {
    this.#retire('banned', new BlobError(BlobErrorCode.digest, reason))
  }

  stop(reason: string): void {
    if (!this.#signal.aborted) this.#retire('gone', new BlobError(BlobErrorCode.gone, `${this.id}: ${reason}`))
  }

  progress(): SourceProgress {
    return { id: this.id, bytes: this.#verifiedBytes, state: this.state }
  }

  /** Polls the source's bitfield until it has all chunks. */
  async #poll(waitMs: number): Promise<void> {
    const { address, schedule, chunks } = this.#context
    let nextMs = waitMs
    try {
      const bytes = await this.#source.have(address, this.#signal)
      if (this.#signal.aborted || this.state !== 'active') return
      const have = new Bitfield(chunks.length, bytes)
      this.grows = !have.isFull
      if (schedule.update(this.id, have, this.grows)) {
        nextMs = POLL_MS
        this.onChunks()
      }
    } catch (error) {
      if (this.#signal.aborted) return
      // A source that has nothing yet responds with `gone`.
      if (!(error instanceof BlobError) || error.code !== BlobErrorCode.gone) return this.#onError(error)
    }
    if (!this.grows) return
    const backoffMs = Math.min(MAX_POLL_MS, nextMs * 2)
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void this.#poll(backoffMs), nextMs)
  }

  #onError(error: unknown): void {
    if (!this.isAlive || this.state === 'waiting') return
    const { schedule } = this.#context
    this.problem = sourceError(error, this.id)
    this.#failures += 1
    const isFinal = this.problem instanceof BlobError && FINAL_CODES.includes(this.problem.code)
    if (isFinal) this.#retire('gone', this.problem)
    else {
      this.state = this.#failures < MAX_FAILURES ? 'waiting' : 'gone'
      schedule.removeSource(this.id)
      clearTimeout(this.#timer)
      const waitMs = Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** (this.#failures - 1))
      this.#timer = setTimeout(() => this.start(), waitMs)
    }
    this.onDropped(this.problem.message, isFinal)
  }

  #retire(state: 'banned' | 'gone', problem: Error): void {
    this.state = state
    this.problem = problem
    this.#context.schedule.removeSource(this.id)
    this.#stop.abort(problem)
  }
}
