/** The manifest of a copy of Swarm's files, which records where they come from. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFileSync } from '../disk/replace-file.ts'
import { readJsonSync } from '../text/json.ts'
import type { Stamps } from './stamps.ts'

/** Where Swarm is installed. */
export interface Source {
  /** The clone, or the folder of the npm package. */
  root: string
  isPackage: boolean
}

export interface CopyManifest extends Source {
  /** Version and commit, for people. Empty for packages. */
  version: string
  /** Whether the files are hard links, so that a change inside of one is seen in both places. */
  isLinked: boolean
}

const MANIFEST = 'copied-from.json'
const STAMPS = 'stamps.json'

/** Undefined if this folder is no copy. */
export function readManifest(folder: string): CopyManifest | undefined {
  return readJsonSync<CopyManifest>(join(folder, MANIFEST))
}

/** What the files were like where they come from. Undefined if this folder is no copy. */
export function readStamps(folder: string): Stamps | undefined {
  const stamps = readJsonSync<Stamps>(join(folder, STAMPS))
  // Another version of Swarm may have made the copy.
  return Array.isArray(stamps) ? stamps : undefined
}

export function writeManifest(folder: string, manifest: CopyManifest): void {
  writeFileSync(join(folder, MANIFEST), JSON.stringify(manifest))
}

/** Other processes may read the file at this moment. */
export function writeStamps(folder: string, stamps: Stamps): void {
  replaceFileSync(join(folder, STAMPS), JSON.stringify(stamps), { mode: 0o644, isDurable: false })
}
