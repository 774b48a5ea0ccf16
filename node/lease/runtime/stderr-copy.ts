/** Copies a program's stderr from a file of its own into its log, with marks around it. */
import { appendFile } from 'node:fs/promises'
import { watchFile } from '../../core/disk/watch-file.ts'
import { LiveLog } from '../../files/transfer/live-log.ts'
import { markAsStderr } from '../../files/transfer/log-marks.ts'

/** A longer unfinished line, such as a progress bar, is copied without waiting for its end. */
const MAX_HELD_BYTES = 4096

/** Returns a function that copies the rest and ends. It never rejects. */
export function copyStderr(stderrFile: string, logFile: string, maxBytes: number): () => Promise<void> {
  const source = new LiveLog(stderrFile, false, maxBytes)
  // Nothing is gathered, so that lines stay near those of stdout that were written with them.
  const stopWatching = watchFile(stderrFile, () => source.wake())
  const copy = async (): Promise<void> => {
    // Unbuffered programs write a line in parts. Copied one by one, they would have other lines of stdout between them.
    let held = Buffer.alloc(0)
    for await (const piece of source.read(0, new AbortController().signal)) {
      held = Buffer.concat([held, piece])
      const end = wholeLinesEnd(held)
      if (end > 0) await appendFile(logFile, markAsStderr(held.subarray(0, end)))
      held = held.subarray(end)
    }
    if (held.length > 0) await appendFile(logFile, markAsStderr(held))
  }
  // The folder may be gone or the disk full. The program then cannot write to its log either.
  const copied = copy().catch(() => {})
  return async () => {
    stopWatching()
    source.complete()
    await copied
  }
}

function wholeLinesEnd(bytes: Buffer): number {
  const end = bytes.lastIndexOf('\n') + 1
  return bytes.length - end > MAX_HELD_BYTES ? bytes.length : end
}
