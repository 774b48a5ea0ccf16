import { addAbortListener } from 'node:events'

/** A change notifier that wakes all waiters, like a condition variable. */
export class Changes {
  #next = Promise.withResolvers<void>()

  /** Resolves at the next change. */
  get next(): Promise<void> {
    return this.#next.promise
  }

  /** Wakes all waiters. Call it after each change. */
  tell(): void {
    this.#next.resolve()
    this.#next = Promise.withResolvers()
  }

  /** Reads a value now and after each change. Resolves once `hasChanged` accepts it, or the signal aborts. */
  async until<V>(read: () => Promise<V>, hasChanged: (value: V) => boolean, signal: AbortSignal): Promise<V> {
    const aborted = Promise.withResolvers<void>()
    using _ = addAbortListener(signal, () => aborted.resolve())
    for (;;) {
      const changed = this.next
      const value = await read()
      if (hasChanged(value) || signal.aborted) return value
      await Promise.race([changed, aborted.promise])
    }
  }
}

/** A versioned change notifier for a task that eventually ends. Late subscribers start with the latest state. */
export class ProgressNotifier {
  #version = 0
  #isOver = false
  readonly #changes = new Changes()

  get isOver(): boolean {
    return this.#isOver
  }

  /** Notifies subscribers. Call it after each change. */
  tell(): void {
    this.#version += 1
    this.#changes.tell()
  }

  /** Marks the end. Subscribers still receive the last change. */
  end(): void {
    this.#isOver = true
    this.#changes.tell()
  }

  /**
   * Yields at once if there has been a change, and then after each further one, until `end` is called or the signal
   * aborts.
   */
  async *read(signal: AbortSignal): AsyncGenerator<void> {
    const aborted = Promise.withResolvers<void>()
    using _ = addAbortListener(signal, () => aborted.resolve())
    for (let seen = 0; !signal.aborted; ) {
      if (this.#version > seen) {
        seen = this.#version
        yield
      } else if (this.#isOver) return
      else await Promise.race([this.#changes.next, aborted.promise])
    }
  }
}
