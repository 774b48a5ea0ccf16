/** Default result folders are named after the second, so jobs that start together would share one. */
import { mkdir, rmdir } from 'node:fs/promises'
import { dirname } from 'node:path'
import { makeFolder } from './folder.ts'
import { syncToDisk } from './sync.ts'

/** Creates `wanted`, or else `wanted-2` and so on, for `use`. If that fails, the empty folder is removed. */
export async function withOwnFolder<T>(wanted: string, use: (folder: string) => Promise<T>): Promise<T> {
  // `use` reports a folder that cannot be written.
  await makeFolder(dirname(wanted)).catch(() => {})
  let folder = wanted
  for (let number = 2; await isTaken(folder); number++) folder = `${wanted}-${number}`
  await syncToDisk(dirname(folder)).catch(() => {})
  try {
    return await use(folder)
  } catch (error) {
    await rmdir(folder).catch(() => {})
    throw error
  }
}

/** Removes a default folder that has stayed empty, as that of a job without a provider. */
export async function releaseOwnFolder(folder: string): Promise<void> {
  if (/\/swarm-results\/[^/]+-\d{8}-\d{6}(-\d+)?$/.test(folder)) await rmdir(folder).catch(() => {})
}

/** Takes it otherwise. */
async function isTaken(folder: string): Promise<boolean> {
  return await mkdir(folder).then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === 'EEXIST'
  )
}
