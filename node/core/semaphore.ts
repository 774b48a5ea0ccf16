/** A weighted FIFO semaphore, for limiting things such as concurrent requests or bytes of memory. */
import { addAbortListener } from 'node:events'

interface Waiter {
  amount: number
  /** Wakes the waiter once its amount has been acquired. */
  admit: () => void
}

/**
 * Callers acquire an amount and have to release it again. An amount above the capacity counts as the whole capacity.
 */
export class Semaphore {
  readonly capacity: number
  #used = 0
  #queue: Waiter[] = []

  constructor(capacity: number) {
    this.capacity = capacity
  }

  /** Acquires an amount without waiting. Fails if others are already queued. */
  tryAcquire(amount = 1): boolean {
    const needed = Math.min(amount, this.capacity)
    if (this.#queue.length > 0 || this.#used + needed > this.capacity) return false
    this.#used += needed
    return true
  }

  /** Acquires an amount, and waits for it if necessary. Returns false after `waitMs`, or when `signal` aborts. */
  async acquire(amount: number, waitMs: number, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false
    if (this.tryAcquire(amount)) return true
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const waiter: Waiter = { amount: Math.min(amount, this.capacity), admit: () => resolve(true) }
    this.#queue.push(waiter)
    const cancel = (): void => {
      const index = this.#queue.indexOf(waiter)
      if (index < 0) return
      this.#queue.splice(index, 1)
      resolve(false)
      this.#admitNext()
    }
    using _ = addAbortListener(signal, cancel)
    const timer = setTimeout(cancel, waitMs)
    return await promise.finally(() => clearTimeout(timer))
  }

  /** Releases an amount that was acquired. */
  release(amount = 1): void {
    this.#used -= Math.min(amount, this.capacity)
    this.#admitNext()
  }

  #admitNext(): void {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      if (this.#used + next.amount > this.capacity) return
      this.#queue.shift()
      this.#used += next.amount
      next.admit()
    }
  }
}
