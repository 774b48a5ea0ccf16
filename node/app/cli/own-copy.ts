/** Lets a node run from a copy of Swarm's files, which no later `git pull` or `npm install` changes. */
import { execFile } from 'node:child_process'
import { existsSync, statSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { CLONE_BUNDLES, findCliBundle } from '../../core/code/cli-bundle.ts'
import { GIVEN_COPY, useCopy } from '../../core/code/copies.ts'
import { stateDir } from '../../core/config/paths.ts'
import { CODE_FOLDER, INSTALLED_IN, IS_PACKAGE, ROOT, versionLine } from '../../core/installation.ts'
import { isWritable } from '../../machine/privileged/host/read.ts'

const ENTRY = new URL('entry.ts', import.meta.url)
/** Below a clone. It needs a package that only development has. */
const CLI_BUNDLER = 'scripts/bundle-cli.ts'
const BUNDLING_MS = 120_000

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

/** Bundles a clone's commands again after an edit. If that fails, they run from the sources, which is only slower. */
export async function refreshCliBundle(): Promise<void> {
  const program = join(ROOT, CLI_BUNDLER)
  if (!existsSync(program) || !isWritable(ROOT) || findCliBundle(ROOT) !== undefined) return
  try {
    // Under sudo, the clone's owner must be able to replace the bundle later.
    const { uid, gid } = statSync(join(ROOT, dirname(CLONE_BUNDLES)), { throwIfNoEntry: false }) ?? statSync(ROOT)
    const options = { cwd: ROOT, timeout: BUNDLING_MS, ...(process.getuid?.() === 0 && { uid, gid }) }
    await promisify(execFile)(process.execPath, ['--disable-sigusr1', program], options)
  } catch {
    // The next start tries again.
  }
}
