/**
 * Storage for running Kademlia lookups. Each lookup has a block of memory with a header and its candidates, which are
 * the peers that it has learned of. A candidate's `number` is its index in the block's arrays, and does not change
 * while it is stored. `order` lists the numbers by distance to the target (see `distanceOf`). IDs are distinct, so two
 * candidates with the same distance are the same peer.
 */
import { FARTHEST } from './ids.ts'

export const NEW = 0
export const ASKED = 1
export const ANSWERED = 2
/** The peer did not respond. It stays in the block, so that it is not queried again. */
export const FAILED = 3

/**
 * A block starts with a 16-word header, which fills one cache line. The first 13 words belong to the caller
 * (`LookupPool`). The last three hold the count of queried candidates, the count of all candidates, and a rank before
 * which all candidates have been queried.
 */
const QUERIED_COUNT_WORD = 13
const COUNT_WORD = 14
const CURSOR_WORD = 15
const HEADER_WORDS = 16
/**
 * The number of buckets in the hash table that finds a candidate by its distance. Each bucket is a linked list,
 * selected by the hash's upper bits.
 */
const HASH_BUCKETS = 128
const BUCKET_SHIFT = 25
/** Marks the end of a list. */
const END_OF_LIST = 255

/** The blocks, indexed by lookup slot. A candidate's rank is its 0-based position in the block's `order`. */
export class Candidates {
  /** The maximum number of candidates in a block. */
  readonly size: number
  /** Number of words in a block. */
  readonly words: number
  /** The memory of all blocks, viewed as signed words, bytes and doubles. */
  memory = new Int32Array(0)
  bytes = new Uint8Array(0)
  doubles = new Float64Array(0)
  /** The offset of each word array within a block, in words. The arrays are indexed by candidate number. */
  readonly distance = HEADER_WORDS
  readonly peer: number
  /** The offset of the request deadlines, which are in ms since the lookup began. */
  readonly dueAfterMs: number
  /**
   * The offset of each byte array within a block, in bytes. `order` is indexed by rank, the others by candidate number.
   */
  readonly order: number
  readonly state: number
  /** The length of the chain of responses that led to the candidate. */
  readonly depth: number
  /** The disjoint path that first learned of the candidate. */
  readonly path: number
  #nextOffset: number
  #bucketsOffset: number
  #maxUnqueried: number

  /**
   * @param size at most 255
   * @param maxUnqueried the maximum number of unqueried candidates to keep (the closest ones)
   */
  constructor(size: number, maxUnqueried = size) {
    this.size = size
    this.#maxUnqueried = maxUnqueried
    this.peer = this.distance + size
    this.dueAfterMs = this.peer + size
    this.order = (this.dueAfterMs + size) * 4
    this.state = this.order + size
    this.depth = this.state + size
    this.path = this.depth + size
    this.#nextOffset = this.path + size
    this.#bucketsOffset = this.#nextOffset + size
    this.words = Math.ceil((this.#bucketsOffset + HASH_BUCKETS) / 64) * 16
  }

  /** Clears a lookup's block, including the caller's header words. */
  reset(slot: number): void {
    const base = slot * this.words
    this.memory.fill(0, base, base + HEADER_WORDS)
    this.bytes.fill(END_OF_LIST, base * 4 + this.#bucketsOffset, base * 4 + this.#bucketsOffset + HASH_BUCKETS)
  }

  count(slot: number): number {
    return this.memory[slot * this.words + COUNT_WORD] as number
  }

  /** The number of the candidate at a rank. */
  numberAt(slot: number, rank: number): number {
    return this.bytes[slot * this.words * 4 + this.order + rank] as number
  }

  stateOf(slot: number, number: number): number {
    return this.bytes[slot * this.words * 4 + this.state + number] as number
  }

  setState(slot: number, number: number, state: number): void {
    this.bytes[slot * this.words * 4 + this.state + number] = state
  }

  /** Marks a candidate as queried. */
  ask(slot: number, number: number): void {
    const queriedCountIndex = slot * this.words + QUERIED_COUNT_WORD
    this.memory[queriedCountIndex] = (this.memory[queriedCountIndex] as number) + 1
    this.setState(slot, number, ASKED)
  }

  /** The count of candidates that were queried. */
  asks(slot: number): number {
    return this.memory[slot * this.words + QUERIED_COUNT_WORD] as number
  }

  /** Adds every `step`th peer of from[begin, end), except `owner` and existing candidates. */
  add(
    slot: number,
    owner: number,
    from: Int32Array,
    distances: Int32Array,
    begin: number,
    end: number,
    step: number,
    depth: number,
    path: number
  ): void {
    const { memory, bytes, size } = this
    const base = slot * this.words
    const distanceBase = base + this.distance
    const next = base * 4 + this.#nextOffset
    const bucketBase = base * 4 + this.#bucketsOffset
    const capacity = Math.min(size, (memory[base + QUERIED_COUNT_WORD] as number) + this.#maxUnqueried)
    let replaceRank = this.#replaceable(slot, capacity, size)
    for (let i = begin; i < end; i += step) {
      const distance = distances[i] as number
      // In a full block, a new candidate replaces the farthest unqueried one, if it is closer.
      if (replaceRank !== size && (replaceRank < 0 || distance >= this.#distanceAt(base, replaceRank))) continue
      const bucket = bucketBase + (Math.imul(distance, 0x9e3779b1) >>> BUCKET_SHIFT)
      let number = bytes[bucket] as number
      while (number !== END_OF_LIST && memory[distanceBase + number] !== distance)
        number = bytes[next + number] as number
      const peer = from[i] as number
      if (number !== END_OF_LIST || peer === owner) continue
      number = this.#insert(base, distance, replaceRank)
      bytes[next + number] = bytes[bucket] as number
      bytes[bucket] = number
      memory[base + this.peer + number] = peer
      bytes[base * 4 + this.state + number] = NEW
      bytes[base * 4 + this.depth + number] = depth
      bytes[base * 4 + this.path + number] = path
      replaceRank = this.#replaceable(slot, capacity, replaceRank)
    }
  }

  /** The rank of the closest unqueried candidate, or `count` if there is none. */
  firstNew(slot: number): number {
    const { memory, bytes } = this
    const base = slot * this.words
    const order = base * 4 + this.order
    const state = base * 4 + this.state
    const count = memory[base + COUNT_WORD] as number
    let rank = memory[base + CURSOR_WORD] as number
    while (rank < count && bytes[state + (bytes[order + rank] as number)] !== NEW) rank++
    memory[base + CURSOR_WORD] = rank
    return rank
  }

  /** How many of the `end` closest candidates have responded on a path. */
  answeredBefore(slot: number, end: number, path: number): number {
    const base = slot * this.words * 4 + this.path
    let answered = 0
    for (let rank = 0; rank < end; rank++) {
      const number = this.numberAt(slot, rank)
      if (this.stateOf(slot, number) === ANSWERED && this.bytes[base + number] === path) answered++
    }
    return answered
  }

  /** The distance of the `wanted`th closest candidate that has responded, or `FARTHEST` if there are fewer. */
  farthestAnswered(slot: number, wanted: number): number {
    const { memory, bytes } = this
    const base = slot * this.words
    const order = base * 4 + this.order
    const state = base * 4 + this.state
    const count = memory[base + COUNT_WORD] as number
    let remaining = wanted
    for (let rank = 0; rank < count; rank++) {
      const number = bytes[order + rank] as number
      if (bytes[state + number] === ANSWERED && --remaining === 0)
        return memory[base + this.distance + number] as number
    }
    return FARTHEST
  }

  /** How many of the `end` closest candidates have not failed. */
  remainingBefore(slot: number, end: number): number {
    let notFailed = 0
    for (let rank = 0; rank < end; rank++) if (this.stateOf(slot, this.numberAt(slot, rank)) !== FAILED) notFailed++
    return notFailed
  }

  /** Whether the `wanted` closest candidates, ignoring failed ones, have all responded. */
  haveAnswered(slot: number, wanted: number): boolean {
    const count = this.count(slot)
    let answered = 0
    for (let rank = 0; rank < count && answered < wanted; rank++) {
      const state = this.stateOf(slot, this.numberAt(slot, rank))
      if (state === FAILED) continue
      if (state !== ANSWERED) return false
      answered++
    }
    return answered > 0
  }

  /** The distance of the `wanted`th closest candidate that has not failed, or `FARTHEST` if there are fewer. */
  farthestOf(slot: number, wanted: number): number {
    const count = this.count(slot)
    let remaining = wanted
    for (let rank = 0; rank < count; rank++)
      if (this.stateOf(slot, this.numberAt(slot, rank)) !== FAILED && --remaining === 0)
        return this.#distanceAt(slot * this.words, rank)
    return FARTHEST
  }

  /** The count of candidates within a distance that have not failed. */
  countLeft(slot: number, limit: number): number {
    const base = slot * this.words
    const count = this.count(slot)
    let notFailed = 0
    for (let rank = 0; rank < count && this.#distanceAt(base, rank) <= limit; rank++)
      if (this.stateOf(slot, this.numberAt(slot, rank)) !== FAILED) notFailed++
    return notFailed
  }

  /** Marks all pending candidates farther than `limit` as failed, and returns their count. */
  drop(slot: number, limit: number): number {
    const base = slot * this.words
    const count = this.count(slot)
    let dropped = 0
    for (let number = 0; number < count; number++) {
      if (this.stateOf(slot, number) !== ASKED || (this.memory[base + this.distance + number] as number) <= limit)
        continue
      this.setState(slot, number, FAILED)
      dropped++
    }
    return dropped
  }

  /** Grows the memory to hold this many lookups. */
  grow(slots: number): void {
    const memory = new Int32Array(slots * this.words)
    memory.set(this.memory)
    this.memory = memory
    this.bytes = new Uint8Array(memory.buffer)
    this.doubles = new Float64Array(memory.buffer)
  }

  #distanceAt(base: number, rank: number): number {
    return this.memory[base + this.distance + (this.bytes[base * 4 + this.order + rank] as number)] as number
  }

  /**
   * The highest rank up to `from` whose candidate may be replaced by a closer one, or -1. Returns `size` if the block
   * still has room, so that none needs replacing.
   */
  #replaceable(slot: number, capacity: number, from: number): number {
    const count = this.count(slot)
    return count < capacity ? this.size : this.#lastNew(slot, Math.min(from, count - 1))
  }

  /** The highest rank up to `from` whose candidate is unqueried, or -1. */
  #lastNew(slot: number, from: number): number {
    let rank = from
    while (rank >= 0 && this.stateOf(slot, this.numberAt(slot, rank)) !== NEW) rank--
    return rank
  }

  /**
   * Inserts a candidate in distance order and returns its number: a new one, or that of the replaced candidate at rank
   * `replaceRank`.
   */
  #insert(base: number, distance: number, replaceRank: number): number {
    const { memory, bytes, size } = this
    const order = base * 4 + this.order
    const distanceBase = base + this.distance
    let rank = replaceRank
    let number = memory[base + COUNT_WORD] as number
    if (replaceRank === size) {
      rank = number
      memory[base + COUNT_WORD] = number + 1
    } else {
      number = bytes[order + replaceRank] as number
      this.#removeFromList(base, number)
    }
    for (; rank > 0; rank--) {
      const previous = bytes[order + rank - 1] as number
      if ((memory[distanceBase + previous] as number) < distance) break
      bytes[order + rank] = previous
    }
    bytes[order + rank] = number
    memory[distanceBase + number] = distance
    if (rank < (memory[base + CURSOR_WORD] as number)) memory[base + CURSOR_WORD] = rank
    return number
  }

  /** Removes a candidate from its hash bucket. */
  #removeFromList(base: number, number: number): void {
    const { bytes } = this
    const next = base * 4 + this.#nextOffset
    const distance = this.memory[base + this.distance + number] as number
    let linkOffset = base * 4 + this.#bucketsOffset + (Math.imul(distance, 0x9e3779b1) >>> BUCKET_SHIFT)
    while (bytes[linkOffset] !== number) linkOffset = next + (bytes[linkOffset] as number)
    bytes[linkOffset] = bytes[next + number] as number
  }
}
