/**
 * The requests to one service, and the line in which they wait while its replicas are full. The next place goes to the key that
 * has the fewest, and of several to the one whose turn was longest ago. So nobody's batch keeps the others waiting.
 */

interface Waiting {
  /** Takes a place if there is one for this request. */
  tryNow: () => boolean
}

export class WaitingLine {
  /** How many requests of each key have a place or wait for one. */
  readonly #requests = new Map<string, number>()
  /** Those that wait, by their key. The first key is the next one. */
  readonly #waiting = new Map<string, Waiting[]>()

  /** How many requests wait. */
  get length(): number {
    return [...this.#waiting.values()].reduce((sum, { length }) => sum + length, 0)
  }

  /** Counts a request until the returned function is called. @param key '' for programs of this machine */
  enter(key: string): () => void {
    this.#requests.set(key, (this.#requests.get(key) ?? 0) + 1)
    return () => {
      const left = (this.#requests.get(key) ?? 0) - 1
      if (left > 0) this.#requests.set(key, left)
      else this.#requests.delete(key)
    }
  }

  /** How many requests a key may have at one time if there are too many. */
  shareOf(most: number): number {
    return Math.max(1, Math.floor(most / Math.max(1, this.#requests.size)))
  }

  /** Whether there are more requests than these, and the key has more than its share of them: its next one may not even wait. */
  isOver(key: string, most: number): boolean {
    const all = [...this.#requests.values()].reduce((sum, count) => sum + count, 0)
    return all > most && (this.#requests.get(key) ?? 0) > this.shareOf(most)
  }

  /**
   * Resolves with what `take` returns, as soon as that is anything. Undefined after `maxMs`, or when the signal aborts.
   * @param take called whenever it is the turn of this key. It returns undefined if there is no place for this request
   */
  async wait<T>(key: string, take: () => T | undefined, signal: AbortSignal, maxMs: number): Promise<T | undefined> {
    if (signal.aborted) return undefined
    const { promise, resolve } = Promise.withResolvers<T | undefined>()
    const waiting: Waiting = {
      tryNow: () => {
        const taken = take()
        if (taken !== undefined) resolve(taken)
        return taken !== undefined
      }
    }
    const giveUp = (): void => {
      this.#remove(key, waiting)
      resolve(undefined)
    }
    const timer = setTimeout(giveUp, maxMs)
    signal.addEventListener('abort', giveUp, { once: true })
    this.#waiting.set(key, [...(this.#waiting.get(key) ?? []), waiting])
    try {
      return await promise
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', giveUp)
    }
  }

  /** Gives free places to those that wait. To be called whenever a request has ended or a replica has changed. */
  next(): void {
    for (;;) {
      const keys = [...this.#waiting.keys()].toSorted((a, b) => this.#placesOf(a) - this.#placesOf(b))
      const key = keys.find((one) => this.#waiting.get(one)?.[0]?.tryNow() === true)
      if (key === undefined) return
      const [, ...others] = this.#waiting.get(key) ?? []
      // It is the last one now.
      this.#waiting.delete(key)
      if (others.length > 0) this.#waiting.set(key, others)
    }
  }

  /** How many requests of a key do not wait. */
  #placesOf(key: string): number {
    return (this.#requests.get(key) ?? 0) - (this.#waiting.get(key)?.length ?? 0)
  }

  #remove(key: string, waiting: Waiting): void {
    const left = (this.#waiting.get(key) ?? []).filter((other) => other !== waiting)
    if (left.length > 0) this.#waiting.set(key, left)
    else this.#waiting.delete(key)
  }
}
