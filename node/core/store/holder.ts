/** Finds the process that has a node's store open, even if it was started by another command or is hung. */
import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { isAlive } from '../disk/file-lock.ts'

/** Returns the process's pid. Undefined if the store is not open, or its holder cannot be determined. */
export function holderOf(dataDir: string): number | undefined {
  const recordedPid = Number(textOf(join(dataDir, 'store.pid')))
  if (process.platform !== 'linux') return recordedPid > 0 && isAlive(recordedPid) ? recordedPid : undefined
  // The node's child processes also have the file open, and can outlive it. Only the node itself holds the lock.
  const inode = statSync(join(dataDir, 'store', 'LOCK'), { throwIfNoEntry: false })?.ino
  const [, pid] =
    new RegExp(`^\\d+: POSIX .* (\\d+) [0-9a-f]+:[0-9a-f]+:${inode} `, 'm').exec(textOf('/proc/locks')) ?? []
  return pid === undefined ? undefined : Number(pid)
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
