/** A growing log file that can be read from any offset. Readers are notified when it is complete. */
import { open } from 'node:fs/promises'
import { watchFile } from '../../core/disk/watch-file.ts'

const CHUNK_BYTES = 64 * 1024
/**
 * After each chunk, new output is batched for this long. A line in a quiet log is sent immediately. In a busy log,
 * batching avoids waking three nodes for every line, which costs 7 ms of CPU in total.
 */
const BATCH_MS = 250

/** Call `complete` once nothing more will be written. */
export class LiveLog {
  readonly file: string
  #complete = false
  #maxBytes: number
  #wakers = new Set<() => void>()

  /** @param maxBytes bytes past this offset are not read: a program can create a sparse file larger than any disk */
  constructor(file: string, complete = false, maxBytes = Infinity) {
    this.file = file
    this.#complete = complete
    this.#maxBytes = maxBytes
  }

  get isComplete(): boolean {
    return this.#complete
  }

  /** Call this when the last byte is in the file. */
  complete(): void {
    this.#complete = true
    this.wake()
  }

  /** Makes readers check for new data immediately. For writers in this process. */
  wake(): void {
    for (const waker of this.#wakers) waker()
  }

  /**
   * The bytes from `offset` on, until the log is complete or the signal aborts. A job can truncate its log through its
   * own descriptor; readers then get nothing until the file is longer again.
   */
  async *read(offset: number, signal: AbortSignal): AsyncGenerator<Buffer> {
    const handle = await open(this.file, 'r').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' && this.#complete) return undefined
      throw error
    })
    if (handle === undefined) return
    let woken = Promise.withResolvers<void>()
    let batchEndsAt = 0
    let batchTimer: NodeJS.Timeout | undefined
    const waker = (): void => {
      clearTimeout(batchTimer)
      batchTimer = undefined
      woken.resolve()
    }
    const stopWatching = watchFile(this.file, () => {
      batchTimer ??= setTimeout(waker, Math.max(0, batchEndsAt - performance.now()))
    })
    this.#wakers.add(waker)
    signal.addEventListener('abort', waker, { once: true })
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES)
    let position = offset
    try {
      while (!signal.aborted) {
        const wasComplete = this.#complete
        woken = Promise.withResolvers<void>()
        const { bytesRead } = await handle.read(buffer, 0, Math.min(CHUNK_BYTES, this.#maxBytes - position), position)
        position += bytesRead
        if (bytesRead > 0) {
          batchEndsAt = performance.now() + BATCH_MS
          yield Buffer.from(buffer.subarray(0, bytesRead))
        } else if (wasComplete) return
        if (position >= this.#maxBytes) return
        // A full buffer means that more data is available. Otherwise wait for the next batch, however slow the reader
        // is.
        if (!wasComplete && bytesRead < CHUNK_BYTES) await woken.promise
      }
    } finally {
      stopWatching()
      clearTimeout(batchTimer)
      this.#wakers.delete(waker)
      signal.removeEventListener('abort', waker)
      await handle.close()
    }
  }
}
