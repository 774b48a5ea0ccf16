/** Waits for conditions on a state that changes step by step. */
export class Waiters<S> {
  #waiting = new Set<() => void>()
  #stateOf: () => S
  #closeError: Error | undefined

  constructor(stateOf: () => S) {
    this.#stateOf = stateOf
  }

  /** Checks all conditions. Call this after each state change. */
  check(): void {
    for (const check of this.#waiting) check()
  }

  /**
   * Resolves with the first value of `find` that is not undefined.
   * Rejects with the signal's reason, or with the error given to `close`.
   */
  until<T>(find: (state: S) => T | undefined, signal?: AbortSignal): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const stop = (): void => {
      this.#waiting.delete(check)
      signal?.removeEventListener('abort', onAbort)
    }
    const check = (): void => {
      try {
        if (this.#closeError !== undefined) throw this.#closeError
        const value = find(this.#stateOf())
        if (value === undefined) return
        resolve(value)
      } catch (error) {
        reject(error as Error)
      }
      stop()
    }
    const onAbort = (): void => {
      reject(signal?.reason as Error)
      stop()
    }
    this.#waiting.add(check)
    if (signal?.aborted === true) onAbort()
    else {
      signal?.addEventListener('abort', onAbort, { once: true })
      check()
    }
    return promise
  }

  /** Rejects all current and future waiters. */
  close(error: Error): void {
    this.#closeError = error
    this.check()
  }
}
