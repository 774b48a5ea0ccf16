/**
 * A fair queue for the requests to one service, in which they wait while its replicas are full. A free slot goes to the
 * API key with the fewest running requests, and round-robin among equals, so that one client cannot starve the others.
 */

interface QueuedRequest {
  /** Takes a slot if one is free for this request. */
  tryStart: () => boolean
}

export class FairQueue {
  /** The number of running and queued requests of each key. */
  readonly #requestCounts = new Map<string, number>()
  /** The queued requests by key, in round-robin order. */
  readonly #queued = new Map<string, QueuedRequest[]>()

  /** The number of queued requests. */
  get length(): number {
    return [...this.#queued.values()].reduce((sum, { length }) => sum + length, 0)
  }

  /** Counts a request until the returned function is called. @param key '' for local clients */
  enter(key: string): () => void {
    this.#requestCounts.set(key, (this.#requestCounts.get(key) ?? 0) + 1)
    return () => {
      const remainingCount = (this.#requestCounts.get(key) ?? 0) - 1
      if (remainingCount > 0) this.#requestCounts.set(key, remainingCount)
      else this.#requestCounts.delete(key)
    }
  }

  /** A key's fair share of `capacity` concurrent requests. It is at least one. */
  shareOf(capacity: number): number {
    return Math.max(1, Math.floor(capacity / Math.max(1, this.#requestCounts.size)))
  }

  /** Whether to reject a key's request instead of queueing it: both `capacity` and the key's fair share are exceeded. */
  isOver(key: string, capacity: number): boolean {
    const totalRequests = [...this.#requestCounts.values()].reduce((sum, count) => sum + count, 0)
    return totalRequests > capacity && (this.#requestCounts.get(key) ?? 0) > this.shareOf(capacity)
  }

  /**
   * Queues a request until `tryAcquire` returns a slot. Resolves with undefined after `maxMs`, or when the signal aborts.
   * @param tryAcquire called on each of this key's turns. It returns undefined if no slot is free for this request
   */
  async wait<T>(
    key: string,
    tryAcquire: () => T | undefined,
    signal: AbortSignal,
    maxMs: number
  ): Promise<T | undefined> {
    if (signal.aborted) return undefined
    const { promise, resolve } = Promise.withResolvers<T | undefined>()
    const request: QueuedRequest = {
      tryStart: () => {
        const slot = tryAcquire()
        if (slot !== undefined) resolve(slot)
        return slot !== undefined
      }
    }
    const giveUp = (): void => {
      this.#remove(key, request)
      resolve(undefined)
    }
    const timer = setTimeout(giveUp, maxMs)
    signal.addEventListener('abort', giveUp, { once: true })
    this.#queued.set(key, [...(this.#queued.get(key) ?? []), request])
    try {
      return await promise
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', giveUp)
    }
  }

  /** Assigns free slots to queued requests. Call it whenever a request has ended or a replica has changed. */
  next(): void {
    while (this.#queued.size > 0) {
      const keys = [...this.#queued.keys()].toSorted((a, b) => this.#runningCount(a) - this.#runningCount(b))
      const key = keys.find((one) => this.#queued.get(one)?.[0]?.tryStart() === true)
      if (key === undefined) return
      const [, ...others] = this.#queued.get(key) ?? []
      // Move the key to the end of the round-robin order.
      this.#queued.delete(key)
      if (others.length > 0) this.#queued.set(key, others)
    }
  }

  #runningCount(key: string): number {
    return (this.#requestCounts.get(key) ?? 0) - (this.#queued.get(key)?.length ?? 0)
  }

  #remove(key: string, request: QueuedRequest): void {
    const remainingRequests = (this.#queued.get(key) ?? []).filter((other) => other !== request)
    if (remainingRequests.length > 0) this.#queued.set(key, remainingRequests)
    else this.#queued.delete(key)
  }
}
