/** Locates the CLI bundle, which loads in a fraction of the time of its 450 source modules. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { areStampsCurrent, bootId, type Stamps } from './stamps.ts'

/** The bundle's directory, relative to the npm package's `dist`. */
export const PACKAGE_BUNDLE = 'cli-bundle'
/** The bundle cache, relative to a git clone. It holds a directory for each recent build, and `CURRENT_BUILD`. */
export const CLONE_BUNDLES = 'node_modules/.cache/cli'
export const CURRENT_BUILD = 'current.json'

export interface CliBuild {
  /** The build's directory name in `CLONE_BUNDLES`. */
  folder: string
  /** Metadata of the source files at build time, to detect changes. */
  stamps: Stamps
  /** The boot ID, if the build was not flushed. After a reboot, it is not used until `swarm start` has checked it. */
  unflushedIn?: string
}

/**
 * Returns the bundle's entry point. Undefined if there is no bundle, or a source file has changed since it was built.
 * @param codeFolder the git clone, or the npm package's `dist`
 */
export function findCliBundle(codeFolder: string): string | undefined {
  const packaged = join(codeFolder, PACKAGE_BUNDLE, 'entry.js')
  if (existsSync(packaged)) return packaged
  const build = currentBuild(codeFolder)
  if (build === undefined || (build.unflushedIn && build.unflushedIn !== bootId())) return undefined
  const entry = join(codeFolder, CLONE_BUNDLES, build.folder, 'entry.js')
  return existsSync(entry) ? entry : undefined
}

/** A clone's latest build, unless a source file has changed since. */
export function currentBuild(clone: string): CliBuild | undefined {
  try {
    const build = JSON.parse(readFileSync(join(clone, CLONE_BUNDLES, CURRENT_BUILD), 'utf8')) as CliBuild
    return areStampsCurrent(clone, build.stamps) ? build : undefined
  } catch {
    // The CLI falls back to running from source.
    return undefined
  }
}
