/**
 * `setTimeout` and `setInterval` for a clock that jumps from timer to timer. Timers are kept in a heap, ordered by due
 * time and then by creation order. This replaces the timers of @sinonjs/fake-timers, whose map and three objects per
 * timer took a ninth of the run time when simulating idle networks.
 */

/** The callback of a timer. */
export type TimerCallback = (...args: unknown[]) => void

/** Node's longest delay. Longer ones become 1 ms. */
const MAX_DELAY_MS = 2 ** 31 - 1

/** All timers of a process. */
export class Timers {
  #heap: Timer[] = []
  #order = 0
  #now: () => number

  /** @param now returns the time in integer ms */
  constructor(now: () => number) {
    this.#now = now
  }

  get size(): number {
    return this.#heap.length
  }

  /**
   * Sets a timer like `setTimeout` or, with `repeats`, `setInterval`. A missing, zero or too long delay is 1 ms, as
   * in Node.
   */
  set(run: TimerCallback, ms: number | undefined, args: unknown[], repeats = false): Timer {
    const delayMs = ms !== undefined && ms >= 1 && ms <= MAX_DELAY_MS ? Math.trunc(ms) : 1
    const timer = new Timer(this, run, args, delayMs, repeats)
    this.start(timer)
    return timer
  }

  /** Clears a timer like `clearTimeout`. Anything that `set` did not return is ignored. */
  clear(timer: unknown): void {
    if (!(timer instanceof Timer)) return
    timer.run = undefined
    this.#remove(timer)
  }

  /** Starts or restarts a timer's delay. */
  start(timer: Timer): void {
    this.#remove(timer)
    timer.dueMs = this.#now() + timer.delayMs
    timer.order = this.#order++
    this.#siftUp(timer, this.#heap.length)
  }

  /** When the next timer is due; undefined if there is none. */
  get nextMs(): number | undefined {
    return this.#heap[0]?.dueMs
  }

  /** Runs the next timer. The caller must already have advanced the clock to its due time. */
  fire(): void {
    const [timer] = this.#heap
    if (timer === undefined) return
    if (timer.repeats) this.start(timer)
    else this.#remove(timer)
    timer.run?.(...timer.args)
  }

  #remove(timer: Timer): void {
    const { place: heapIndex } = timer
    if (heapIndex < 0) return
    timer.place = -1
    const last = this.#heap.pop() as Timer
    if (last === timer) return
    if (isBefore(last, timer)) this.#siftUp(last, heapIndex)
    else this.#siftDown(last, heapIndex)
  }

  #siftUp(timer: Timer, from: number): void {
    let at = from
    while (at > 0) {
      const parentIndex = (at - 1) >> 1
      const parent = this.#heap[parentIndex] as Timer
      if (!isBefore(timer, parent)) break
      this.#put(parent, at)
      at = parentIndex
    }
    this.#put(timer, at)
  }

  #siftDown(timer: Timer, from: number): void {
    let at = from
    for (;;) {
      const left = 2 * at + 1
      const a = this.#heap[left]
      const b = this.#heap[left + 1]
      if (a === undefined) break
      const child = b !== undefined && isBefore(b, a) ? b : a
      if (!isBefore(child, timer)) break
      const childIndex = child.place
      this.#put(child, at)
      at = childIndex
    }
    this.#put(timer, at)
  }

  #put(timer: Timer, at: number): void {
    this.#heap[at] = timer
    timer.place = at
  }
}

/** A timer, as `setTimeout` returns it. */
class Timer {
  dueMs = 0
  order = 0
  /** Index in the heap; -1 if it is not in it. */
  place = -1
  /** Undefined after the timer was cleared. */
  run: TimerCallback | undefined
  readonly args: unknown[]
  readonly delayMs: number
  readonly repeats: boolean
  #timers: Timers
  #isRef = true

  constructor(timers: Timers, run: TimerCallback, args: unknown[], delayMs: number, repeats: boolean) {
    this.#timers = timers
    this.run = run
    this.args = args
    this.delayMs = delayMs
    this.repeats = repeats
  }

  refresh(): this {
    if (this.run !== undefined) this.#timers.start(this)
    return this
  }

  ref(): this {
    this.#isRef = true
    return this
  }

  unref(): this {
    this.#isRef = false
    return this
  }

  hasRef(): boolean {
    return this.#isRef
  }

  close(): this {
    this.#timers.clear(this)
    return this
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

function isBefore(a: Timer, b: Timer): boolean {
  return a.dueMs < b.dueMs || (a.dueMs === b.dueMs && a.order < b.order)
}
