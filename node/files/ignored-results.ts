/** Keeps result directories out of Git and out of the uploads of later jobs. */
import { readdirSync, writeFileSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { makeFolder } from '../core/disk/folder.ts'
import { RESULT_MARK } from './archive/git-ignored.ts'
import { realPathOf } from './data/disk-files.ts'

/** The default parent of result directories, relative to the current directory. */
export const RESULTS_FOLDER = 'swarm-results'

/**
 * Makes the folder and puts a `.gitignore` into it, or into `swarm-results` as a whole. A folder that already holds something
 * stays as it is.
 * @param output absolute
 * @param packed the working directory; a folder outside of it is in no archive and needs no `.gitignore`
 * @param from the current folder
 */
export async function keepOutOfArchives(output: string, packed: string, from = '.'): Promise<void> {
  const shared = resolve(from, RESULTS_FOLDER)
  const folder = dirname(output) === shared ? shared : output
  // A link that leads out may be one that a confined node has planted.
  if (folder !== shared && !(isBelow(folder, packed) && isBelow(await realPathOf(folder), await realPathOf(packed))))
    return
  try {
    await makeFolder(folder)
    if (readdirSync(folder).length === 0) writeFileSync(join(folder, '.gitignore'), RESULT_MARK, { flag: 'wx' })
  } catch {
    // If the folder cannot be written, the node refuses the job and says what to do.
  }
}

function isBelow(folder: string, top: string): boolean {
  const path = relative(top, folder)
  return path !== '' && !path.startsWith('..') && !isAbsolute(path)
}
