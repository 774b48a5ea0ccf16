/**
 * Tells peers something until they have heard it, such as the revocation of a key. The owner of an outbox stores who
 * has not heard yet, so a restart loses nothing.
 */

/** The wait before a retry is a tenth of the time since the first attempt, within these bounds. */
const MIN_RETRY_MS = 5000
const MAX_RETRY_MS = 60_000

export interface Notice {
  /** Identifies the message and its recipient. */
  id: string
  /** Records it if the peer has heard, so that the notice is no longer pending. */
  send: () => Promise<void>
}

export class Outbox {
  readonly #pending: () => Notice[]
  readonly #monoMs: () => number
  readonly #attempts = new Map<string, { firstAt: number; dueAt: number }>()
  readonly #inFlight = new Map<string, Promise<void>>()
  #timer: NodeJS.Timeout | undefined

  constructor(pending: () => Notice[], monoMs: () => number = () => performance.now()) {
    this.#pending = pending
    this.#monoMs = monoMs
  }

  /** Sends what was pending before a restart, and starts the retries. */
  start(): void {
    void this.retry()
    this.#timer = setInterval(() => void this.retry(), MIN_RETRY_MS).unref()
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /** Sends all pending notices now, and waits until each has been heard or has failed. */
  async flush(): Promise<void> {
    await Promise.all(this.#pending().map(async (notice) => await this.#send(notice)))
  }

  /** Sends the notices that are due. */
  async retry(): Promise<void> {
    const notices = this.#pending()
    const ids = new Set(notices.map(({ id }) => id))
    for (const id of this.#attempts.keys()) if (!ids.has(id)) this.#attempts.delete(id)
    const due = notices.filter(({ id }) => (this.#attempts.get(id)?.dueAt ?? -Infinity) <= this.#monoMs())
    await Promise.all(due.map(async (notice) => await this.#send(notice)))
  }

  /** Waits for the notices that are being sent. */
  async idle(): Promise<void> {
    await Promise.all(this.#inFlight.values())
  }

  async #send({ id, send }: Notice): Promise<void> {
    if (!this.#inFlight.has(id)) {
      const now = this.#monoMs()
      const { firstAt = now } = this.#attempts.get(id) ?? {}
      this.#attempts.set(id, { firstAt, dueAt: now + Math.min(MAX_RETRY_MS, (now - firstAt) / 10) })
      // After a failure, the notice is still pending.
      const sending = send().catch(() => {})
      this.#inFlight.set(
        id,
        sending.finally(() => this.#inFlight.delete(id))
      )
    }
    await this.#inFlight.get(id)
  }
}
