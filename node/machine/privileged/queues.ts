/** Runs async tasks one at a time, in order. */
export class Queue {
  #last: Promise<unknown> = Promise.resolve()
  #unfinished = 0

  get isIdle(): boolean {
    return this.#unfinished === 0
  }

  /** Runs `work` once all earlier work has ended, whether it failed or not. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    this.#unfinished += 1
    const result = this.#last.then(work)
    this.#last = result.catch(() => {})
    try {
      return await result
    } finally {
      this.#unfinished -= 1
    }
  }

  /** Resolves once all work so far has ended. */
  async idle(): Promise<void> {
    await this.#last
  }
}

/** Runs the work for one key in sequence. Work for different keys runs concurrently. */
export class KeyedQueue {
  readonly #queues = new Map<string, Queue>()

  /** Runs `work` once all earlier work for this key has ended, whether it failed or not. */
  async run<T>(key: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(key) ?? new Queue()
    this.#queues.set(key, queue)
    try {
      return await queue.run(work)
    } finally {
      if (queue.isIdle) this.#queues.delete(key)
    }
  }

  /** Resolves once all work queued so far has finished: for this key, or for all keys if none is given. */
  async idle(key?: string): Promise<void> {
    const queues = key === undefined ? [...this.#queues.values()] : [this.#queues.get(key)]
    for (const queue of queues) await queue?.idle()
  }
}
