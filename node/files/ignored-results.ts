/** Keeps result directories out of Git and out of the uploads of later jobs. */
import { readdirSync, writeFileSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { makeFolder, missingFolders, removeEmptyFolders } from '../core/disk/folder.ts'
import { peekText } from '../core/disk/text-file.ts'
import { isWithin } from '../machine/privileged/host/within.ts'
import { RESULT_MARK } from './archive/git-ignored.ts'
import { realPathOf } from './data/disk-files.ts'

/** The default parent of result directories, relative to the current directory. */
export const RESULTS_FOLDER = 'swarm-results'

/**
 * Creates the output folder and marks it with a `.gitignore`, which keeps it out of Git and of the archives that later
 * jobs upload. For an output directly under `swarm-results`, marks that parent instead. A non-empty folder is left
 * unchanged.
 * @param output absolute path
 * @param workingDirs the working directories. A folder outside them is never archived and needs no `.gitignore`
 * @param cwd the current directory
 * @returns an error handler that undoes this if the submission is rejected
 */
export async function excludeFromUploads(
  output: string,
  workingDirs: string | readonly string[],
  cwd = '.'
): Promise<OnRefused> {
  const resultsRoot = resolve(cwd, RESULTS_FOLDER)
  const folder = dirname(output) === resultsRoot ? resultsRoot : output
  // Mark `swarm-results` even if this job uploads nothing: once it has content, no later job will mark it.
  const isInsideEach = await Promise.all([workingDirs].flat().map(async (dir) => await isInside(folder, dir)))
  if (folder !== resultsRoot && !isInsideEach.includes(true)) return rethrow
  const createdFolders = await missingFolders(folder)
  const file = join(folder, '.gitignore')
  try {
    await makeFolder(folder)
    if (readdirSync(folder).length > 0) return rethrow
    writeFileSync(file, RESULT_MARK, { flag: 'wx' })
  } catch {
    // If the folder is not writable, the node rejects the job with a helpful error.
    return rethrow
  }
  return async (error) => {
    // Keep the `.gitignore` if another job's results have arrived in the meantime.
    if ((await readdir(folder).catch(() => [])).length === 1) await rm(file, { force: true })
    await removeEmptyFolders(createdFolders)
    throw error
  }
}

/** Whether `excludeFromUploads` has marked this directory. */
export function isResultFolder(dir: string): boolean {
  return peekText(join(dir, '.gitignore')) === RESULT_MARK
}

/** Undoes `excludeFromUploads` after a rejected submission, and rethrows its error. */
export type OnRefused = (error: unknown) => Promise<never>

export const rethrow: OnRefused = async (error) => {
  throw error
}

/** Also compares real paths, because a confined node could have planted a symlink that points outside. */
async function isInside(folder: string, root: string): Promise<boolean> {
  const isBelow = (inner: string, outer: string): boolean => inner !== outer && isWithin(inner, outer)
  return isBelow(resolve(folder), resolve(root)) && isBelow(await realPathOf(folder), await realPathOf(root))
}
