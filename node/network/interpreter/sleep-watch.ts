import type { Clock } from '../../core/clock.ts'

const LOOK_MS = 10_000
/** A longer gap between two checks means that the host was suspended. */
const SLEPT_MS = 30_000

/**
 * Detects that the host woke from suspend. It uses the wall clock, because Linux stops the monotonic clock during
 * suspend. A forward clock jump looks the same, but only extends some timeouts.
 */
export class SleepWatch {
  readonly #clock: Clock
  readonly #onWake: () => void
  readonly #timer = setInterval(() => this.look(), LOOK_MS).unref()
  #lookedAt: number

  constructor(clock: Clock, onWake: () => void) {
    this.#clock = clock
    this.#onWake = onWake
    this.#lookedAt = clock.wallMs()
  }

  /** Call this before acting on a timeout, which may have expired during suspend. */
  look(): void {
    const before = this.#lookedAt
    this.#lookedAt = this.#clock.wallMs()
    if (this.#lookedAt - before > SLEPT_MS) this.#onWake()
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}
