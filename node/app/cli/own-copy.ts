/** Lets a node run from a copy of Swarm's files, which no later `git pull` or `npm install` changes. */
import { existsSync } from 'node:fs'
import { join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { GIVEN_COPY, useCopy } from '../../core/code/copies.ts'
import { stateDir } from '../../core/config/paths.ts'
import { CODE_FOLDER, INSTALLED_IN, IS_PACKAGE, ROOT, versionLine } from '../../core/installation.ts'

const ENTRY = new URL('entry.ts', import.meta.url)

/** Imports `entry.ts` from the copy. If none can be made, the node runs from the folder in which Swarm is installed. */
export async function importFromCopy(): Promise<typeof import('./entry.ts')> {
  const home = join(stateDir(), 'running')
  try {
    const copy =
      process.env[GIVEN_COPY] ?? (await useCopy({ root: INSTALLED_IN, isPackage: IS_PACKAGE }, home, versionLine))
    const bundled = join(copy, relative(ROOT, CODE_FOLDER), 'bundle', 'entry.js')
    const entry = existsSync(bundled) ? bundled : join(copy, relative(ROOT, fileURLToPath(ENTRY)))
    return (await import(pathToFileURL(entry).href)) as typeof import('./entry.ts')
  } catch (error) {
    process.stderr.write(
      `warning: Swarm's files could not be copied to ${home} (${(error as Error).message}); stop this node before you update or change ${INSTALLED_IN}\n`
    )
    return await import('./entry.ts')
  }
}
