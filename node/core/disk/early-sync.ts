/** Lets the disk take a large file while it is still being written, so that its final sync has little left to do. */
import { syncToDisk } from './sync.ts'

/** Less than this is synced in a few milliseconds anyway. */
const STEP_BYTES = 32 << 20

/** It does not replace the final sync. Disposing it waits, and throws the error of a sync, which Linux reports once. */
export class EarlySync implements AsyncDisposable {
  readonly #file: string | Buffer
  #unsyncedBytes = 0
  #isIdle = true
  #syncing: Promise<unknown> = Promise.resolve()

  constructor(file: string | Buffer) {
    this.#file = file
  }

  wrote(bytes: number): void {
    this.#unsyncedBytes += bytes
    if (!this.#isIdle || this.#unsyncedBytes < STEP_BYTES) return
    this.#unsyncedBytes = 0
    this.#isIdle = false
    this.#syncing = syncToDisk(this.#file).then(() => (this.#isIdle = true))
    this.#syncing.catch(() => {})
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#syncing
  }
}
