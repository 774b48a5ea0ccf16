import type { Clock } from '../../core/clock.ts'
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'

/** The maximum delay of `setTimeout`. Longer timers are re-armed. */
const MAX_DELAY_MS = 2_147_483_647

interface Timer {
  dueMs: number
  handle: NodeJS.Timeout
}

/**
 * A state machine's named timers, on the monotonic clock. Setting a key again replaces its timer. Overdue timers fire
 * in deadline order, which Node.js does not guarantee after the event loop was blocked.
 */
export class Timers {
  #clock: Clock
  #fire: (key: string) => void
  #timers = new Map<string, Timer>()
  #awakeTimers = new Map<string, AwakeTimer>()
  #stopped = false

  constructor(clock: Clock, fire: (key: string) => void) {
    this.#clock = clock
    this.#fire = fire
  }

  set(key: string, afterMs: number): void {
    this.#schedule(key, this.#clock.monoMs() + Math.max(0, afterMs))
  }

  /** Sets a timer that pauses while this process is suspended or stalled. */
  setAwake(key: string, afterMs: number): void {
    this.clear(key)
    if (this.#stopped) return
    const dueMs = this.#clock.monoMs() + afterMs
    this.#awakeTimers.set(key, new AwakeTimer(() => this.#schedule(key, dueMs), afterMs))
  }

  clear(key: string): void {
    this.#awakeTimers.get(key)?.clear()
    this.#awakeTimers.delete(key)
    clearTimeout(this.#timers.get(key)?.handle)
    this.#timers.delete(key)
  }

  stop(): void {
    this.#stopped = true
    for (const key of [...this.#timers.keys(), ...this.#awakeTimers.keys()]) this.clear(key)
  }

  #schedule(key: string, dueMs: number): void {
    this.clear(key)
    if (this.#stopped) return
    const afterMs = Math.min(MAX_DELAY_MS, Math.max(0, dueMs - this.#clock.monoMs()))
    this.#timers.set(key, { dueMs, handle: setTimeout(() => this.#onTimeout(key, dueMs), afterMs) })
  }

  #onTimeout(key: string, dueMs: number): void {
    const nowMs = this.#clock.monoMs()
    // Node may be a millisecond early by this clock, and then the state machine would find nothing due.
    if (nowMs < dueMs) return this.#schedule(key, dueMs)
    const due = [...this.#timers].filter(([, timer]) => timer.dueMs <= nowMs).sort(([, a], [, b]) => a.dueMs - b.dueMs)
    for (const [name, timer] of due) {
      // An earlier callback in this loop may have cleared or replaced the timer.
      if (this.#timers.get(name) !== timer) continue
      this.clear(name)
      this.#fire(name)
    }
  }
}
