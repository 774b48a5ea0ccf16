/** Keeps result directories out of Git and out of the uploads of later jobs. */
import { readdirSync, writeFileSync } from 'node:fs'
import { readdir, rm } from 'node:fs/promises'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { makeFolder, missingFolders, removeEmptyFolders } from '../core/disk/folder.ts'
import { peekText } from '../core/disk/text-file.ts'
import { RESULT_MARK } from './archive/git-ignored.ts'
import { realPathOf } from './data/disk-files.ts'

/** The default parent of result directories, relative to the current directory. */
export const RESULTS_FOLDER = 'swarm-results'

/**
 * Makes the folder and puts a `.gitignore` into it, or into `swarm-results` as a whole. A folder that already holds something
 * stays as it is.
 * @param output absolute
 * @param packed the working directories; a folder outside of them is in no archive and needs no `.gitignore`
 * @param from the current folder
 */
export async function keepOutOfArchives(
  output: string,
  packed: string | readonly string[],
  from = '.'
): Promise<OnRefused> {
  const shared = resolve(from, RESULTS_FOLDER)
  const folder = dirname(output) === shared ? shared : output
  // Even if this job uploads nothing: once `swarm-results` has content, no later job marks it.
  const inside = await Promise.all([packed].flat().map(async (dir) => await isInside(folder, dir)))
  if (folder !== shared && !inside.includes(true)) return rethrow
  const missing = await missingFolders(folder)
  const file = join(folder, '.gitignore')
  try {
    await makeFolder(folder)
    if (readdirSync(folder).length > 0) return rethrow
    writeFileSync(file, RESULT_MARK, { flag: 'wx' })
  } catch {
    // If the folder cannot be written, the node refuses the job and says what to do.
    return rethrow
  }
  return async (error) => {
    // Another job's results may be there by now, and need the file.
    if ((await readdir(folder).catch(() => [])).length === 1) await rm(file, { force: true })
    await removeEmptyFolders(missing)
    throw error
  }
}

/** Whether `keepOutOfArchives` has marked this directory. Releases up to 0.5.0 wrote only the pattern. */
export function isResultFolder(dir: string): boolean {
  return [RESULT_MARK, '*\n'].includes(peekText(join(dir, '.gitignore')))
}

/** Takes back what `keepOutOfArchives` has made, and throws the submission's error again. */
export type OnRefused = (error: unknown) => Promise<never>

export const rethrow: OnRefused = async (error) => {
  throw error
}

/** A link that leads out may be one that a confined node has planted. */
async function isInside(folder: string, top: string): Promise<boolean> {
  return isBelow(folder, top) && isBelow(await realPathOf(folder), await realPathOf(top))
}

function isBelow(folder: string, top: string): boolean {
  const path = relative(top, folder)
  return path !== '' && !path.startsWith('..') && !isAbsolute(path)
}
