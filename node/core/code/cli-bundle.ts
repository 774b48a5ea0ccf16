/** Locates the CLI bundle, which loads in a fraction of the time of its 450 source modules. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { areStampsCurrent, type Stamps } from './stamps.ts'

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
}

/**
 * Returns the bundle's entry point. Undefined if there is no bundle, or a source file has changed since it was built.
 * @param codeFolder the git clone, or the npm package's `dist`
 */
export function findCliBundle(codeFolder: string): string | undefined {
  const packaged = join(codeFolder, PACKAGE_BUNDLE, 'entry.js')
  if (existsSync(packaged)) return packaged
  try {
    const bundles = join(codeFolder, CLONE_BUNDLES)
    const { folder, stamps } = JSON.parse(readFileSync(join(bundles, CURRENT_BUILD), 'utf8')) as CliBuild
    const entry = join(bundles, folder, 'entry.js')
    return existsSync(entry) && areStampsCurrent(codeFolder, stamps) ? entry : undefined
  } catch {
    // The CLI falls back to running from source.
    return undefined
  }
}
