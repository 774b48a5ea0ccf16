/** DHT nodes expire an announcement after 30 to 45 min. They accept a renewal even if the key's peer list is full. */

const RENEW_MS = 20 * 60_000
/** The delay after an announcement that no DHT node stored. */
const RETRY_MS = 2 * 60_000

/** Announces this node's port in the public DHT, and renews the announcement before it expires. */
export class Announcer {
  #announce: (port: number) => Promise<number>
  #port: number | undefined
  #isWanted = false
  #timer: NodeJS.Timeout | undefined

  /** @param announce resolves with the number of DHT nodes that stored the announcement */
  constructor(announce: (port: number) => Promise<number>) {
    this.#announce = announce
  }

  get port(): number | undefined {
    return this.#port
  }

  /**
   * Sets the port to announce, or undefined to stop. Reachability can flap, so setting the same port again before its
   * renewal is due sends nothing.
   */
  set(port: number | undefined): void {
    this.#isWanted = port !== undefined
    if (port === undefined || port === this.#port) return
    clearTimeout(this.#timer)
    this.#port = port
    void this.#run(port)
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#port = undefined
  }

  async #run(port: number): Promise<void> {
    const storedCount = this.#isWanted ? await this.#announce(port).catch(() => 0) : undefined
    if (port !== this.#port) return
    // No longer wanted. Forget the port, so that the next `set` announces it immediately.
    if (storedCount === undefined) this.#port = undefined
    else this.#timer = setTimeout(() => void this.#run(port), storedCount > 0 ? RENEW_MS : RETRY_MS).unref()
  }
}
