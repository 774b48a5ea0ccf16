/** Frees the disk space of a long log's middle, see `sparse-log.ts`. */
import { statSync } from 'node:fs'
import { watchFile } from '../../core/disk/watch-file.ts'
import { LOG_HEAD_BYTES, LOG_STEP_BYTES, WHOLE_LOG_BYTES } from '../../core/text/log-gap.ts'
import { holeEnd } from '../../files/logs/sparse-log.ts'
import { run } from '../../machine/privileged/host/command.ts'

/** Returns the offset up to which the log is trimmed. Rejects if the file system has no holes. */
export async function trimLog(file: string, trimmedTo = LOG_HEAD_BYTES): Promise<number> {
  // Synchronous because it runs for every log line, and libuv's thread pool would cost more than the call.
  const { size, blocks } = statSync(file)
  const end = holeEnd(size)
  if (end <= trimmedTo || blocks * 512 < WHOLE_LOG_BYTES + LOG_STEP_BYTES) return trimmedTo
  await run(['fallocate', '--punch-hole', `--offset=${LOG_HEAD_BYTES}`, `--length=${end - LOG_HEAD_BYTES}`, file])
  return end
}

/** Trims a log as it grows, until the returned function is called. A failure leaves it to the lease's disk watch. */
export function keepTrimmed(file: string): () => void {
  let isReady = true
  let trimmedTo = LOG_HEAD_BYTES
  const trim = async (): Promise<void> => {
    isReady = false
    trimmedTo = await trimLog(file, trimmedTo)
    isReady = true
  }
  return watchFile(file, () => {
    if (isReady) trim().catch(() => {})
  })
}
