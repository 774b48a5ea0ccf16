/**
 * A stall watchdog for a hub, registry or mirror that accepts requests and then sends nothing. Each attempt lasts a
 * full idle timeout, so the normal number of retries would take 15 minutes.
 */

/** Measured from the first request timeout, which itself takes 30 s. */
const STALL_TIMEOUT_MS = 90_000

export interface StallWatchdogOptions {
  /** Returns the number of chunks downloaded so far, from any source. */
  chunks: () => number
  /** Called if no chunk arrives within `patienceMs` after a request timed out. */
  onGivenUp: () => void
  patienceMs?: number | undefined
}

/** Close it after use. */
export class StallWatchdog {
  readonly #options: StallWatchdogOptions
  /** The chunk count when the stall was detected. */
  #chunksAtStall: number | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(options: StallWatchdogOptions) {
    this.#options = options
  }

  /** Whether a request has timed out, and no chunk has arrived since. */
  get isStalled(): boolean {
    return this.#chunksAtStall === this.#options.chunks()
  }

  /** Records that a request has timed out. */
  recordTimeout(): void {
    if (this.isStalled) return
    const { chunks, onGivenUp, patienceMs = STALL_TIMEOUT_MS } = this.#options
    this.#chunksAtStall = chunks()
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      if (this.isStalled) onGivenUp()
    }, patienceMs)
  }

  close(): void {
    clearTimeout(this.#timer)
  }
}
