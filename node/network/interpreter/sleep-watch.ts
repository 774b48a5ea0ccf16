import type { Clock } from '../../core/clock.ts'

const CHECK_INTERVAL_MS = 10_000
/** A longer gap between two checks means that the host was suspended. */
const SUSPEND_GAP_MS = 30_000

/**
 * Detects that the host woke from suspend. It uses the wall clock, because Linux stops the monotonic clock during
 * suspend. A forward clock jump looks the same, but only extends some timeouts.
 */
export class SleepWatch {
  readonly #clock: Clock
  readonly #onWake: () => void
  readonly #timer = setInterval(() => this.check(), CHECK_INTERVAL_MS).unref()
  #checkedAt: number

  constructor(clock: Clock, onWake: () => void) {
    this.#clock = clock
    this.#onWake = onWake
    this.#checkedAt = clock.wallMs()
  }

  /** Call this before acting on a timeout, which may have expired during suspend. */
  check(): void {
    const previousMs = this.#checkedAt
    this.#checkedAt = this.#clock.wallMs()
    if (this.#checkedAt - previousMs > SUSPEND_GAP_MS) this.#onWake()
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}
