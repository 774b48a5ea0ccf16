/** Warns about uploading node_modules, which is slow and often unnecessary. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'

const NODE_MODULES = 'node_modules'

/** Undefined if the directory has no node_modules, or one of its ignore files mentions it. */
export async function npmNote(dir: string): Promise<string | undefined> {
  if (!existsSync(join(dir, NODE_MODULES))) return undefined
  // Imported lazily, since most commands do not need the ignore pattern parser.
  const { readRules } = await import('../../../files/archive/ignore-files.ts')
  if ((await readRules(dir)).mentions(NODE_MODULES, true)) return undefined
  return `${NODE_MODULES} will be uploaded; if the program does not need it, add ${NODE_MODULES}/ to .swarmignore`
}
