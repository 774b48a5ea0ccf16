/** Default result folders are named after the second, so jobs that start together would share one. */
import { mkdir, rmdir } from 'node:fs/promises'
import { dirname } from 'node:path'
import { makeFolder, missingFolders, removeEmptyFolders } from './folder.ts'
import { syncToDisk } from './sync.ts'

/** Creates `wanted`, or else `wanted-2` and so on, for `use`. If that fails, the empty folders are removed. */
export async function withOwnFolder<T>(wanted: string, use: (folder: string) => Promise<T>): Promise<T> {
  const parents = await missingFolders(dirname(wanted))
  let folder = wanted
  for (let number = 2; await isTaken(folder); number++) folder = `${wanted}-${number}`
  await syncToDisk(dirname(folder)).catch(() => {})
  try {
    return await use(folder)
  } catch (error) {
    await removeEmptyFolders([folder, ...parents])
    throw error
  }
}

/** Removes a default folder that has stayed empty, as that of a job without a provider. */
export async function releaseOwnFolder(folder: string): Promise<void> {
  if (/\/swarm-results\/[^/]+-\d{8}-\d{6}(-\d+)?$/.test(folder)) await rmdir(folder).catch(() => {})
}

/** Takes it otherwise. The caller's `use` reports a folder that cannot be written. */
async function isTaken(folder: string, tries = 3): Promise<boolean> {
  await makeFolder(dirname(folder)).catch(() => {})
  try {
    await mkdir(folder)
    return false
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    // A refused job may have removed the parent just now.
    return code === 'ENOENT' && tries > 1 ? await isTaken(folder, tries - 1) : code === 'EEXIST'
  }
}
