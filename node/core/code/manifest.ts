/** The manifest of a copy of Swarm's files, which records where they come from. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { replaceFileSync } from '../disk/replace-file.ts'
import { readJsonSync } from '../text/json.ts'
import type { Stamps } from './stamps.ts'

/** Where Swarm is installed. */
export interface Source {
  /** The git clone, or the directory of the npm package. */
  root: string
  isPackage: boolean
}

export interface CopyManifest extends Source {
  /** Version and commit, for display. Empty for a copy of the npm dependencies. */
  version: string
  /** Whether the files are hard links, so that an in-place edit affects both the source and the copy. */
  isLinked: boolean
}

const MANIFEST = 'copied-from.json'
const STAMPS = 'stamps.json'

/** Returns undefined if the directory is not a copy. */
export function readManifest(folder: string): CopyManifest | undefined {
  return readJsonSync<CopyManifest>(join(folder, MANIFEST))
}

/** The source files' metadata at copy time. Returns undefined if the directory is not a copy. */
export function readStamps(folder: string): Stamps | undefined {
  const stamps = readJsonSync<Stamps>(join(folder, STAMPS))
  // Another version of Swarm may have written a different format.
  return Array.isArray(stamps) ? stamps : undefined
}

export function writeManifest(folder: string, manifest: CopyManifest): void {
  writeFileSync(join(folder, MANIFEST), JSON.stringify(manifest))
}

/** Replaces the file atomically, because other processes may be reading it. */
export function writeStamps(folder: string, stamps: Stamps): void {
  replaceFileSync(join(folder, STAMPS), JSON.stringify(stamps), { mode: 0o644, isDurable: false })
}
