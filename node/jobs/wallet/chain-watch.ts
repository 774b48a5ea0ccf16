/** Whether a provider can read its chain. Otherwise requesters would deposit for jobs that it cannot start. */

const READABLE_EVERY_MS = 30_000
const FAILING_EVERY_MS = 10_000

export class ChainWatch {
  readonly #read: () => Promise<unknown>
  readonly #onChange: () => void
  #isReadable: boolean
  #failure: string | undefined
  #checking: Promise<void> | undefined
  #timer: NodeJS.Timeout | undefined
  #isClosed = false

  /** @param isReadable whether that is known already */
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

  /** Reads the chain now, and from then on regularly. */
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
    this.#timer = setTimeout(() => void this.check(), this.#isReadable ? READABLE_EVERY_MS : FAILING_EVERY_MS).unref()
    if (this.#isReadable !== wasReadable) this.#onChange()
  }
}
