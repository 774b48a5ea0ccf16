/** Each worker has its own TMPDIR, so that its tests meet neither other tests nor the files of another user's run. */
import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export function makeTempDir(): string {
  // The name is short, because tests put Unix sockets below it.
  const dir = mkdtempSync(join(tmpdir(), 'ava-'))
  // As /tmp, since tests start processes as other users.
  chmodSync(dir, 0o1777)
  return dir
}

/**
 * Removes the directory if it has no files, and otherwise returns its entries that have some. Files are never deleted:
 * they explain the failure, a watchdog may still need them, and something may be mounted among them.
 */
export function removeUnlessUsed(dir: string): string[] {
  spawnSync('find', [dir, '-xdev', '-type', 'd', '-empty', '-delete'])
  return existsSync(dir) ? readdirSync(dir) : []
}
