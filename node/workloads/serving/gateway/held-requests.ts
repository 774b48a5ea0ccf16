/** Holds requests while a replica starts. A service that scales to zero starts one when a request arrives. */
import type { Refusal } from '../../base/api-errors.ts'

/** Shorter than the 10-minute timeout of OpenAI clients, so that they get a response. */
export const MAX_HELD_MS: number = 9 * 60_000
const RETRY_MS = 30_000

export interface HeldOptions {
  /** The maximum number of waiting requests. */
  most: () => number
  /** Returns the error that explains why no replica is ready. */
  whyNone: () => Refusal
}

export class HeldRequests {
  readonly #options: HeldOptions
  readonly #waiting = new Set<(refusal?: Refusal) => void>()

  constructor(options: HeldOptions) {
    this.#options = options
  }

  get count(): number {
    return this.#waiting.size
  }

  /** Resolves when a replica is ready, or with the reason why the request cannot wait for one. */
  async wait(signal: AbortSignal): Promise<Refusal | undefined> {
    const { most, whyNone } = this.#options
    if (this.#waiting.size >= most()) {
      const message = `${this.#waiting.size} requests are already waiting for a replica to start; try again later`
      return { status: 429, code: 'busy', message, retryAfterMs: RETRY_MS }
    }
    const { promise, resolve } = Promise.withResolvers<Refusal | undefined>()
    const giveUp = (): void => resolve({ retryAfterMs: RETRY_MS, ...whyNone() })
    const timer = setTimeout(giveUp, MAX_HELD_MS)
    signal.addEventListener('abort', giveUp, { once: true })
    this.#waiting.add(resolve)
    try {
      return await promise
    } finally {
      this.#waiting.delete(resolve)
      clearTimeout(timer)
      signal.removeEventListener('abort', giveUp)
    }
  }

  /** Lets all waiting requests proceed to the replicas, or fails them with this refusal. */
  release(refusal?: Refusal): void {
    for (const resolve of this.#waiting) resolve(refusal)
  }
}
