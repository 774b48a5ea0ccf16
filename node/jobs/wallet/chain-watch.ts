/**
 * Monitors whether a provider can read its blockchain. If it cannot, requesters would deposit money for jobs that it
 * cannot start.
 */

const HEALTHY_INTERVAL_MS = 30_000
const FAILING_INTERVAL_MS = 10_000

export class ChainWatch {
  readonly #read: () => Promise<unknown>
  readonly #onChange: () => void
  #isReadable: boolean
  #failure: string | undefined
  #checking: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  /** @param isReadable whether the chain is already known to be readable */
  constructor(read: () => Promise<unknown>, onChange: () => void, isReadable: boolean) {
    this.#read = read
    this.#onChange = onChange
    this.#isReadable = isReadable
  }

  get isReadable(): boolean {
    return this.#isReadable
  }

  get failure(): string | undefined {
    return this.#failure
  }

  /** Reads the chain now, and then periodically. */
  async check(): Promise<void> {
    this.#checking ??= this.#check().finally(() => (this.#checking = undefined))
    await this.#checking
  }

  close(): void {
    this.#isClosed = true
    clearTimeout(this.#timer)
  }

  async #check(): Promise<void> {
    clearTimeout(this.#timer)
    const failure = await this.#read().then(
      () => undefined,
      (error: Error) => error.message
    )
    if (this.#isClosed) return
    const wasReadable = this.#isReadable
    this.#failure = failure
    this.#isReadable = failure === undefined
    this.#timer = setTimeout(
      () => void this.check(),
      this.#isReadable ? HEALTHY_INTERVAL_MS : FAILING_INTERVAL_MS
    ).unref()
    if (this.#isReadable !== wasReadable) this.#onChange()
  }
}
