/**
 * Warns about user files in a workload's output directory. That directory is never uploaded, so a program that looks
 * for files in it would silently run without them.
 */
import { readdir } from 'node:fs/promises'
import { isAbsolute, relative, sep } from 'node:path'
import { isResultFolder } from '../../files/ignored-results.ts'

/**
 * Returns a note for the list of files that were not uploaded (`leftOut`), if `output` is inside the working directory,
 * is not empty, and was not created by Swarm.
 */
export async function outputNote(dir: string, output: string): Promise<string[]> {
  const path = relative(dir, output)
  const parts = path.split(sep)
  if (dir === '' || path === '' || isAbsolute(path) || parts[0] === '..' || parts.includes('swarm-results')) return []
  if (isResultFolder(output) || (await readdir(output).catch(() => [])).length === 0) return []
  return [`${path}/: it is the output directory; if the program reads files from it, choose another --output`]
}
