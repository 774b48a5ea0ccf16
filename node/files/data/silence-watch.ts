/**
 * Limits the wait for a hub, registry or mirror that accepts requests and then sends nothing. Each try takes as long as a
 * connection may be silent, so the usual number of tries would take a quarter of an hour.
 */

/** Counts from the first request that timed out, which took 30 s. */
const PATIENCE_MS = 90_000

export interface SilenceWatchOptions {
  /** How many chunks are here, from whatever source. */
  chunks: () => number
  /** Called if none has arrived in time. */
  onGivenUp: () => void
  patienceMs?: number | undefined
}

/** Close it after use. */
export class SilenceWatch {
  readonly #options: SilenceWatchOptions
  /** How many chunks were here when the silence was noticed. */
  #chunks: number | undefined
  #timer: NodeJS.Timeout | undefined

  constructor(options: SilenceWatchOptions) {
    this.#options = options
  }

  /** Whether a request has timed out, and no chunk has arrived since. */
  get isSilent(): boolean {
    return this.#chunks === this.#options.chunks()
  }

  /** A request has timed out. */
  note(): void {
    if (this.isSilent) return
    const { chunks, onGivenUp, patienceMs = PATIENCE_MS } = this.#options
    this.#chunks = chunks()
    clearTimeout(this.#timer)
    this.#timer = setTimeout(() => {
      if (this.isSilent) onGivenUp()
    }, patienceMs)
  }

  close(): void {
    clearTimeout(this.#timer)
  }
}
