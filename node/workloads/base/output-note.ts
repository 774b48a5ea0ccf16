/** Workloads never upload their output directory. A program that looks for the user's files in it would succeed without them. */
import { readdir } from 'node:fs/promises'
import { isAbsolute, relative, sep } from 'node:path'
import { isResultFolder } from '../../files/ignored-results.ts'

/** One sentence for `leftOut` if `output` lies in the working directory, has content, and was not created by Swarm. */
export async function outputNote(dir: string, output: string): Promise<string[]> {
  const path = relative(dir, output)
  const parts = path.split(sep)
  if (dir === '' || path === '' || isAbsolute(path) || parts[0] === '..' || parts.includes('swarm-results')) return []
  if (isResultFolder(output) || (await readdir(output).catch(() => [])).length === 0) return []
  return [`${path}/: it is the output directory; if the program reads files from it, choose another --output`]
}
