/** Notices changes of files without reading them. Every command of a clone loads this first, so it imports little. */
import { lstatSync } from 'node:fs'

/**
 * What files and folders were like: `inode size time/path` for each. An object with 2,000 keys would cost every node
 * some memory for good.
 */
export type Stamps = string[]

/** Whether all these paths are as they were. */
export function areSame(root: string, stamps: Stamps): boolean {
  return stamps.every((before) => stamp(root, pathOf(before)) === before)
}

/** Begins with a slash if there is no such file. */
export function stamp(root: string, path: string): string {
  const stats = lstatSync(`${root}/${path}`, { throwIfNoEntry: false })
  return stats === undefined ? `/${path}` : `${stats.ino} ${stats.size} ${stats.mtimeMs}/${path}`
}

export function pathOf(stamped: string): string {
  return stamped.slice(stamped.indexOf('/') + 1)
}
