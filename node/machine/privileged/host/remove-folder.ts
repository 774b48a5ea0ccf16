/**
 * Removes the folders of jobs. Many files can take minutes, and neither a result nor the next start of the node should wait
 * for that. So a folder gets its files deleted in another place, and the rest of a long deletion goes on in the background.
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
const SOON_MS = 1_000

/**
 * Removes a folder, whatever a job has put there. Resolves at the latest after `soonMs`, when nothing is left at its place.
 * @param trash a folder on the same disk. `emptyTrash` deletes what an earlier process left there.
 */
export async function removeFolder(folder: string, trash: string, soonMs = SOON_MS): Promise<void> {
  if (!existsSync(folder)) return
  const isEmpty = await rmdir(folder).then(
    () => true,
    () => false
  )
  if (isEmpty) return
  const place = join(trash, randomUUID())
  await mkdir(trash, { recursive: true, mode: 0o700 })
  try {
    await rename(folder, place)
  } catch {
    // The trash is on another disk.
    return await deleteFolder(folder)
  }
  const deleted = deleteAll(place).then(async () => await rmdir(trash).catch(() => {}))
  await Promise.race([deleted, delay(soonMs)])
}

/** Deletes a folder in its place, however long that takes. */
export async function deleteFolder(folder: string): Promise<void> {
  await run(['sh', ...removal(folder)])
}

/** Deletes in the background what is still in the trash. */
export async function emptyTrash(trash: string): Promise<void> {
  for (const name of await readdir(trash).catch(() => [])) void deleteAll(join(trash, name))
}

/**
 * Deletes with the host's own `rm`. A job can nest folders so deep that the last one has no valid path, and Node's `rm` then
 * fails with ENAMETOOLONG. It goes on if this process ends. Never rejects.
 */
async function deleteAll(path: string): Promise<void> {
  const options = { cwd: '/', env: TOOL_ENVIRONMENT, detached: true, stdio: 'ignore' } as const
  const child = spawn(tool('sh'), removal(path), options)
  child.unref()
  await once(child, 'exit').catch(() => {})
}

/** Arguments of `sh`. Only root can empty folders that a job has made unreadable or read-only. `chmod -R` follows no links. */
function removal(path: string): string[] {
  const rm = `rm -rf ${process.platform === 'linux' ? '--one-file-system ' : ''}-- "$1"`
  return ['-c', isRoot() ? `exec ${rm}` : `${rm} || { chmod -R -- u+rwX "$1"; ${rm}; }`, 'sh', path]
}
