/** Repeats an announcement, because its holders forget it after 30 to 45 min. A renewal is taken even if the key is full. */

const RENEW_MS = 20 * 60_000
/** The pause after an announcement that no holder took. */
const RETRY_MS = 2 * 60_000

export class Announcer {
  #announce: (port: number) => Promise<number>
  #port: number | undefined
  #isWanted = false
  #timer: NodeJS.Timeout | undefined

  /** @param announce resolves with the number of holders */
  constructor(announce: (port: number) => Promise<number>) {
    this.#announce = announce
  }

  get port(): number | undefined {
    return this.#port
  }

  /**
   * Announces this port from now on, or nothing. Whether others can reach a node may change every few minutes, so a port that is
   * wanted again before its next renewal is not announced once more.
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
    const holders = this.#isWanted ? await this.#announce(port).catch(() => 0) : undefined
    if (port !== this.#port) return
    // The next time that the port is wanted, it is announced at once.
    if (holders === undefined) this.#port = undefined
    else this.#timer = setTimeout(() => void this.#run(port), holders > 0 ? RENEW_MS : RETRY_MS).unref()
  }
}
