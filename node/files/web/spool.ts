/**
 * A temporary copy of a file from a server that ignores `Range`, as pull-through caches do on a cache miss. The file is
 * downloaded once, and its chunks can be read in any order as soon as they have arrived.
 */
import { randomUUID } from 'node:crypto'
import { EventEmitter, once } from 'node:events'
import { type FileHandle, mkdir, open, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { diskSpace } from '../../core/disk/disk-space.ts'
import { takeBuffer } from '../blob/buffer-pool.ts'

/** A copy that nobody has read for this long is removed. */
const IDLE_MS = 60_000
/** Disk space that must remain free. */
const RESERVE_BYTES = 2 ** 28

export interface SpoolOptions {
  /** The copy is created in this folder and unlinked at once, so a crash leaves nothing behind. */
  dir: string
  sizeBytes: number
  /** Whether all reads wait for the download to finish. A read of the last bytes always does. */
  waitsForEnd: boolean
  /**
   * Called once, when the copy can no longer be read: it was idle or closed, or its download failed. Must abort the
   * body.
   */
  onClosed: () => void
}

/** Closes itself when idle, or if the download fails. */
export class Spool {
  readonly #body: AsyncIterable<Buffer>
  readonly #options: SpoolOptions
  readonly #changes = new EventEmitter().setMaxListeners(0)
  readonly #idleTimer: NodeJS.Timeout
  #file: FileHandle | undefined
  #receivedBytes = 0
  #hasEnded = false
  #readers = 0
  #failure: Error | undefined

  /** @param body throws unless it has exactly `sizeBytes` */
  constructor(body: AsyncIterable<Buffer>, options: SpoolOptions) {
    this.#body = body
    this.#options = options
    const onIdle = (): void => (this.#readers === 0 ? this.#close(new Error('it was not read')) : undefined)
    this.#idleTimer = setTimeout(onIdle, IDLE_MS).unref()
    this.#download().catch((error: Error) => this.#close(error))
  }

  /** Waits for these bytes. Rejects with the reason if the download fails. */
  async read(at: number, length: number, signal: AbortSignal): Promise<Uint8Array<ArrayBuffer>> {
    const needsEnd = this.#options.waitsForEnd || at + length === this.#options.sizeBytes
    this.#readers += 1
    try {
      while (this.#failure === undefined && !this.#hasEnded && (needsEnd || this.#receivedBytes < at + length))
        await once(this.#changes, 'change', { signal })
      if (this.#failure !== undefined) throw this.#failure
      const bytes = takeBuffer(length)
      const { bytesRead } = await this.#file!.read(bytes, 0, length, at)
      if (bytesRead !== length) throw new Error('its temporary copy cannot be read')
      return bytes
    } finally {
      this.#readers -= 1
      this.#idleTimer.refresh()
    }
  }

  /** Ends the download, and removes the copy. */
  close(): void {
    this.#close(new Error('it is no longer needed'))
  }

  async #download(): Promise<void> {
    const { dir, sizeBytes } = this.#options
    await mkdir(dir, { recursive: true, mode: 0o700 })
    const { freeMib } = await diskSpace(dir)
    if (freeMib * 2 ** 20 < sizeBytes + RESERVE_BYTES)
      throw new Error(`it sends only whole files, and ${dir} has no room for ${sizeBytes} bytes: free some disk space`)
    const path = join(dir, `spool-${randomUUID()}`)
    const file = await open(path, 'wx+', 0o600)
    if (this.#failure === undefined) this.#file = file
    else await file.close()
    await unlink(path)
    for await (const chunk of this.#body) {
      await file.appendFile(chunk)
      this.#receivedBytes += chunk.length
      this.#changes.emit('change')
    }
    this.#hasEnded = true
    this.#changes.emit('change')
  }

  #close(reason: Error): void {
    if (this.#failure !== undefined) return
    this.#failure = reason
    clearTimeout(this.#idleTimer)
    this.#file?.close().catch(() => {})
    this.#changes.emit('change')
    this.#options.onClosed()
  }
}
