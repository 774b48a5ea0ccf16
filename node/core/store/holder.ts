/** Finds the process that has a node's store open, even if it was started by another command or is hung. */
import { spawnSync } from 'node:child_process'
import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'

const LSOF_TIMEOUT_MS = 10_000

/** Returns the process's pid. Undefined if the store is not open, or its holder cannot be determined. */
export function holderOf(dataDir: string): number | undefined {
  if (process.platform !== 'linux') return recordedHolder(dataDir)
  // The node's child processes also have the file open, and can outlive it. Only the node itself holds the lock.
  const inode = statSync(join(dataDir, 'store', 'LOCK'), { throwIfNoEntry: false })?.ino
  const [, pid] =
    new RegExp(`^\\d+: POSIX .* (\\d+) [0-9a-f]+:[0-9a-f]+:${inode} `, 'm').exec(textOf('/proc/locks')) ?? []
  return pid === undefined ? undefined : Number(pid)
}

/** The pid in `store.pid`, if that process has the lock file open. After a crash, any program may have that pid. */
function recordedHolder(dataDir: string): number | undefined {
  const pid = Number(textOf(join(dataDir, 'store.pid')))
  if (!(pid > 0)) return undefined
  const args = ['-t', '-a', '-p', String(pid), '--', join(dataDir, 'store', 'LOCK')]
  const { stdout } = spawnSync('lsof', args, { env: { PATH: '/usr/sbin:/usr/bin' }, timeout: LSOF_TIMEOUT_MS })
  return Number(String(stdout)) === pid ? pid : undefined
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
