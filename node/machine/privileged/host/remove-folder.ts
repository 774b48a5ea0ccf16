/**
 * Removes job folders. Deleting many files can take minutes, which should delay neither a job's result nor the node's
 * next start. So a folder is moved to a trash folder first, and a long deletion continues in the background.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdir, readdir, rename, rmdir } from 'node:fs/promises'
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { run, tool, TOOL_ENVIRONMENT } from './command.ts'
import { isRoot } from './user.ts'

/** How long `removeFolder` waits for the deletion, ms. Most folders are gone by then. */
const MAX_WAIT_MS = 1_000

/**
 * Removes a folder, whatever a job has put in it. Resolves once the path is free, waiting at most `maxWaitMs` for the
 * deletion.
 * @param trash a folder on the same disk. `emptyTrash` deletes what an earlier process left there.
 */
export async function removeFolder(folder: string, trash: string, maxWaitMs = MAX_WAIT_MS): Promise<void> {
  if (!existsSync(folder)) return
  const isEmpty = await rmdir(folder).then(
    () => true,
    () => false
  )
  if (isEmpty) return
  const trashPath = join(trash, randomUUID())
  try {
    await mkdir(trash, { recursive: true, mode: 0o700 })
    await rename(folder, trashPath)
  } catch {
    // The trash is on another disk, the disk is full, or another removal has just deleted the empty trash.
    return await deleteFolder(folder)
  }
  const deleted = deleteAll(trashPath).then(async () => await rmdir(trash).catch(() => {}))
  await Promise.race([deleted, delay(maxWaitMs)])
}

/** Deletes a folder in place, however long that takes. */
export async function deleteFolder(folder: string): Promise<void> {
  await run(['sh', ...removalArguments(folder)])
}

/** Empties the trash in the background. */
export async function emptyTrash(trash: string): Promise<void> {
  for (const name of await readdir(trash).catch(() => [])) void deleteAll(join(trash, name))
}

/**
 * Deletes with the host's `rm`. A job can nest folders beyond the maximum path length, where Node's `rm` fails with
 * ENAMETOOLONG. The deletion continues if this process exits. Never rejects.
 */
async function deleteAll(path: string): Promise<void> {
  const options = { cwd: '/', env: TOOL_ENVIRONMENT, detached: true, stdio: 'ignore' } as const
  const child = spawn(tool('sh'), removalArguments(path), options)
  child.unref()
  await once(child, 'exit').catch(() => {})
}

/**
 * Arguments for `sh`. Without root, folders that a job made unreadable or read-only need a `chmod -R` first, which does
 * not follow symlinks.
 */
function removalArguments(path: string): string[] {
  const rm = `rm -rf ${process.platform === 'linux' ? '--one-file-system ' : ''}-- "$1"`
  return ['-c', isRoot() ? `exec ${rm}` : `${rm} || { chmod -R -- u+rwX "$1"; ${rm}; }`, 'sh', path]
}
