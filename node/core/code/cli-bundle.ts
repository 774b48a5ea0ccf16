/** Finds the bundle from which commands run. It loads in a fraction of the time that their 450 modules take. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { areSame, type Stamps } from './stamps.ts'

/** Below `dist` of a package. */
export const PACKAGE_BUNDLE = 'cli-bundle'
/** Below a clone. It has a folder for each recent build, and `CURRENT_BUILD`. */
export const CLONE_BUNDLES = 'node_modules/.cache/cli'
export const CURRENT_BUILD = 'current.json'

export interface CliBuild {
  /** Its name in `CLONE_BUNDLES`. */
  folder: string
  /** Of the files that it was made from. */
  stamps: Stamps
}

/**
 * Returns the bundle's entry, or undefined if there is none or a file of the clone has changed since it was made.
 * @param codeFolder the clone, or `dist` of the package
 */
export function findCliBundle(codeFolder: string): string | undefined {
  const packaged = join(codeFolder, PACKAGE_BUNDLE, 'entry.js')
  if (existsSync(packaged)) return packaged
  try {
    const bundles = join(codeFolder, CLONE_BUNDLES)
    const { folder, stamps } = JSON.parse(readFileSync(join(bundles, CURRENT_BUILD), 'utf8')) as CliBuild
    const entry = join(bundles, folder, 'entry.js')
    return existsSync(entry) && areSame(codeFolder, stamps) ? entry : undefined
  } catch {
    // The sources work without it.
    return undefined
  }
}
