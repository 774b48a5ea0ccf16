/**
 * Decides which chunk to request from which source. Urgent chunks come first, then late ones, then the rarest of the
 * next few in order, so that files complete one after another. Near the end, chunks still pending at slow sources are
 * requested again from faster ones. It does no I/O, and the caller supplies time and randomness.
 */
import type { Bitfield } from './bitfield.ts'
import { ThroughputEstimator } from './pace.ts'

/** Maximum chunks in one request to a fast source. */
export const MAX_CHUNKS_PER_REQUEST = 4
/** The rarest chunk is chosen among this many that are next in order. */
const LOOKAHEAD = 32
/**
 * A chunk is also requested from a second source if that would deliver it within this fraction of the expected time.
 */
const FASTER_SHARE = 0.75
/**
 * A chunk is late if it is expected to take longer than `LATE_MS`. It is then requested immediately from a second
 * source that needs less than `LATE_SHARE` of that time. Otherwise, duplicates are requested only when no other chunk
 * is left.
 */
const LATE_MS = 1500
const LATE_SHARE = 0.25
/** Maximum concurrent requests for the same chunk. */
const MAX_COPIES = 3

export interface ScheduleOptions {
  /** Size of each chunk. */
  lengths: readonly number[]
  /** The chunks already downloaded. Reread for each decision, since other fetches may fill the same target. */
  have: Bitfield
  /** Returns 0 ≤ x < 1. Spreads several fetches from one source over different chunks. */
  random: () => number
}

interface Source {
  have: Bitfield
  /** Whether the source may get more chunks. */
  grows: boolean
  /** Estimates the source's throughput. Its `asked` lists the chunks that are pending at this source. */
  pace: ThroughputEstimator
}

/** Times are monotonic ms. */
export class Schedule {
  /**
   * Whether other fetches write into the same target. Without random choices they would request the same chunks in the
   * same order.
   */
  isShared = false
  #options: ScheduleOptions
  #sources = new Map<string, Source>()
  /** For each pending chunk, the sources that it was requested from. */
  #requestedFrom = new Map<number, string[]>()
  /** Number of copies of each chunk that are being verified or written. */
  #verifying = new Map<number, number>()
  /** For each chunk, the number of sources that have it. */
  #sourceCounts: Uint16Array
  /** No chunk before this one is waiting to be requested. */
  #cursor = 0
  #urgent: Array<{ first: number; end: number }> = []

  constructor(options: ScheduleOptions) {
    this.#options = options
    this.#sourceCounts = new Uint16Array(options.lengths.length)
  }

  get isDone(): boolean {
    return this.#options.have.isFull
  }

  /** Number of chunks that were requested, or are being verified. */
  get pending(): number {
    return this.#requestedFrom.size + this.#verifying.size
  }

  addSource(id: string, have: Bitfield, grows: boolean): void {
    this.removeSource(id)
    this.#sources.set(id, { have, grows, pace: new ThroughputEstimator(this.#options.lengths) })
    this.#adjustSourceCounts(have, 1)
  }

  /** Updates the chunks of a source. Returns whether it has more than before. */
  update(id: string, have: Bitfield, grows: boolean): boolean {
    const source = this.#sources.get(id)
    if (source === undefined) return false
    const hasMore = have.count > source.have.count
    this.#adjustSourceCounts(source.have, -1)
    source.have = have
    source.grows = grows
    this.#adjustSourceCounts(have, 1)
    return hasMore
  }

  removeSource(id: string): void {
    const source = this.#sources.get(id)
    if (source === undefined) return
    this.release(id)
    this.#adjustSourceCounts(source.have, -1)
    this.#sources.delete(id)
  }

  /** Cancels the given chunk requests to a source, or all of them if `chunks` is omitted. */
  release(id: string, chunks?: readonly number[]): void {
    const pace = this.#sources.get(id)?.pace
    for (const index of chunks ?? pace?.asked.slice() ?? []) {
      if (pace?.forget(index) === true) this.#removeRequest(id, index)
    }
  }

  /** The first missing chunk that no source has, or undefined. */
  unavailable(): number | undefined {
    for (let index = 0; index < this.#sourceCounts.length; index++)
      if (!this.#options.have.has(index) && this.#sourceCounts[index] === 0 && !this.#verifying.has(index)) return index
    return undefined
  }

  /** Requests these chunks before all others, in the order of the calls. */
  prioritize(first: number, count: number): void {
    this.#urgent.push({ first, end: first + count })
  }

  /**
   * Picks the chunks for the next request to a source, and marks them as requested. Empty if the source is saturated or
   * has no needed chunk.
   */
  take(id: string, nowMs: number): number[] {
    const source = this.#sources.get(id)
    if (source === undefined) return []
    const batch: number[] = []
    for (;;) {
      const index = this.#pick(id, source, nowMs)
      if (index === undefined) return batch
      const length = this.#options.lengths[index]!
      if (!source.pace.hasRoom(length)) return batch
      source.pace.request(index, nowMs)
      this.#requestedFrom.set(index, [...(this.#requestedFrom.get(index) ?? []), id])
      batch.push(index)
      if (batch.length === MAX_CHUNKS_PER_REQUEST || !source.pace.isFast(length, MAX_CHUNKS_PER_REQUEST)) return batch
    }
  }

  /**
   * Records that a chunk has arrived and is being verified. It is not requested again until `settle`. Returns false if
   * it was not requested or is already present.
   */
  received(id: string, index: number, nowMs: number): boolean {
    if (this.#sources.get(id)?.pace.received(index, nowMs) !== true) return false
    this.#removeRequest(id, index)
    if (this.#options.have.has(index)) return false
    this.#verifying.set(index, (this.#verifying.get(index) ?? 0) + 1)
    return true
  }

  /** Records that a chunk's verification has finished. The `have` bitfield shows whether it passed. */
  settle(index: number): void {
    const remaining = (this.#verifying.get(index) ?? 1) - 1
    if (remaining > 0) this.#verifying.set(index, remaining)
    else this.#verifying.delete(index)
    // Other sources may still send the chunk, but nobody waits for it.
    if (this.#options.have.has(index)) this.#requestedFrom.delete(index)
    this.#rewindCursor(index)
  }

  /** A source does not have a chunk that it had announced. */
  markMissing(id: string, index: number): void {
    this.release(id, [index])
    const source = this.#sources.get(id)
    if (source === undefined || !source.have.has(index)) return
    source.have.unset(index)
    this.#sourceCounts[index]! -= 1
  }

  #pick(id: string, source: Source, nowMs: number): number | undefined {
    return (
      this.#pickUrgent(id, source, nowMs) ??
      this.#pickLate(id, source, nowMs) ??
      this.#pickNext(source) ??
      this.#pickDuplicate(id, source, nowMs)
    )
  }

  #pickUrgent(id: string, source: Source, nowMs: number): number | undefined {
    const { have } = this.#options
    for (const range of this.#urgent) {
      while (range.first < range.end && have.has(range.first)) range.first += 1
      for (let index = range.first; index < range.end; index++) {
        if (this.#needsRequest(index) && source.have.has(index)) return index
        if (this.#isFaster(id, source, index, nowMs, FASTER_SHARE)) return index
      }
    }
    this.#urgent = this.#urgent.filter(({ first, end }) => first < end)
    return undefined
  }

  /** A pending chunk before the cursor whose source is much too slow. */
  #pickLate(id: string, source: Source, nowMs: number): number | undefined {
    for (const [index, sourceIds] of this.#requestedFrom) {
      if (index >= this.#cursor || sourceIds.length > 1) continue
      if (this.#expectedMs(index, nowMs) > LATE_MS && this.#isFaster(id, source, index, nowMs, LATE_SHARE)) return index
    }
    return undefined
  }

  /**
   * The rarest of the next chunks. Ties are broken at random if other nodes or fetches are downloading the blob too.
   */
  #pickNext(source: Source): number | undefined {
    const { lengths, random } = this.#options
    while (this.#cursor < lengths.length && !this.#needsRequest(this.#cursor)) this.#cursor += 1
    const isRandom = this.isShared || [...this.#sources.values()].some(({ grows }) => grows)
    let best: number | undefined
    let candidateCount = 0
    let tieCount = 0
    for (let index = this.#cursor; index < lengths.length; index++) {
      if (!this.#needsRequest(index)) continue
      if (++candidateCount > LOOKAHEAD && best !== undefined) break
      if (!source.have.has(index)) continue
      const rarityGain = best === undefined ? 1 : this.#sourceCounts[best]! - this.#sourceCounts[index]!
      if (rarityGain < 0 || (rarityGain === 0 && !isRandom)) continue
      tieCount = rarityGain > 0 ? 1 : tieCount + 1
      if (rarityGain > 0 || random() * tieCount < 1) best = index
    }
    return best
  }

  /** The chunk pending at other sources that would arrive last. */
  #pickDuplicate(id: string, source: Source, nowMs: number): number | undefined {
    let best: number | undefined
    let bestMs = 0
    for (const index of this.#requestedFrom.keys()) {
      const ms = this.#expectedMs(index, nowMs)
      if (ms > bestMs && this.#isFaster(id, source, index, nowMs, FASTER_SHARE)) {
        best = index
        bestMs = ms
      }
    }
    return best
  }

  /** Whether this source would deliver a pending chunk within `share` of its currently expected time. */
  #isFaster(id: string, source: Source, index: number, nowMs: number, share: number): boolean {
    const sourceIds = this.#requestedFrom.get(index)
    if (sourceIds === undefined || sourceIds.length >= MAX_COPIES || sourceIds.includes(id)) return false
    if (this.#options.have.has(index) || this.#verifying.has(index) || !source.have.has(index)) return false
    return source.pace.etaMs(index, nowMs) < share * this.#expectedMs(index, nowMs)
  }

  /** The expected time until the fastest pending request delivers the chunk. */
  #expectedMs(index: number, nowMs: number): number {
    const sourceIds = this.#requestedFrom.get(index) ?? []
    return Math.min(...sourceIds.map((id) => this.#sources.get(id)?.pace.etaMs(index, nowMs) ?? Infinity))
  }

  #needsRequest(index: number): boolean {
    return !this.#options.have.has(index) && !this.#requestedFrom.has(index) && !this.#verifying.has(index)
  }

  #removeRequest(id: string, index: number): void {
    const remaining = (this.#requestedFrom.get(index) ?? []).filter((each) => each !== id)
    if (remaining.length > 0) this.#requestedFrom.set(index, remaining)
    else this.#requestedFrom.delete(index)
    this.#rewindCursor(index)
  }

  #rewindCursor(index: number): void {
    if (this.#needsRequest(index)) this.#cursor = Math.min(this.#cursor, index)
  }

  #adjustSourceCounts(have: Bitfield, delta: 1 | -1): void {
    for (let index = 0; index < this.#sourceCounts.length; index++)
      if (have.has(index)) this.#sourceCounts[index]! += delta
  }
}
