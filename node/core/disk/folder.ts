/** Makes folders on this machine. They are there after a power cut, like the files that are synced in them. */
import { mkdirSync, statSync } from 'node:fs'
import { access, constants, mkdir, rmdir, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { NodeError, NodeErrorCode } from '../errors.ts'
import { syncToDisk, syncToDiskSync } from './sync.ts'
import { checkGranted } from './granted.ts'

/** How often a folder is tried that vanishes each time, or whose parent does. */
const MAX_TRIES = 20

/**
 * Makes a folder, and those above it that are missing. Node's own `recursive` option loops for ever if nothing can be made in
 * an existing folder, as in `/proc`: it takes the ENOENT for a missing parent.
 * @param mode of the folders that are made, less the process's umask. Default: 0o777
 * @throws what `mkdir` throws, also where a file has the name
 */
export async function makeFolder(path: string, mode?: number): Promise<void> {
  for (let tries = 1; !(await isFolder(path)); tries++) {
    if (dirname(path) !== path) await makeFolder(dirname(path), mode)
    try {
      await mkdir(path, { mode })
      await syncToDisk(dirname(path))
    } catch (error) {
      // Another process may have made it in the meantime. Or `checkResultFolder` has removed the parent again, for
      // another job whose results come there too, and a third job may have made that parent anew since.
      const isParentLost = (error as NodeJS.ErrnoException).code === 'ENOENT' && tries < MAX_TRIES
      if (!isParentLost && !(await isFolder(path))) throw error
    }
  }
}

/** Like `makeFolder`, for files that are written synchronously while a node starts. @throws what `mkdir` throws */
export function makeFolderSync(path: string, mode: number): void {
  const isThere = (): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
  if (isThere()) return
  if (dirname(path) !== path) makeFolderSync(dirname(path), mode)
  try {
    mkdirSync(path, { mode })
    syncToDiskSync(dirname(path))
  } catch (error) {
    if (!isThere()) throw error
  }
}

/**
 * Makes the folder for a job's results, and checks that it can be written: better an error before the run than after it.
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
 * Checks that the folder for a job's results can be made and written, and leaves nothing behind. The results make it: a
 * job that never starts has none.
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

/** The folders that `makeFolder` would make, the deepest first. */
export async function missingFolders(path: string): Promise<string[]> {
  const missing: string[] = []
  for (let folder = path; !(await isFolder(folder)) && dirname(folder) !== folder; folder = dirname(folder))
    missing.push(folder)
  return missing
}

/** Another job may have put something there in the meantime, and then it stays. */
export async function removeEmptyFolders(folders: readonly string[]): Promise<void> {
  for (const folder of folders) await rmdir(folder).catch(() => {})
}

async function isFolder(path: string): Promise<boolean> {
  return await stat(path).then(
    (found) => found.isDirectory(),
    () => false
  )
}

/** A folder and all those above it, the nearest first. */
export function withParents(dir: string): string[] {
  return dirname(dir) === dir ? [dir] : [dir, ...withParents(dirname(dir))]
}
