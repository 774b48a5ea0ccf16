/** Copies a program's stderr from a separate file into its log, with markers that identify it as stderr. */
import { appendFile } from 'node:fs/promises'
import { watchFile } from '../../core/disk/watch-file.ts'
import { LiveLog } from '../../files/logs/live-log.ts'
import { markAsStderr } from '../../files/logs/log-marks.ts'
import { keepTrimmed } from './log-trim.ts'

/** A longer unfinished line, such as a progress bar, is copied without waiting for its end. */
const MAX_PENDING_BYTES = 4096

/** Returns a function that copies the remainder and stops. That function never rejects. */
export function copyStderr(stderrFile: string, logFile: string): () => Promise<void> {
  const source = new LiveLog(stderrFile)
  const stopTrimming = keepTrimmed(stderrFile)
  // Copy without batching, so that stderr lines stay close to the stdout lines written at the same time.
  const stopWatching = watchFile(stderrFile, () => source.wake())
  const copy = async (): Promise<void> => {
    // Buffer partial lines. Unbuffered programs write a line in fragments, and stdout lines could otherwise land
    // between them.
    let pending = Buffer.alloc(0)
    for await (const chunk of source.read(0, new AbortController().signal)) {
      pending = Buffer.concat([pending, chunk])
      const end = endOfCompleteLines(pending)
      if (end > 0) await appendFile(logFile, markAsStderr(pending.subarray(0, end)))
      pending = pending.subarray(end)
    }
    if (pending.length > 0) await appendFile(logFile, markAsStderr(pending))
  }
  // The folder may be gone or the disk full. The program then cannot write to its log either.
  const copied = copy().catch(() => {})
  return async () => {
    stopWatching()
    stopTrimming()
    source.complete()
    await copied
  }
}

function endOfCompleteLines(bytes: Buffer): number {
  const end = bytes.lastIndexOf('\n') + 1
  return bytes.length - end > MAX_PENDING_BYTES ? bytes.length : end
}
