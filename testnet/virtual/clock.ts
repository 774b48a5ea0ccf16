/**
 * Virtual time for a whole process. Timers, `Date` and `performance` are frozen until this clock advances to the next
 * timer. Each callback, and all promises that it triggers, finish before the next timer fires. Use it in a dedicated
 * process and install it before importing libp2p, since modules capture the timer functions at load time.
 */
import fakeTimers from '@sinonjs/fake-timers'
import { pendingCryptoCalls } from './randomness.ts'
import { type TimerCallback, Timers } from './timers.ts'

/**
 * The wall clock at virtual time 0, 2026-01-01T00:00:00Z. It is fixed so that signed messages are the same in every
 * run.
 */
export const EPOCH_MS = 1_767_225_600_000

/**
 * Globals that are faked besides the timers. `setImmediate` stays real, because the clock uses it to let promises run.
 */
const FAKED_GLOBALS = ['Date', 'performance'] as const

/** The clock of this process. Only one can be installed at a time. */
export class VirtualClock {
  #clock: ReturnType<typeof fakeTimers.install>
  #timers: Timers
  #realTimers: Partial<typeof globalThis>
  #realAbortTimeout: typeof AbortSignal.timeout
  /** Number of timers that have fired. */
  fired = 0

  private constructor() {
    this.#realTimers = { setTimeout, clearTimeout, setInterval, clearInterval }
    this.#realAbortTimeout = AbortSignal.timeout
    this.#clock = fakeTimers.install({ now: EPOCH_MS, toFake: [...FAKED_GLOBALS] })
    this.#timers = new Timers(() => this.#clock.now)
  }

  static install(): VirtualClock {
    const clock = new VirtualClock()
    const timers = clock.#timers
    Object.assign(globalThis, {
      setTimeout: (callback: TimerCallback, ms?: number, ...args: unknown[]) => timers.set(callback, ms, args),
      setInterval: (callback: TimerCallback, ms?: number, ...args: unknown[]) => timers.set(callback, ms, args, true),
      clearTimeout: (timer: unknown) => timers.clear(timer),
      clearInterval: (timer: unknown) => timers.clear(timer)
    })
    // Node's own `AbortSignal.timeout` captures the timers when it is first loaded, and those are usually the real
    // ones.
    AbortSignal.timeout = abortAfter
    return clock
  }

  /** Virtual time in integer ms since the clock was installed. */
  get now(): number {
    return this.#clock.now - EPOCH_MS
  }

  /** Advances the clock to `untilMs`, firing all timers that are due. */
  async runTo(untilMs: number): Promise<void> {
    let reached = false
    setTimeout(() => (reached = true), untilMs - this.now)
    await this.#run(() => reached)
  }

  /**
   * Advances the clock until the promise settles. Rejects after `limitMs` of virtual time, naming `description` in the
   * error.
   */
  async until<T>(promise: Promise<T>, description: string, limitMs: number): Promise<T> {
    let settled = false
    const deadline = this.now + limitMs
    void promise.then(
      () => (settled = true),
      () => (settled = true)
    )
    await this.#run(() => settled || this.now >= deadline || this.#timers.size === 0)
    if (!settled) throw new Error(`${description} did not end within ${limitMs} ms of virtual time`)
    return await promise
  }

  uninstall(): void {
    AbortSignal.timeout = this.#realAbortTimeout
    Object.assign(globalThis, this.#realTimers)
    this.#clock.uninstall()
  }

  async #run(isDone: () => boolean): Promise<void> {
    await waitUntilIdle()
    while (!isDone()) {
      const { now } = this.#clock
      const { nextMs = now } = this.#timers
      if (nextMs > now) this.#clock.tick(nextMs - now)
      this.#timers.fire()
      this.fired++
      await waitUntilIdle()
    }
  }
}

/** Resolves when all pending microtasks have run and no WebCrypto call is in progress on another thread. */
async function waitUntilIdle(): Promise<void> {
  do await new Promise<void>((resolve) => setImmediate(resolve))
  while (pendingCryptoCalls() > 0)
}

function abortAfter(ms: number): AbortSignal {
  const controller = new AbortController()
  const timer = setTimeout(
    () => controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')),
    ms
  )
  timer.unref()
  return controller.signal
}
