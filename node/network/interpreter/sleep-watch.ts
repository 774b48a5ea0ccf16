import type { Clock } from '../../core/clock.ts'

const LOOK_MS = 10_000
/** A longer time between two looks is a sleep. */
const SLEPT_MS = 30_000

/**
 * Notices that this host has slept. It reads the wall clock, since the monotonic one stands still on Linux. A clock that
 * was set ahead looks the same, which only makes the node patient for a while.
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

  /** Call it before anything acts on a time limit that a sleep may have used up. */
  look(): void {
    const before = this.#lookedAt
    this.#lookedAt = this.#clock.wallMs()
    if (this.#lookedAt - before > SLEPT_MS) this.#onWake()
  }

  stop(): void {
    clearInterval(this.#timer)
  }
}
