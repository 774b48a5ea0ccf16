/**
 * Reserves a unique result directory. Default names have one-second timestamps, so jobs that start together would
 * otherwise share one.
 */
import { mkdir, rmdir } from 'node:fs/promises'
import { dirname } from 'node:path'
import { makeFolder, missingFolders, removeEmptyFolders } from './folder.ts'
import { syncToDisk } from './sync.ts'

/**
 * Creates `preferredPath`, or if it exists the same path with the suffix -2, -3 and so on, and passes it to `use`. If
 * that throws, the new directories are removed if empty.
 */
export async function withUniqueFolder<T>(preferredPath: string, use: (folder: string) => Promise<T>): Promise<T> {
  const parents = await missingFolders(dirname(preferredPath))
  let folder = preferredPath
  for (let number = 2; await existsOrCreate(folder); number++) folder = `${preferredPath}-${number}`
  await syncToDisk(dirname(folder)).catch(() => {})
  try {
    return await use(folder)
  } catch (error) {
    await removeEmptyFolders([folder, ...parents])
    throw error
  }
}

/** Removes a default result directory if it is still empty, such as that of a job that found no provider. */
export async function releaseUniqueFolder(folder: string): Promise<void> {
  if (/\/swarm-results\/[^/]+-\d{8}-\d{6}(-\d+)?$/.test(folder)) await rmdir(folder).catch(() => {})
}

/**
 * Tries to create the directory, and returns true if it already exists. Other errors are left for the caller's `use` to
 * report.
 */
async function existsOrCreate(folder: string, tries = 3): Promise<boolean> {
  await makeFolder(dirname(folder)).catch(() => {})
  try {
    await mkdir(folder)
    return false
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    // A rejected job may have just removed the parent.
    return code === 'ENOENT' && tries > 1 ? await existsOrCreate(folder, tries - 1) : code === 'EEXIST'
  }
}
