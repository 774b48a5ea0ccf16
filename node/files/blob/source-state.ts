/** One source during a fetch: which chunks it has, whether it can be asked, and when it is tried again. */
import type { Digest } from '../../../protocol/messages/messages.ts'
import { Bitfield } from './bitfield.ts'
import { BlobError, BlobErrorCode, sourceError } from './errors.ts'
import type { SourceProgress } from './fetch-types.ts'
import type { Chunk } from './manifest.ts'
import type { Schedule } from './schedule.ts'
import type { BlobSource, ReceivedChunk } from './source.ts'

/** Pause between two tries; doubles up to `MAX_RETRY_MS`. */
const RETRY_MS = 200
const MAX_RETRY_MS = 5_000
/** After this many failures in a row, a fetch does not wait for this source alone. */
const MAX_FAILURES = 5
/** How often an incomplete source is asked which chunks it has. The interval doubles while it gets no new ones. */
const POLL_MS = 200
const MAX_POLL_MS = 2_000
/** A source that answers with one of these codes is not asked again. */
const FINAL_CODES: readonly BlobErrorCode[] = ['refused', 'changed', 'malformed', 'digest']

/** What a source needs of its fetch. */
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
  /** Requests that are running. */
  reads = 0
  /** Bytes that arrived, right or wrong. */
  received = 0
  /** The last problem with this source. */
  problem: Error | undefined
  /** Whether it may get more chunks. */
  grows: boolean
  /** Called when there may be chunks to request from it. */
  onChunks: () => void = () => {}
  onDropped: (reason: string, isFinal: boolean) => void = () => {}
  #source: BlobSource
  #context: SourceContext
  #stop = new AbortController()
  #signal: AbortSignal
  #bytes = 0
  /** Tries in a row that brought no chunk. */
  #failures = 0
  #timer: NodeJS.Timeout | undefined

  constructor(source: BlobSource, context: SourceContext) {
    this.id = source.id
    this.#source = source
    this.#context = context
    this.grows = source.isComplete !== true
    this.#signal = AbortSignal.any([this.#stop.signal, context.end])
    this.#signal.addEventListener('abort', () => clearTimeout(this.#timer), { once: true })
  }

  get isAlive(): boolean {
    return this.state === 'active' || this.state === 'waiting'
  }

  /** Whether it has broken off and sent nothing since. Its return alone does not count as progress. */
  get isFailing(): boolean {
    return this.#failures > 0
  }

  start(): void {
    if (this.#signal.aborted) return
    this.state = 'active'
    const { schedule, chunks } = this.#context
    const { length } = chunks
    schedule.addSource(this.id, this.grows ? new Bitfield(length) : Bitfield.full(length), this.grows)
    if (this.grows) void this.#poll(POLL_MS)
    else this.onChunks()
  }

  /** Requests chunks. Never rejects; those that did not arrive are released. */
  async read(pack: readonly number[], onChunk: (chunk: ReceivedChunk) => Promise<void>): Promise<void> {
    const { address, schedule, chunks } = this.#context
    const wanted = pack.map((index) => ({ index, length: chunks[index]!.length }))
    const open = new Set(pack)
    this.reads += 1
    try {
      for await (const chunk of this.#source.read(address, wanted, this.#signal)) {
        if (open.delete(chunk.index)) await onChunk(chunk)
        if (this.#signal.aborted) return
      }
      if (open.size > 0) throw new BlobError(BlobErrorCode.cut, `${this.id} aborted the transfer`)
    } catch (error) {
      if (!this.#signal.aborted) this.#onError(error)
    } finally {
      this.reads -= 1
      if (!this.#signal.aborted) schedule.release(this.id, [...open])
    }
  }

  verified(bytes: number): void {
    this.#bytes += bytes
    this.#failures = 0
  }

  /** Excludes the source for good, since it sent wrong bytes. */
  ban(reason: string): void {
    this.#leave('banned', new BlobError(BlobErrorCode.digest, reason))
  }

  stop(reason: string): void {
    if (!this.#signal.aborted) this.#leave('gone', new BlobError(BlobErrorCode.gone, `${this.id}: ${reason}`))
  }

  progress(): SourceProgress {
    return { id: this.id, bytes: this.#bytes, state: this.state }
  }

  /** Asks the source which chunks it has, again and again until it has all. */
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
      // A source that has nothing yet answers `gone`.
      if (!(error instanceof BlobError) || error.code !== BlobErrorCode.gone) return this.#onError(error)
    }
    if (!this.grows) return
    const afterMs = Math.min(MAX_POLL_MS, nextMs * 2)
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => void this.#poll(afterMs), nextMs)
  }

  #onError(error: unknown): void {
    if (!this.isAlive || this.state === 'waiting') return
    const { schedule } = this.#context
    this.problem = sourceError(error, this.id)
    this.#failures += 1
    const isFinal = this.problem instanceof BlobError && FINAL_CODES.includes(this.problem.code)
    if (isFinal) this.#leave('gone', this.problem)
    else {
      this.state = this.#failures < MAX_FAILURES ? 'waiting' : 'gone'
      schedule.removeSource(this.id)
      clearTimeout(this.#timer)
      const waitMs = Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** (this.#failures - 1))
      this.#timer = setTimeout(() => this.start(), waitMs)
    }
    this.onDropped(this.problem.message, isFinal)
  }

  #leave(state: 'banned' | 'gone', problem: Error): void {
    this.state = state
    this.problem = problem
    this.#context.schedule.removeSource(this.id)
    this.#stop.abort(problem)
  }
}
