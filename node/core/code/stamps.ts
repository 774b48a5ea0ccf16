/**
 * Detects file changes from metadata, without reading contents. Every command run from a git clone loads this first, so
 * it has few imports.
 */
import { lstatSync, readFileSync } from 'node:fs'

/**
 * One `inode size mtime/path` string per file or directory. An array, because an object with 2,000 keys would
 * permanently cost every node memory.
 */
export type Stamps = string[]

/** Whether all stamped paths are unchanged. */
export function areStampsCurrent(root: string, stamps: Stamps): boolean {
  return stamps.every((saved) => stamp(root, pathOf(saved)) === saved)
}

/** Returns a path's stamp, which is just `/path` if the file does not exist. */
export function stamp(root: string, path: string): string {
  const stats = lstatSync(`${root}/${path}`, { throwIfNoEntry: false })
  return stats === undefined ? `/${path}` : `${stats.ino} ${stats.size} ${stats.mtimeMs}/${path}`
}

/** The stamps of unflushed files prove their content only while this stays the same. Empty except on Linux. */
export function bootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    return ''
  }
}

export function pathOf(stamped: string): string {
  return stamped.slice(stamped.indexOf('/') + 1)
}
