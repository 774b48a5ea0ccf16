import type { Clock } from '../../core/clock.ts'
import { AwakeTimer } from '../../machine/privileged/host/awake.ts'

/** Longest delay of `setTimeout`. A later timer is checked again then. */
const MAX_DELAY_MS = 2_147_483_647

interface Timer {
  dueMs: number
  waiting: NodeJS.Timeout
}

/**
 * The named timers of a state machine, by the monotonic clock. Setting a key again replaces its timer. Those that are due
 * together fire in the order of their due times, which Node's own do not after this process was busy.
 */
export class Timers {
  #clock: Clock
  #fire: (key: string) => void
  #timers = new Map<string, Timer>()
  #awake = new Map<string, AwakeTimer>()
  #stopped = false

  constructor(clock: Clock, fire: (key: string) => void) {
    this.#clock = clock
    this.#fire = fire
  }

  set(key: string, afterMs: number): void {
    this.#wait(key, this.#clock.monoMs() + Math.max(0, afterMs))
  }

  /** Sets a timer for which the time in which this process stands still does not count. */
  setAwake(key: string, afterMs: number): void {
    this.clear(key)
    if (this.#stopped) return
    const dueMs = this.#clock.monoMs() + afterMs
    this.#awake.set(key, new AwakeTimer(() => this.#wait(key, dueMs), afterMs))
  }

  clear(key: string): void {
    this.#awake.get(key)?.clear()
    this.#awake.delete(key)
    clearTimeout(this.#timers.get(key)?.waiting)
    this.#timers.delete(key)
  }

  stop(): void {
    this.#stopped = true
    for (const key of [...this.#timers.keys(), ...this.#awake.keys()]) this.clear(key)
  }

  #wait(key: string, dueMs: number): void {
    this.clear(key)
    if (this.#stopped) return
    const afterMs = Math.min(MAX_DELAY_MS, Math.max(0, dueMs - this.#clock.monoMs()))
    this.#timers.set(key, { dueMs, waiting: setTimeout(() => this.#onTime(key, dueMs), afterMs) })
  }

  #onTime(key: string, dueMs: number): void {
    const nowMs = this.#clock.monoMs()
    // Node may be a millisecond early by this clock, and then the state machine would find nothing due.
    if (nowMs < dueMs) return this.#wait(key, dueMs)
    const due = [...this.#timers].filter(([, timer]) => timer.dueMs <= nowMs).sort(([, a], [, b]) => a.dueMs - b.dueMs)
    for (const [name, timer] of due) {
      // What fired before may have cleared or replaced it.
      if (this.#timers.get(name) !== timer) continue
      this.clear(name)
      this.#fire(name)
    }
  }
}
