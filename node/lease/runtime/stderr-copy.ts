/** Copies a program's stderr from a file of its own into its log, with marks around it. */
import { appendFile } from 'node:fs/promises'
import { watchFile } from '../../core/disk/watch-file.ts'
import { LiveLog } from '../../files/transfer/live-log.ts'
import { markAsStderr } from '../../files/transfer/log-marks.ts'

/** Returns a function that copies the rest and ends. It never rejects. */
export function copyStderr(stderrFile: string, logFile: string, maxBytes: number): () => Promise<void> {
  const source = new LiveLog(stderrFile, false, maxBytes)
  // Nothing is gathered, so that lines stay near those of stdout that were written with them.
  const stopWatching = watchFile(stderrFile, () => source.wake())
  const copy = async (): Promise<void> => {
    for await (const piece of source.read(0, new AbortController().signal))
      await appendFile(logFile, markAsStderr(piece))
  }
  // The folder may be gone or the disk full. The program then cannot write to its log either.
  const copied = copy().catch(() => {})
  return async () => {
    stopWatching()
    source.complete()
    await copied
  }
}
