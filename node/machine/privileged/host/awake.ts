/**
 * Deadlines for others, counted in the time in which this process runs. While it is starved or stopped it reads no
 * answers, and its helpers are probably starved too.
 */

/**
 * How long a helper process on this machine may take to start or to answer. One that dies is noticed at once, so this only
 * ends one that hangs. Under heavy load, helpers need a hundred times as long as usual.
 */
export const HELPER_MS = 120_000

/** The time is counted in steps, and a step counts no more than this however late it ends. */
const STEP_MS = 1000

/** Like `setTimeout`, but the time in which this process stands still does not count. */
export class AwakeTimer implements Disposable {
  readonly #onTime: () => void
  readonly #ms: number
  #timer: NodeJS.Timeout | undefined

  constructor(onTime: () => void, ms: number) {
    this.#onTime = onTime
    this.#ms = ms
    this.#wait(ms)
  }

  /** Begins to count again, unless it was cleared. */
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
    const stepMs = Math.min(leftMs, STEP_MS)
    const dueMs = performance.now() + stepMs
    this.#timer = setTimeout(() => {
      if (leftMs > stepMs) this.#wait(leftMs - stepMs)
      // Node runs timers before it reads what has arrived meanwhile.
      else if (performance.now() - dueMs > STEP_MS) this.#timer = setTimeout(this.#onTime, STEP_MS)
      else this.#onTime()
    }, stepMs)
  }
}
