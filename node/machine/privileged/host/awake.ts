/**
 * Timeouts that count only the time during which this process runs. While it is starved of CPU or suspended, it cannot
 * read responses, and its helpers are probably starved too.
 */

/**
 * How long a local helper process may take to start or respond. A crash is noticed at once, so this timeout only
 * catches hangs. Under heavy load, helpers need a hundred times as long as usual.
 */
export const HELPER_TIMEOUT_MS = 120_000

/** Time is counted in ticks. A tick counts for at most this long, however late it fires. */
const TICK_MS = 1000

/** Like `setTimeout`, but time during which this process is stalled does not count. */
export class AwakeTimer implements Disposable {
  readonly #onTimeout: () => void
  readonly #ms: number
  #timer: NodeJS.Timeout | undefined

  constructor(onTimeout: () => void, ms: number) {
    this.#onTimeout = onTimeout
    this.#ms = ms
    this.#wait(ms)
  }

  /** Restarts the timer, unless it was cleared. */
  refresh(): void {
    if (this.#timer === undefined) return
    this.clear()
    this.#wait(this.#ms)
  }

  clear(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  [Symbol.dispose](): void {
    this.clear()
  }

  #wait(leftMs: number): void {
    const tickMs = Math.min(leftMs, TICK_MS)
    const dueMs = performance.now() + tickMs
    this.#timer = setTimeout(() => {
      if (leftMs > tickMs) this.#wait(leftMs - tickMs)
      // After a stall, wait one more tick: Node runs timers before it reads pending input.
      else if (performance.now() - dueMs > TICK_MS) this.#timer = setTimeout(this.#onTimeout, TICK_MS)
      else this.#onTimeout()
    }, tickMs)
  }
}
