/**
 * Estimates a source's throughput, how much to request from it, and when a requested chunk will arrive. The caller
 * supplies the time.
 */

/** Time constant of the moving average. */
const AVERAGE_MS = 1000
/** Shorter intervals are not measured, since the chunks of one read arrive in bursts. */
const MIN_INTERVAL_MS = 100
/**
 * The request window covers this much transfer time, or three round trips if that is longer, so that the measured rate
 * can still grow.
 */
const WINDOW_MS = 500
const WINDOW_ROUND_TRIPS = 3
/** Caps the window, since received data stays in memory until it is verified. */
const MAX_WINDOW_BYTES = 24 * 1024 * 1024
/** Assumed rate of a source that has not sent anything yet. */
const GUESS_BYTES_PER_MS = 1000

/** Times are monotonic ms. Chunks arrive in the order of their requests. */
export class ThroughputEstimator {
  /** Requested chunks that have not arrived, in order. */
  readonly asked: number[] = []
  #lengths: readonly number[]
  #pendingBytes = 0
  /** Bytes per ms; 0 before the first chunk. */
  #rate = 0
  #roundTripMs = Infinity
  #sampleStartMs = 0
  #sampleBytes = 0
  /** When the source last sent data, or received a request while idle. */
  #lastActiveMs = 0

  constructor(lengths: readonly number[]) {
    this.#lengths = lengths
  }

  /** Whether the source is fast enough for requests of several chunks. */
  isFast(length: number, batchSize: number): boolean {
    return this.#windowBytes() >= length * batchSize
  }

  /** Whether one more chunk may be requested. Two are always allowed, so that the source is not idle between them. */
  hasRoom(length: number): boolean {
    return this.asked.length < 2 || this.#pendingBytes + length <= this.#windowBytes()
  }

  request(index: number, nowMs: number): void {
    if (this.asked.length === 0) {
      this.#sampleStartMs = nowMs
      this.#sampleBytes = 0
      this.#lastActiveMs = nowMs
    }
    this.asked.push(index)
    this.#pendingBytes += this.#lengths[index]!
  }

  /** Records the arrival of a chunk, valid or not. Returns whether it was requested. */
  received(index: number, nowMs: number): boolean {
    if (!this.forget(index)) return false
    this.#lastActiveMs = nowMs
    this.#sampleBytes += this.#lengths[index]!
    const ms = nowMs - this.#sampleStartMs
    if (this.#rate === 0) {
      this.#roundTripMs = ms
      this.#rate = this.#sampleBytes / Math.max(ms, 0.01)
    } else if (ms >= MIN_INTERVAL_MS) {
      const weight = 1 - Math.exp(-ms / AVERAGE_MS)
      this.#rate += weight * (this.#sampleBytes / ms - this.#rate)
      this.#roundTripMs = Math.min(this.#roundTripMs, ms)
    } else return true
    this.#sampleStartMs = nowMs
    this.#sampleBytes = 0
    return true
  }

  /** Removes a chunk from the pending requests. Returns whether it was requested. */
  forget(index: number): boolean {
    const position = this.asked.indexOf(index)
    if (position < 0) return false
    this.asked.splice(position, 1)
    this.#pendingBytes -= this.#lengths[index]!
    return true
  }

  /** Time until a chunk arrives, or would if it were requested now. The estimate grows while the source is stalled. */
  etaMs(index: number, nowMs: number): number {
    let bytes = 0
    let isRequested = false
    for (const each of this.asked) {
      bytes += this.#lengths[each]!
      isRequested = each === index
      if (isRequested) break
    }
    if (!isRequested) bytes += this.#lengths[index]!
    return bytes / this.#rateNow(nowMs)
  }

  #rateNow(nowMs: number): number {
    const rate = this.#rate === 0 ? GUESS_BYTES_PER_MS : this.#rate
    const next = this.asked[0]
    if (next === undefined) return rate
    const idleMs = nowMs - this.#lastActiveMs
    const length = this.#lengths[next]!
    // The source counts as stalled after twice the time that the next chunk should take.
    return idleMs > (2 * length) / rate ? length / idleMs : rate
  }

  #windowBytes(): number {
    const ms = Number.isFinite(this.#roundTripMs) ? Math.max(WINDOW_MS, WINDOW_ROUND_TRIPS * this.#roundTripMs) : 0
    return Math.min(MAX_WINDOW_BYTES, this.#rate * ms)
  }
}
