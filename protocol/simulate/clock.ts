/** The clocks of a simulated node, which differ from true time as those of real hosts do. */
import type { Kernel } from './kernel.ts'

/** Wall-clock time at the beginning of a run. */
export const EPOCH_AT = 1_700_000_000_000

/** A wall clock that is `skewMs` ahead of true time, and a monotonic clock that resets each time the node starts. */
export class NodeClock {
  #kernel: Kernel
  #skewMs: number
  /** Monotonic milliseconds per true millisecond. */
  #rate: number
  #startAt = 0
  #startMono = 0

  constructor(kernel: Kernel, skewMs: number, driftPpm: number) {
    this.#kernel = kernel
    this.#skewMs = skewMs
    this.#rate = 1 + driftPpm / 1_000_000
  }

  /** Resets the monotonic clock to `mono` when the node starts. */
  start(mono: number): void {
    this.#startAt = this.#kernel.now
    this.#startMono = mono
  }

  /** Steps the wall clock. */
  shift(ms: number): void {
    this.#skewMs += ms
  }

  /** Makes the monotonic clock fall behind by `ms`, as on a host that was suspended. */
  skip(ms: number): void {
    this.#startAt += ms
  }

  get monoMs(): number {
    return this.#startMono + Math.floor((this.#kernel.now - this.#startAt) * this.#rate)
  }

  get wallMs(): number {
    return EPOCH_AT + this.#skewMs + this.#kernel.now
  }

  /** Converts a duration on this node's clock to true time. */
  trueMs(ms: number): number {
    return Math.round(ms / this.#rate)
  }
}
