/** The clocks of a simulated node, which differ from true time as those of real hosts do. */
import type { Kernel } from './kernel.ts'

/** Wall-clock time at the beginning of a run. */
export const EPOCH_AT = 1_700_000_000_000

/** A wall clock that is `skewMs` ahead, and a monotonic clock that begins again with each start of the node. */
export class NodeClock {
  #kernel: Kernel
  #skewMs: number
  /** Milliseconds on the monotonic clock for each true one. */
  #rate: number
  #startAt = 0
  #startMono = 0

  constructor(kernel: Kernel, skewMs: number, driftPpm: number) {
    this.#kernel = kernel
    this.#skewMs = skewMs
    this.#rate = 1 + driftPpm / 1_000_000
  }

  /** The node starts, with this value on its monotonic clock. */
  start(mono: number): void {
    this.#startAt = this.#kernel.now
    this.#startMono = mono
  }

  /** Steps the wall clock. */
  shift(ms: number): void {
    this.#skewMs += ms
  }

  /** The monotonic clock misses this much time, as in a host that slept. */
  skip(ms: number): void {
    this.#startAt += ms
  }

  get monoMs(): number {
    return this.#startMono + Math.floor((this.#kernel.now - this.#startAt) * this.#rate)
  }

  get wallMs(): number {
    return EPOCH_AT + this.#skewMs + this.#kernel.now
  }

  /** How long a timer of this node really takes. */
  trueMs(ms: number): number {
    return Math.round(ms / this.#rate)
  }
}
