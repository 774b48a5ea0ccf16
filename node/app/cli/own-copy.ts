/** Runs a node from a private copy of Swarm's files, so that a later `git pull` or `npm install` cannot change them. */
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
/** The bundler script, relative to the root of a git clone. It needs a dev dependency. */
const CLI_BUNDLER = 'scripts/bundle-cli.ts'
const BUNDLE_TIMEOUT_MS = 120_000

/** Imports `entry.ts` from the copy. If copying fails, the node runs from the install directory. */
export async function importFromCopy(): Promise<typeof import('./entry.ts')> {
  const copiesDir = join(stateDir(), 'running')
  try {
    const copy =
      process.env[GIVEN_COPY] ?? (await useCopy({ root: INSTALLED_IN, isPackage: IS_PACKAGE }, copiesDir, versionLine))
    const bundled = join(copy, relative(ROOT, CODE_FOLDER), 'bundle', 'entry.js')
    const entry = existsSync(bundled) ? bundled : join(copy, relative(ROOT, fileURLToPath(ENTRY)))
    return (await import(pathToFileURL(entry).href)) as typeof import('./entry.ts')
  } catch (error) {
    process.stderr.write(
      `warning: Swarm's files could not be copied to ${copiesDir} (${(error as Error).message}); stop this node before you update or change ${INSTALLED_IN}\n`
    )
    return await import('./entry.ts')
  }
}

/**
 * Rebuilds a clone's CLI bundle after the sources have changed. If that fails, commands run from the sources, which is
 * only slower.
 */
export async function refreshCliBundle(): Promise<void> {
  const bundler = join(ROOT, CLI_BUNDLER)
  if (!existsSync(bundler) || !isWritable(ROOT) || findCliBundle(ROOT) !== undefined) return
  try {
    // Under sudo, run as the clone's owner, who must be able to replace the bundle later.
    const { uid, gid } = statSync(join(ROOT, dirname(CLONE_BUNDLES)), { throwIfNoEntry: false }) ?? statSync(ROOT)
    const options = { cwd: ROOT, timeout: BUNDLE_TIMEOUT_MS, ...(process.getuid?.() === 0 && { uid, gid }) }
    await promisify(execFile)(process.execPath, ['--disable-sigusr1', bundler], options)
  } catch {
    // The next start tries again.
  }
}
