/** Packages of npm lie beside many programs that do not need them, and take long to send. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'

const FOLDER = 'node_modules'

/** Says that they were sent with a folder. Undefined if there are none, or an ignore file of the folder mentions them. */
export async function npmNote(dir: string): Promise<string | undefined> {
  if (!existsSync(join(dir, FOLDER))) return undefined
  // Most commands do without the package that reads patterns.
  const { readRules } = await import('../../../files/archive/ignore-files.ts')
  if ((await readRules(dir)).mentions(FOLDER, true)) return undefined
  return `${FOLDER} will be uploaded; if the program does not need it, add ${FOLDER}/ to .swarmignore`
}
