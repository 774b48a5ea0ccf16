/** Creates directories durably, so that they survive a power loss along with the synced files in them. */
import { mkdirSync, statSync } from 'node:fs'
import { access, constants, mkdir, rmdir, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { NodeError, NodeErrorCode } from '../errors.ts'
import { syncToDisk, syncToDiskSync } from './sync.ts'
import { checkGranted } from './granted.ts'

/** The maximum number of attempts if a directory or its parent keeps being removed concurrently. */
const MAX_TRIES = 20

/**
 * Creates a directory and its missing parents. The `recursive` option of Node.js loops forever if nothing can be
 * created in an existing directory, as in `/proc`, because it mistakes the ENOENT for a missing parent.
 * @param mode the mode of new directories, before the umask. Default: 0o777
 * @throws errors from `mkdir`, including if a file has that name
 */
export async function makeFolder(path: string, mode?: number): Promise<void> {
  for (let tries = 1; !(await isFolder(path)); tries++) {
    if (dirname(path) !== path) await makeFolder(dirname(path), mode)
    try {
      await mkdir(path, { mode })
      await syncToDisk(dirname(path))
    } catch (error) {
      // Another process may have created the directory concurrently. Or `checkResultFolder` removed the parent for
      // another job with the same output location, and a third job may have recreated it since.
      const isParentLost = (error as NodeJS.ErrnoException).code === 'ENOENT' && tries < MAX_TRIES
      if (!isParentLost && !(await isFolder(path))) throw error
    }
  }
}

/**
 * The synchronous version of `makeFolder`, for use during node startup.
 * @throws errors from `mkdir`
 */
export function makeFolderSync(path: string, mode: number): void {
  const exists = (): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
  if (exists()) return
  if (dirname(path) !== path) makeFolderSync(dirname(path), mode)
  try {
    mkdirSync(path, { mode })
    syncToDiskSync(dirname(path))
  } catch (error) {
    if (!exists()) throw error
  }
}

/**
 * Creates a job's result directory and checks that it is writable, to fail before the run rather than after it.
 * @throws NodeError outputBlocked
 */
export async function makeResultFolder(path: string): Promise<void> {
  checkGranted(path, 'write')
  for (let tries = 1; ; tries++)
    try {
      await makeFolder(path)
      return await access(path, constants.W_OK)
    } catch (cause) {
      // Another job with the same folder may have removed it again, in `checkResultFolder`.
      if ((cause as NodeJS.ErrnoException).code === 'ENOENT' && tries < MAX_TRIES) continue
      throw new NodeError(
        NodeErrorCode.outputBlocked,
        `results cannot be written to ${path} (${(cause as Error).message}): name another directory with --output`,
        { cause }
      )
    }
}

/**
 * Checks that a job's result directory can be created and written, and then removes what it created. A job that never
 * starts should leave no directory behind.
 * @throws NodeError outputBlocked
 */
export async function checkResultFolder(path: string): Promise<void> {
  const missing = await missingFolders(path)
  try {
    await makeResultFolder(path)
  } finally {
    await removeEmptyFolders(missing)
  }
}

/** The directories that `makeFolder` would create, deepest first. */
export async function missingFolders(path: string): Promise<string[]> {
  const missing: string[] = []
  for (let folder = path; !(await isFolder(folder)) && dirname(folder) !== folder; folder = dirname(folder))
    missing.push(folder)
  return missing
}

/** Skips directories that are not empty, since another job may have written to them in the meantime. */
export async function removeEmptyFolders(folders: readonly string[]): Promise<void> {
  for (const folder of folders) await rmdir(folder).catch(() => {})
}

async function isFolder(path: string): Promise<boolean> {
  return await stat(path).then(
    (found) => found.isDirectory(),
    () => false
  )
}

/** A directory and all its ancestors, nearest first. */
export function withParents(dir: string): string[] {
  return dirname(dir) === dir ? [dir] : [dir, ...withParents(dirname(dir))]
}
