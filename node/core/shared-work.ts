/**
 * Deduplicates concurrent work by key (single flight). When its last waiter leaves, the work lingers briefly in case
 * another caller joins, and is then aborted.
 */
import { addAbortListener } from 'node:events'

interface Run<T> {
  result: Promise<T>
  waiters: number
  isSettled: boolean
  controller: AbortController
  timer: NodeJS.Timeout | undefined
}

/** Work with a result of type `T`. For each key there is at most one run at a time. */
export class SharedWork<T> {
  readonly #lingerMs: number
  readonly #runs = new Map<string, Run<T>>()

  /** @param lingerMs how long work continues without any waiter */
  constructor(lingerMs: number) {
    this.#lingerMs = lingerMs
  }

  /**
   * Waits for the work with this key, and starts it if it is not running. Rejects with the reason of `signal` if that
   * aborts first. `start` receives a signal that aborts when the work is no longer needed.
   */
  async join(key: string, start: (signal: AbortSignal) => Promise<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted()
    const run = this.#runs.get(key) ?? this.#start(key, start)
    run.waiters += 1
    clearTimeout(run.timer)
    try {
      return await unlessAborted(run.result, signal)
    } finally {
      run.waiters -= 1
      if (run.waiters === 0 && !run.isSettled) this.#linger(key, run)
    }
  }

  /** Waits for all running work. Work without waiters is aborted at once. */
  async settle(): Promise<void> {
    const runs = [...this.#runs.values()]
    for (const { waiters, controller, timer } of runs) {
      clearTimeout(timer)
      if (waiters === 0) controller.abort(noWaitersError())
    }
    await Promise.allSettled(runs.map(({ result }) => result))
  }

  #start(key: string, start: (signal: AbortSignal) => Promise<T>): Run<T> {
    const controller = new AbortController()
    const run: Run<T> = { result: start(controller.signal), waiters: 0, isSettled: false, controller, timer: undefined }
    this.#runs.set(key, run)
    const onEnd = (): void => {
      run.isSettled = true
      clearTimeout(run.timer)
      if (this.#runs.get(key) === run) this.#runs.delete(key)
    }
    run.result.then(onEnd, onEnd)
    return run
  }

  #linger(key: string, run: Run<T>): void {
    run.timer = setTimeout(() => {
      // A later caller starts a new run.
      if (this.#runs.get(key) === run) this.#runs.delete(key)
      run.controller.abort(noWaitersError())
    }, this.#lingerMs).unref()
  }
}

function noWaitersError(): Error {
  return new Error('nobody waits for it any more')
}

/** Waits for `work`, or rejects with the reason of `signal` if that aborts first. */
export async function unlessAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  work.catch(() => {})
  signal.throwIfAborted()
  const { promise, reject } = Promise.withResolvers<never>()
  using _ = addAbortListener(signal, () => reject(signal.reason as Error))
  return await Promise.race([work, promise])
}
