/** Warns about uploading node_modules, which is slow and often unnecessary. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'

const FOLDER = 'node_modules'

/** Undefined if the directory has no node_modules, or one of its ignore files mentions it. */
export async function npmNote(dir: string): Promise<string | undefined> {
  if (!existsSync(join(dir, FOLDER))) return undefined
  // Imported lazily, since most commands do not need the ignore pattern parser.
  const { readRules } = await import('../../../files/archive/ignore-files.ts')
  if ((await readRules(dir)).mentions(FOLDER, true)) return undefined
  return `${FOLDER} will be uploaded; if the program does not need it, add ${FOLDER}/ to .swarmignore`
}
