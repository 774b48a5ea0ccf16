/** The note in a copy of Swarm's files, which says where they come from. */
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

/** What a copy says of itself. */
export interface CopyNote extends Source {
  /** Version and commit, for people. Empty for packages. */
  version: string
  /** Whether the files are hard links, so that a change inside of one is seen in both places. */
  isLinked: boolean
}

const NOTE = 'copied-from.json'
const STAMPS = 'stamps.json'

/** Undefined if this folder is no copy. */
export function readNote(folder: string): CopyNote | undefined {
  return readJsonSync<CopyNote>(join(folder, NOTE))
}

/** What the files were like where they come from. Undefined if this folder is no copy. */
export function readStamps(folder: string): Stamps | undefined {
  const stamps = readJsonSync<Stamps>(join(folder, STAMPS))
  // Another version of Swarm may have made the copy.
  return Array.isArray(stamps) ? stamps : undefined
}

export function writeNote(folder: string, note: CopyNote): void {
  writeFileSync(join(folder, NOTE), JSON.stringify(note))
}

/** Other processes may read the file at this moment. */
export function writeStamps(folder: string, stamps: Stamps): void {
  replaceFileSync(join(folder, STAMPS), JSON.stringify(stamps), { mode: 0o644, isDurable: false })
}
