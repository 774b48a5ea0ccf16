/** Runs work one after the other. */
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

/** Runs the work for one name one after the other. Work for different names runs side by side. */
export class Turns {
  readonly #queues = new Map<string, Queue>()

  /** Runs `work` once all earlier work for this name has ended, whether it failed or not. */
  async take<T>(name: string, work: () => Promise<T>): Promise<T> {
    const queue = this.#queues.get(name) ?? new Queue()
    this.#queues.set(name, queue)
    try {
      return await queue.run(work)
    } finally {
      if (queue.isIdle) this.#queues.delete(name)
    }
  }

  /** Resolves once all work so far has ended: that for this name, or without one that for all names. */
  async idle(name?: string): Promise<void> {
    const queues = name === undefined ? [...this.#queues.values()] : [this.#queues.get(name)]
    for (const queue of queues) await queue?.idle()
  }
}
