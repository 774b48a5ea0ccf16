/**
 * Estimates a source's throughput, how much to request from it, and when a requested chunk will arrive. The caller
 * supplies the time.
 */

/** Time constant of the moving average. */
const AVERAGE_MS = 1000
/** The chunks of one read can arrive at the same time. */
const MIN_INTERVAL_MS = 0.001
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
/** Small chunks arrive in bursts, so a source is not stalled just because the next one is overdue. */
const BURST_BYTES = 1024 * 1024

interface Request {
  atMs: number
  /** The bytes that were requested before this chunk, since the first request. */
  offset: number
}

/** Times are monotonic ms. Chunks arrive in the order of their requests. */
export class ThroughputEstimator {
  /** Requested chunks that have not arrived, in order. */
  #requests = new Map<number, Request>()
  #lengths: readonly number[]
  #firstWindowBytes: number
  #pendingBytes = 0
  #requestedBytes = 0
  /** Bytes per ms; 0 before the first chunk. */
  #rate = 0
  /** The total weight of the measurements in `#rate`. It grows from 0 to 1, so the first ones count in full. */
  #weight = 0
  #roundTripMs = Infinity
  /** When the source last sent data, or received a request while idle. */
  #lastActiveMs = 0

  /** @param firstWindowBytes the window until the first chunk arrives */
  constructor(lengths: readonly number[], firstWindowBytes: number) {
    this.#lengths = lengths
    this.#firstWindowBytes = firstWindowBytes
  }

  /** Requested chunks that have not arrived, in order. */
  get asked(): number[] {
    return [...this.#requests.keys()]
  }

  /** How many bytes may be pending. */
  get windowBytes(): number {
    if (this.#rate === 0) return this.#firstWindowBytes
    return Math.min(MAX_WINDOW_BYTES, this.#rate * Math.max(WINDOW_MS, WINDOW_ROUND_TRIPS * this.#roundTripMs))
  }

  /** Whether this much more may be requested. Two chunks are always allowed, so that the source is not idle between them. */
  hasRoom(bytes: number): boolean {
    return this.#requests.size < 2 || this.#pendingBytes + bytes <= this.windowBytes
  }

  request(index: number, nowMs: number): void {
    if (this.#requests.size === 0) this.#lastActiveMs = nowMs
    this.#requests.set(index, { atMs: nowMs, offset: this.#requestedBytes })
    this.#requestedBytes += this.#lengths[index]!
    this.#pendingBytes += this.#lengths[index]!
  }

  /** Records the arrival of a chunk, valid or not. Returns whether it was requested. */
  received(index: number, nowMs: number): boolean {
    const request = this.#requests.get(index)
    if (request === undefined) return false
    this.forget(index)
    this.#roundTripMs = Math.min(this.#roundTripMs, nowMs - request.atMs)
    // Each measurement counts by its duration, so a burst of chunks weighs as much as the time that it took.
    const ms = Math.max(MIN_INTERVAL_MS, nowMs - this.#lastActiveMs)
    const weight = 1 - Math.exp(-ms / AVERAGE_MS)
    this.#weight += weight * (1 - this.#weight)
    this.#rate += (weight / this.#weight) * (this.#lengths[index]! / ms - this.#rate)
    this.#lastActiveMs = nowMs
    return true
  }

  /** Removes a chunk from the pending requests. Returns whether it was requested. */
  forget(index: number): boolean {
    if (!this.#requests.delete(index)) return false
    this.#pendingBytes -= this.#lengths[index]!
    return true
  }

  /** Time until a chunk arrives, or would if it were requested now. The estimate grows while the source is stalled. */
  etaMs(index: number, nowMs: number): number {
    const offset = this.#requests.get(index)?.offset ?? this.#requestedBytes
    const bytesAhead = Math.max(0, this.#pendingBytes - (this.#requestedBytes - offset))
    return (bytesAhead + this.#lengths[index]!) / this.#rateNow(nowMs)
  }

  #rateNow(nowMs: number): number {
    const rate = this.#rate === 0 ? GUESS_BYTES_PER_MS : this.#rate
    const [next] = this.#requests.keys()
    if (next === undefined) return rate
    const idleMs = nowMs - this.#lastActiveMs
    const bytes = Math.max(this.#lengths[next]!, Math.min(this.#pendingBytes, BURST_BYTES))
    // The source counts as stalled after twice the time that these bytes should take.
    return idleMs > (2 * bytes) / rate ? bytes / idleMs : rate
  }
}
