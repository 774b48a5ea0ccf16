/** Durable appends to files of lines. A failed write is rolled back, since a partial line would corrupt the next one. */
import { appendFileSync, closeSync, fdatasyncSync, fstatSync, ftruncateSync, openSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { syncToDisk, syncToDiskSync } from './sync.ts'

/**
 * Resolves with the file's size once the lines are on disk. Calls for one file must not overlap.
 * @param validBytes what follows them is dropped first, such as a line that a crash has torn
 */
export async function appendLines(file: string, lines: readonly string[], validBytes = Infinity): Promise<number> {
  const bytes = Buffer.from(`${lines.join('\n')}\n`)
  await using handle = await open(file, 'a', 0o600)
  const { size } = await handle.stat()
  const start = Math.min(size, validBytes)
  try {
    if (start < size) await handle.truncate(start)
    await handle.appendFile(bytes)
    await handle.datasync()
    if (start === 0) await syncToDisk(dirname(file))
    return start + bytes.length
  } catch (error) {
    await handle.truncate(start).catch(() => {})
    throw error
  }
}

/** For a caller that must not yield between a decision and its record. */
export function appendLineSync(file: string, line: string): void {
  const fd = openSync(file, 'a', 0o600)
  using _ = { [Symbol.dispose]: () => closeSync(fd) }
  const { size } = fstatSync(fd)
  try {
    appendFileSync(fd, `${line}\n`)
    fdatasyncSync(fd)
    if (size === 0) syncToDiskSync(dirname(file))
  } catch (error) {
    ftruncateSync(fd, size)
    throw error
  }
}
