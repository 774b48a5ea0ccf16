/**
 * A confined node gets its TLS key as a copy. A mount would miss a renewal, which replaces the file or a symlink to it.
 */
import { closeSync, ftruncateSync, openSync, readFileSync, unlinkSync, writeSync } from 'node:fs'
import { join } from 'node:path'

const REFRESH_MS = 60_000

/**
 * Keeps an up-to-date copy of a file. The copy is unlinked, so it disappears with the processes that hold it open.
 * @param folder a directory that only root can enter
 * @returns a read-only descriptor
 */
export function liveCopy(path: string, folder: string, refreshMs = REFRESH_MS): { fd: number; close: () => void } {
  let content = readFileSync(path)
  const name = join(folder, 'live-copy')
  const writer = openSync(name, 'w', 0o600)
  const fd = openSync(name, 'r')
  unlinkSync(name)
  const write = (bytes: Buffer): void => ftruncateSync(writer, writeSync(writer, bytes, 0, bytes.length, 0))
  write(content)
  const timer = setInterval(() => {
    try {
      const current = readFileSync(path)
      if (!current.equals(content)) write(current)
      content = current
    } catch {
      // A renewal may be under way. The node keeps the old certificate.
    }
  }, refreshMs).unref()
  const close = (): void => {
    clearInterval(timer)
    for (const each of [writer, fd]) closeSync(each)
  }
  return { fd, close }
}
