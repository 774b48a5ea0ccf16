/** Follows a growing host file. A new line arrives about 1 ms after it was written. */
import { open } from 'node:fs/promises'
import { watchFile } from '../../core/disk/watch-file.ts'
import { Queue } from '../../core/queues.ts'

const CHUNK_BYTES = 64 * 1024
/** Longer lines are cut into several. */
const MAX_LINE_BYTES = 16 * 1024

/** Splits bytes into lines without decoding them. `onLines` gets the complete lines of each chunk, without newlines. */
export class LineSplitter {
  #rest: Buffer = Buffer.alloc(0)
  #onLines: (lines: Buffer[]) => void

  constructor(onLines: (lines: Buffer[]) => void) {
    this.#onLines = onLines
  }

  write(bytes: Uint8Array): void {
    let all: Buffer = Buffer.concat([this.#rest, bytes])
    const lines: Buffer[] = []
    for (let end = all.indexOf(10); end >= 0 || all.length > MAX_LINE_BYTES; end = all.indexOf(10)) {
      const cut = end < 0 || end > MAX_LINE_BYTES ? MAX_LINE_BYTES : end
      lines.push(all.subarray(0, cut))
      all = all.subarray(cut === end ? cut + 1 : cut)
    }
    this.#rest = all
    if (lines.length > 0) this.#onLines(lines)
  }

  /** Ends the stream, and emits any remainder as a final line. */
  end(): void {
    if (this.#rest.length > 0) this.#onLines([this.#rest])
    this.#rest = Buffer.alloc(0)
  }
}

/** A file that is being followed. */
export interface FileTail {
  /** Resolves once `onLine` was called for all lines that the file has now. */
  flush(): Promise<void>
  close(): Promise<void>
}

/**
 * Calls `onLine` for each existing and new line, like `tail -f`. The file must exist. Invalid UTF-8 becomes U+FFFD. If
 * a job truncates the file, reading continues at its new end.
 */
export async function followFile(path: string, onLine: (line: string) => void): Promise<FileTail> {
  const file = await open(path, 'r')
  const buffer = Buffer.alloc(CHUNK_BYTES)
  let offset = 0
  const splitter = new LineSplitter((lines) => lines.forEach((line) => onLine(line.toString('utf8'))))
  let closed = false
  const queue = new Queue()

  const readMore = async (): Promise<void> => {
    offset = Math.min(offset, (await file.stat()).size)
    for (;;) {
      if (closed) return
      const { bytesRead } = await file.read(buffer, 0, CHUNK_BYTES, offset)
      if (bytesRead === 0) return
      offset += bytesRead
      splitter.write(buffer.subarray(0, bytesRead))
    }
  }
  const schedule = (): Promise<void> => queue.run(readMore)
  const stopWatching = watchFile(path, () => void schedule())
  await schedule()
  return {
    flush: schedule,
    async close() {
      closed = true
      stopWatching()
      await queue.idle()
      await file.close().catch(() => {})
    }
  }
}

/**
 * Returns the last `count` non-empty lines within a file's last `bytes`, or an empty list if the file cannot be read.
 */
export async function lastLines(path: string, count = 20, bytes = 16 * 1024): Promise<string[]> {
  try {
    await using file = await open(path, 'r')
    const { size } = await file.stat()
    const start = Math.max(0, size - bytes)
    const buffer = Buffer.alloc(size - start)
    const { bytesRead } = await file.read(buffer, 0, buffer.length, start)
    const lines = buffer.toString('utf8', 0, bytesRead).split('\n')
    if (start > 0) lines.shift()
    return lines.filter((line) => line !== '').slice(-count)
  } catch {
    return []
  }
}
