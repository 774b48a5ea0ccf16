/**
 * Models the bandwidth of each node's access link. An uplink sends messages one at a time. Receiving overlaps with
 * sending, unless the downlink is slower or busy. A downlink serves messages in order of arrival, so a message from far
 * away does not delay others that arrive before it.
 */

/** The initial capacity for busy intervals per link. It is doubled as needed. */
const INITIAL_INTERVALS = 4
/**
 * Beyond this many busy intervals, a new one is merged with its neighbour, and the gap between them also counts as
 * busy.
 */
const MAX_INTERVALS = 64

/**
 * The access links of all nodes. Rates are in bytes per ms (1 Mbit/s is 125). With a rate of Infinity, only latency
 * counts.
 */
export class AccessLinks {
  #uplinkFreeAt: Float64Array
  #upRate: Float64Array
  #downRate: Float64Array
  /**
   * For each receiver, up to `#capacity` (start, end) intervals in which its downlink is busy. They are sorted and
   * disjoint.
   */
  #busy = new Float64Array(0)
  #intervalCounts: Uint8Array
  #capacity = INITIAL_INTERVALS

  constructor(upBytesPerMs: ArrayLike<number>, downBytesPerMs: ArrayLike<number> = upBytesPerMs) {
    this.#upRate = Float64Array.from(upBytesPerMs)
    this.#downRate = Float64Array.from(downBytesPerMs)
    this.#uplinkFreeAt = new Float64Array(this.#upRate.length)
    this.#intervalCounts = new Uint8Array(this.#downRate.length)
  }

  /** Sends a message at `nowMs`, and returns the arrival time of its last byte in fractional ms. */
  send(from: number, to: number, bytes: number, nowMs: number, latencyMs: number): number {
    const sendStartMs = Math.max(nowMs, this.#uplinkFreeAt[from] as number)
    const sendEndMs = sendStartMs + bytes / (this.#upRate[from] as number)
    this.#uplinkFreeAt[from] = sendEndMs
    const receiveMs = bytes / (this.#downRate[to] as number)
    if (receiveMs === 0) return sendEndMs + latencyMs
    return Math.max(sendEndMs + latencyMs, this.#reserve(to, sendStartMs + latencyMs, receiveMs, nowMs))
  }

  /**
   * Reserves `receiveMs` ms of a downlink's free time, starting at `from`. Returns the time at which the reservation
   * ends.
   */
  #reserve(node: number, from: number, receiveMs: number, nowMs: number): number {
    if (this.#busy.length === 0) this.#busy = new Float64Array(this.#intervalCounts.length * 2 * this.#capacity)
    this.#dropPast(node, nowMs)
    const intervals = this.#busy
    const begin = node * 2 * this.#capacity
    const end = begin + 2 * (this.#intervalCounts[node] as number)
    let first = end
    while (first > begin && (intervals[first - 1] as number) >= from) first -= 2
    let at = from
    let remainingMs = receiveMs
    let last = first
    for (; last < end; last += 2) {
      const gap = (intervals[last] as number) - at
      if (gap >= remainingMs) break
      if (gap > 0) remainingMs -= gap
      at = intervals[last + 1] as number
    }
    if (last > first)
      this.#joinIntervals(node, first, last, Math.min(from, intervals[first] as number), at + remainingMs)
    else this.#insert(node, first - begin, from, at + remainingMs)
    return at + remainingMs
  }

  /** Drops intervals that have ended. */
  #dropPast(node: number, nowMs: number): void {
    const intervals = this.#busy
    const begin = node * 2 * this.#capacity
    const end = begin + 2 * (this.#intervalCounts[node] as number)
    let first = begin
    while (first < end && (intervals[first + 1] as number) <= nowMs) first += 2
    if (first === begin) return
    for (let index = first; index < end; index++) intervals[index - first + begin] = intervals[index] as number
    this.#intervalCounts[node] = (end - first) / 2
  }

  /** Replaces the intervals at indices [`first`, `last`) with a single one. */
  #joinIntervals(node: number, first: number, last: number, from: number, to: number): void {
    const intervals = this.#busy
    const end = 2 * (node * this.#capacity + (this.#intervalCounts[node] as number))
    intervals[first] = from
    intervals[first + 1] = to
    for (let index = last; index < end; index++) intervals[index - last + first + 2] = intervals[index] as number
    this.#intervalCounts[node] = (this.#intervalCounts[node] as number) - (last - first) / 2 + 1
  }

  /** Inserts an interval before the one at `offset`. */
  #insert(node: number, offset: number, from: number, to: number): void {
    if (this.#intervalCounts[node] === this.#capacity) {
      if (this.#capacity < MAX_INTERVALS) this.#grow()
      else return this.#merge(node, offset, from, to)
    }
    const intervals = this.#busy
    const first = node * 2 * this.#capacity + offset
    for (let index = 2 * (node * this.#capacity + (this.#intervalCounts[node] as number)) - 1; index >= first; index--)
      intervals[index + 2] = intervals[index] as number
    intervals[first] = from
    intervals[first + 1] = to
    this.#intervalCounts[node] = (this.#intervalCounts[node] as number) + 1
  }

  /** Merges an interval with the one before it, or with the next one if it is the first. */
  #merge(node: number, offset: number, from: number, to: number): void {
    const first = node * 2 * this.#capacity + offset
    if (offset > 0) this.#busy[first - 1] = to
    else this.#busy[first] = Math.min(from, this.#busy[first] as number)
  }

  /** Doubles the interval capacity of every link. */
  #grow(): void {
    const oldIntervals = this.#busy
    const width = 2 * this.#capacity
    this.#capacity *= 2
    this.#busy = new Float64Array(oldIntervals.length * 2)
    for (let node = 0; node < this.#intervalCounts.length; node++)
      this.#busy.set(oldIntervals.subarray(node * width, (node + 1) * width), node * 2 * width)
  }
}
