/** A growing log file that can be read from any offset. Readers are notified when it is complete. */
import { watchFile } from '../../core/disk/watch-file.ts'
import { gapLine } from '../../core/text/log-gap.ts'
import { BACKLOG_CHUNK_BYTES, CHUNK_BYTES, type LogPiece, openSparseLog } from './sparse-log.ts'

/**
 * After each chunk, new output is batched for up to this long. A line in a quiet log is sent immediately. In a busy log,
 * batching avoids waking three nodes for every line, which costs 7 ms of CPU in total.
 */
const MAX_BATCH_MS = 250
/** Batches begin this short, and again after a full chunk. Waiting would only let the reader fall behind. */
const MIN_BATCH_MS = 10

/** Call `complete` once nothing more will be written. */
export class LiveLog {
  readonly file: string
  #complete = false
  #open: typeof openSparseLog
  #wakers = new Set<() => void>()

  /** @param open reads the format in which the log is stored */
  constructor(file: string, complete = false, open = openSparseLog) {
    this.file = file
    this.#complete = complete
    this.#open = open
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

  /** The bytes from `offset` on, until the log is complete or the signal aborts. A gap line is a chunk of its own. */
  read(offset: number, signal?: AbortSignal): AsyncGenerator<Buffer> {
    return withGapLines(this.pieces(offset, signal), offset)
  }

  /** Like `read`, but a gap shows as a jump in the offsets. */
  async *pieces(offset: number, signal = new AbortController().signal): AsyncGenerator<LogPiece> {
    await using reader = await this.#open(this.file).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' && this.#complete) return undefined
      throw error
    })
    if (reader === undefined) return
    let woken = Promise.withResolvers<void>()
    let batchMs = MIN_BATCH_MS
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
    let position = offset
    let maxBytes = CHUNK_BYTES
    try {
      while (!signal.aborted) {
        const wasComplete = this.#complete
        woken = Promise.withResolvers<void>()
        const piece = await reader.readAt(position, maxBytes)
        maxBytes = piece.hasMore ? BACKLOG_CHUNK_BYTES : CHUNK_BYTES
        const end = piece.offset + piece.bytes.length
        if (end > position) {
          position = end
          batchMs = piece.hasMore ? MIN_BATCH_MS : Math.min(2 * batchMs, MAX_BATCH_MS)
          batchEndsAt = performance.now() + batchMs
          yield piece
        } else if (wasComplete && !piece.hasMore) return
        // Wait for the next batch, however slow the reader is.
        if (!wasComplete && !piece.hasMore) await woken.promise
      }
    } finally {
      stopWatching()
      clearTimeout(batchTimer)
      this.#wakers.delete(waker)
      signal.removeEventListener('abort', waker)
    }
  }
}

/** Yields the bytes from offset `from` on, and a gap line for each jump. */
export async function* withGapLines(
  pieces: AsyncIterable<Pick<LogPiece, 'offset' | 'bytes'>>,
  from: number
): AsyncGenerator<Buffer> {
  let position = from
  for await (const { offset, bytes } of pieces) {
    const unread = bytes.subarray(Math.max(0, position - offset))
    // Gaps in a row become one line.
    if (unread.length === 0) continue
    if (offset > position) yield Buffer.from(gapLine(position, offset))
    yield unread
    position = offset + bytes.length
  }
}
