/**
 * Decides which chunk to request from which source. Urgent chunks come first, then late ones, then the rarest of the
 * next few in order, so that files complete one after another. Near the end, chunks still pending at slow sources are
 * requested again from faster ones. It does no I/O, and the caller supplies time and randomness.
 */
import type { Bitfield } from './bitfield.ts'
import { ThroughputEstimator } from './pace.ts'
import { DEFAULT_LIMITS, type RequestLimits } from './source.ts'

/** A request takes this share of the source's window, so that others are under way when it ends. */
const REQUEST_SHARE = 0.25
const MAX_REQUEST_BYTES = 4 * 1024 * 1024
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
  limits: RequestLimits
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

  addSource(id: string, have: Bitfield, grows: boolean, limits = DEFAULT_LIMITS): void {
    this.removeSource(id)
    const pace = new ThroughputEstimator(this.#options.lengths, limits.firstWindowBytes)
    this.#sources.set(id, { have, grows, limits, pace })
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
    for (const index of chunks ?? pace?.asked ?? []) {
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
    const { pace, limits } = source
    const maxBytes = Math.min(MAX_REQUEST_BYTES, REQUEST_SHARE * pace.windowBytes)
    if (!pace.hasRoom(maxBytes)) return []
    const batch: number[] = []
    let bytes = 0
    for (const index of this.#picks(id, source, nowMs)) {
      const length = this.#options.lengths[index]!
      if (!pace.hasRoom(length) || (bytes > 0 && bytes + length > maxBytes)) break
      pace.request(index, nowMs)
      this.#requestedFrom.set(index, [...(this.#requestedFrom.get(index) ?? []), id])
      bytes += length
      if (batch.push(index) === limits.chunks) break
    }
    return batch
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

  /** The chunks to request from a source, best first. The caller requests each before it takes the next. */
  *#picks(id: string, source: Source, nowMs: number): Generator<number> {
    const hasOthers = this.#sources.size > 1
    yield* this.#urgentPicks(id, source, nowMs)
    if (hasOthers) yield* this.#latePicks(id, source, nowMs)
    for (let index = this.#pickNext(source); index !== undefined; index = this.#pickNext(source)) yield index
    if (hasOthers) yield* this.#duplicatePicks(id, source, nowMs)
  }

  *#urgentPicks(id: string, source: Source, nowMs: number): Generator<number> {
    const { have } = this.#options
    for (const range of this.#urgent) while (range.first < range.end && have.has(range.first)) range.first += 1
    this.#urgent = this.#urgent.filter(({ first, end }) => first < end)
    for (const { first, end } of this.#urgent) {
      for (let index = first; index < end; index++) {
        const isUnrequested = this.#needsRequest(index) && source.have.has(index)
        if (isUnrequested || this.#isFaster(id, source, index, nowMs, FASTER_SHARE)) yield index
      }
    }
  }

  /** The pending chunks before the cursor whose source is much too slow. */
  *#latePicks(id: string, source: Source, nowMs: number): Generator<number> {
    for (const [index, sourceIds] of this.#requestedFrom) {
      if (index >= this.#cursor || sourceIds.length > 1 || sourceIds[0] === id) continue
      if (this.#expectedMs(index, nowMs) > LATE_MS && this.#isFaster(id, source, index, nowMs, LATE_SHARE)) yield index
    }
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
      // None is rarer than a chunk that only this source has.
      if (!isRandom && this.#sourceCounts[index] === 1) break
    }
    return best
  }

  /** The chunks pending at other sources, beginning with the one that would arrive last. */
  *#duplicatePicks(id: string, source: Source, nowMs: number): Generator<number> {
    const isFaster = (index: number): boolean => this.#isFaster(id, source, index, nowMs, FASTER_SHARE)
    const candidates = [...this.#requestedFrom.keys()]
      .filter(isFaster)
      .map((index) => ({ index, ms: this.#expectedMs(index, nowMs) }))
    // Each request makes this source's queue longer.
    for (const { index } of candidates.sort((a, b) => b.ms - a.ms)) if (isFaster(index)) yield index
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
