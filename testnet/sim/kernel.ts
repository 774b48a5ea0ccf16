/**
 * The clock and event queue of a run: a hierarchical timing wheel over typed arrays. Time is an integer number of
 * milliseconds in a double, so it can exceed 2^32. Events run in order of time, then in order of scheduling, so runs
 * are deterministic.
 *
 * The wheel has three levels of 1,024 slots. A slot of the lowest level is one millisecond, a slot of the second is a
 * block of 2^10 ms, and a slot of the third is a block of 2^20 ms (17 minutes). Each level covers one block of the
 * level above; events beyond the third level (2^30 ms, 12.4 days) wait in an overflow list. Blocks are aligned, and
 * events cascade into a slot from the level above before any event is inserted directly, so each slot stays in
 * scheduling order.
 */

const BITS = 10
const SLOTS = 1 << BITS
const LEVELS = 3
const SPAN = [2 ** BITS, 2 ** (2 * BITS), 2 ** (3 * BITS)] as const
const NONE = -1
const OVERFLOW = LEVELS * SLOTS
const KIND_MASK = 0xffff
/**
 * An event is eight 32-bit words, half a cache line: kind and generation, node, a, b, next event, unused, time (two
 * words).
 */
const WORDS = 8
const NODE = 1
const A = 2
const B = 3
const NEXT = 4
/** The offset of an event's time when the same memory is read as doubles. */
const TIME = 3

/** Called for each event with its kind, its node and its two payload numbers. */
export type Handler = (kind: number, node: number, a: number, b: number) => void

export class Kernel {
  /** Virtual milliseconds since the run began. */
  now = 0
  /** The number of events that have run. */
  events = 0
  /** The number of events that are still queued. */
  pending = 0

  /**
   * The storage of all events. The upper half of an event's first word is its generation, which is incremented whenever
   * the entry is reused, so a stale handle cancels nothing.
   */
  #words = new Int32Array(0)
  #times = new Float64Array(0)
  #freeListHead = NONE
  /** The high-water mark: entries from this index on have never been used. */
  #used = 0
  /** The first and the last event of each slot. */
  #slotEnds = new Int32Array((OVERFLOW + 1) * 2).fill(NONE)
  #filledSlotBits = new Uint32Array((LEVELS * SLOTS) / 32)
  /** The start and end times of the current block of each level. */
  #begin0 = 0
  #begin1 = 0
  #begin2 = 0
  #end0: number = SPAN[0]
  #end1: number = SPAN[1]
  #end2: number = SPAN[2]

  /** @param capacity events that fit before the arrays are doubled */
  constructor(capacity = 1024) {
    this.#grow(Math.max(1, capacity))
  }

  /** The queue's memory use in bytes. */
  get bytes(): number {
    return this.#words.length * 4 + (OVERFLOW + 1) * 8
  }

  /**
   * Schedules an event; a time in the past counts as now. `kind` is 1 to 65,535, `a` and `b` are 32-bit.
   * @returns a handle for `cancel`
   */
  at(timeMs: number, kind: number, node = 0, a = 0, b = 0): number {
    const eventIndex = this.#freeListHead === NONE ? this.#allocate() : this.#freeListHead
    const words = this.#words
    const base = eventIndex * WORDS
    if (eventIndex === this.#freeListHead) this.#freeListHead = words[base + NEXT] as number
    const generation = (words[base] as number) & ~KIND_MASK
    words[base] = generation | kind
    words[base + NODE] = node
    words[base + A] = a
    words[base + B] = b
    const at = timeMs > this.now ? timeMs : this.now
    this.#times[eventIndex * (WORDS / 2) + TIME] = at
    this.#insert(eventIndex, at)
    this.pending++
    return eventIndex * 65_536 + (generation >>> 16)
  }

  /** Schedules an event `delayMs` from now. */
  after(delayMs: number, kind: number, node = 0, a = 0, b = 0): number {
    return this.at(this.now + delayMs, kind, node, a, b)
  }

  /** Cancels an event. @returns false if it has run or was cancelled before */
  cancel(handle: number): boolean {
    const eventIndex = Math.floor(handle / 65_536)
    const word = this.#words[eventIndex * WORDS]
    if (word === undefined || word >>> 16 !== handle % 65_536 || (word & KIND_MASK) === 0) return false
    this.#words[eventIndex * WORDS] = word & ~KIND_MASK
    this.pending--
    return true
  }

  /** Runs all events up to and including `endMs`, and sets the clock to `endMs`. */
  run(endMs: number, handler: Handler): void {
    for (;;) {
      const slot = this.now - this.#begin0
      this.#drain(slot, handler)
      const next = this.#nextSlot(0, slot + 1)
      const nextTimeMs = next === NONE ? this.#nextBlock() : this.#begin0 + next
      if (nextTimeMs > endMs || nextTimeMs === Infinity) break
      this.#advance(nextTimeMs)
    }
    if (endMs !== Infinity && endMs > this.now) this.#advance(endMs)
  }

  /** Runs the events of the slot that is due, including those that are added to it meanwhile. */
  #drain(slot: number, handler: Handler): void {
    const ends = this.#slotEnds
    for (let eventIndex = ends[slot * 2] as number; eventIndex !== NONE; eventIndex = ends[slot * 2] as number) {
      const words = this.#words
      const base = eventIndex * WORDS
      const next = words[base + NEXT] as number
      ends[slot * 2] = next
      if (next === NONE) this.#markEmpty(slot)
      const kind = (words[base] as number) & KIND_MASK
      const node = words[base + NODE] as number
      const a = words[base + A] as number
      const b = words[base + B] as number
      this.#release(eventIndex)
      if (kind === 0) continue
      this.pending--
      this.events++
      handler(kind, node, a, b)
    }
  }

  /** Beginning of the next block, of any level, that holds events; Infinity if no events are left. */
  #nextBlock(): number {
    for (let level = 1; level < LEVELS; level++) {
      const width = SPAN[level - 1] as number
      const span = SPAN[level] as number
      const begin = Math.floor(this.now / span) * span
      const found = this.#nextSlot(level, Math.floor((this.now - begin) / width) + 1)
      if (found !== NONE) return begin + found * width
    }
    let earliest = Infinity
    for (
      let eventIndex = this.#slotEnds[OVERFLOW * 2] as number;
      eventIndex !== NONE;
      eventIndex = this.#next(eventIndex)
    ) {
      if (((this.#words[eventIndex * WORDS] as number) & KIND_MASK) !== 0)
        earliest = Math.min(earliest, this.#timeOf(eventIndex))
    }
    return earliest === Infinity ? earliest : Math.floor(earliest / SPAN[2]) * SPAN[2]
  }

  /** Moves the clock. On entering a block, the events that wait in its slot move down a level. */
  #advance(timeMs: number): void {
    this.now = timeMs
    if (timeMs < this.#end0) return
    const isNewBlock2 = timeMs >= this.#end2
    const isNewBlock1 = timeMs >= this.#end1
    this.#begin0 = Math.floor(timeMs / SPAN[0]) * SPAN[0]
    this.#begin1 = Math.floor(timeMs / SPAN[1]) * SPAN[1]
    this.#begin2 = Math.floor(timeMs / SPAN[2]) * SPAN[2]
    this.#end0 = this.#begin0 + SPAN[0]
    this.#end1 = this.#begin1 + SPAN[1]
    this.#end2 = this.#begin2 + SPAN[2]
    if (isNewBlock2) this.#cascade(OVERFLOW)
    if (isNewBlock1) this.#cascade(2 * SLOTS + Math.floor((timeMs - this.#begin2) / SPAN[1]))
    this.#cascade(SLOTS + Math.floor((timeMs - this.#begin1) / SPAN[0]))
  }

  #cascade(slot: number): void {
    let eventIndex = this.#slotEnds[slot * 2] as number
    this.#slotEnds[slot * 2] = NONE
    this.#markEmpty(slot)
    while (eventIndex !== NONE) {
      const next = this.#next(eventIndex)
      if (((this.#words[eventIndex * WORDS] as number) & KIND_MASK) === 0) this.#release(eventIndex)
      else this.#insert(eventIndex, this.#timeOf(eventIndex))
      eventIndex = next
    }
  }

  #insert(eventIndex: number, at: number): void {
    const slot = this.#slotOf(at)
    const words = this.#words
    const ends = this.#slotEnds
    words[eventIndex * WORDS + NEXT] = NONE
    if (ends[slot * 2] === NONE) {
      ends[slot * 2] = eventIndex
      if (slot !== OVERFLOW)
        this.#filledSlotBits[slot >>> 5] = (this.#filledSlotBits[slot >>> 5] as number) | (1 << (slot & 31))
    } else words[(ends[slot * 2 + 1] as number) * WORDS + NEXT] = eventIndex
    ends[slot * 2 + 1] = eventIndex
  }

  /** The slot for a time. Blocks start at multiples of their length, so the offset within a block fits in 32 bits. */
  #slotOf(at: number): number {
    if (at < this.#end0) return (at - this.#begin0) | 0
    if (at < this.#end1) return SLOTS + ((at - this.#begin1) >>> BITS)
    if (at < this.#end2) return 2 * SLOTS + ((at - this.#begin2) >>> (2 * BITS))
    return OVERFLOW
  }

  #next(eventIndex: number): number {
    return this.#words[eventIndex * WORDS + NEXT] as number
  }

  #timeOf(eventIndex: number): number {
    return this.#times[eventIndex * (WORDS / 2) + TIME] as number
  }

  /** The first non-empty slot of a level at or after `from`, or NONE. */
  #nextSlot(level: number, from: number): number {
    if (from >= SLOTS) return NONE
    const base = level * (SLOTS / 32)
    let word = base + (from >>> 5)
    let bits = (this.#filledSlotBits[word] as number) & (-1 << (from & 31))
    while (bits === 0) {
      if (++word === base + SLOTS / 32) return NONE
      bits = this.#filledSlotBits[word] as number
    }
    return (word - base) * 32 + (31 - Math.clz32(bits & -bits))
  }

  #markEmpty(slot: number): void {
    if (slot !== OVERFLOW)
      this.#filledSlotBits[slot >>> 5] = (this.#filledSlotBits[slot >>> 5] as number) & ~(1 << (slot & 31))
  }

  #release(eventIndex: number): void {
    const words = this.#words
    const base = eventIndex * WORDS
    // Increment the generation and clear the kind.
    words[base] = ((words[base] as number) & ~KIND_MASK) + KIND_MASK + 1
    words[base + NEXT] = this.#freeListHead
    this.#freeListHead = eventIndex
  }

  /** Allocates a never-used entry. Entries are allocated in order, so unneeded memory is never touched. */
  #allocate(): number {
    if (this.#used * WORDS === this.#words.length) this.#grow(this.#used * 2)
    return this.#used++
  }

  #grow(capacity: number): void {
    const words = new Int32Array(capacity * WORDS)
    words.set(this.#words)
    this.#words = words
    this.#times = new Float64Array(words.buffer)
  }
}
