/** Tracks a fetch: which files are complete, and which byte ranges callers are waiting for. */
import type { Bitfield } from './bitfield.ts'
import type { FetchEvent } from './fetch-types.ts'
import { chunksOf, type Manifest } from './manifest.ts'

interface RangeWaiter {
  /** The index of the first chunk. */
  first: number
  count: number
  promise: Promise<void>
  resolve: () => void
  reject: (error: unknown) => void
}

/** Call `begin` first. */
export class FetchTracker {
  #manifest: Manifest
  #have: Bitfield
  #emit: (event: FetchEvent) => void
  /** Chunks that were counted and reported. Other fetches may write into the same target. */
  #reported: Bitfield
  /** Number of missing chunks for each file. */
  #missingCounts: Uint32Array
  #waiters = new Set<RangeWaiter>()
  #ended: { error: unknown } | undefined
  haveBytes = 0

  constructor(manifest: Manifest, have: Bitfield, emit: (event: FetchEvent) => void) {
    this.#manifest = manifest
    this.#have = have
    this.#reported = have.copy()
    this.#emit = emit
    this.#missingCounts = new Uint32Array(manifest.files.length)
    for (const { index, file, length } of manifest.chunks) {
      if (have.has(index)) this.haveBytes += length
      else this.#missingCounts[file]! += 1
    }
  }

  emit(event: FetchEvent): void {
    this.#emit(event)
  }

  /** Reports the files that are complete already. */
  begin(): void {
    for (const [file, missing] of this.#missingCounts.entries()) if (missing === 0) this.#emit({ type: 'file', file })
  }

  onChunkWritten(index: number, source: string): void {
    this.#emit({ type: 'chunk', index, sizeBytes: this.#manifest.chunks[index]!.length, source })
    this.#add(index)
  }

  /** Reports chunks that other fetches have written to the same target. Returns whether there were any. */
  syncExternalWrites(): boolean {
    if (this.#reported.count === this.#have.count) return false
    for (const { index } of this.#manifest.chunks) if (this.#have.has(index)) this.#add(index)
    return true
  }

  #add(index: number): void {
    if (this.#reported.has(index)) return
    this.#reported.set(index)
    const { file, length } = this.#manifest.chunks[index]!
    this.haveBytes += length
    this.#missingCounts[file]! -= 1
    if (this.#missingCounts[file] === 0) this.#emit({ type: 'file', file })
    for (const waiter of this.#waiters) {
      if (index < waiter.first || index >= waiter.first + waiter.count || !this.#hasChunks(waiter)) continue
      this.#waiters.delete(waiter)
      waiter.resolve()
    }
  }

  /** Waits for bytes [start, end) of a file. `count` is 0 if they are already present. */
  wait(file: number, start: number, end: number): RangeWaiter {
    const range = chunksOf(this.#manifest, file, start, end)
    const waiter: RangeWaiter = { ...range, ...Promise.withResolvers<void>() }
    waiter.promise.catch(() => {})
    if (this.#hasChunks(range)) {
      waiter.resolve()
      return { ...waiter, count: 0 }
    }
    if (this.#ended === undefined) this.#waiters.add(waiter)
    else waiter.reject(this.#ended.error)
    return waiter
  }

  /** Settles all waiters, with the error if the fetch has failed. */
  end(error: unknown): void {
    if (error === undefined) this.syncExternalWrites()
    this.#ended = { error: error ?? new Error('the fetch has ended') }
    for (const waiter of this.#waiters) {
      if (error === undefined) waiter.resolve()
      else waiter.reject(error)
    }
    this.#waiters.clear()
  }

  #hasChunks({ first, count }: { first: number; count: number }): boolean {
    return this.#have.hasAll(first, count)
  }
}
