/**
 * The files of a data directory that say who a node is, where it belongs and whom it serves. Each has a copy in `last-good/`,
 * which replaces it if it is damaged. The copy is written with the file, so it has every acknowledged change.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { type DamageTest, isDamagedJson, isDamagedKey, isDamagedSettings, isJson } from './damage.ts'
import { makeFolderSync } from './folder.ts'
import { noteRecovery } from './recoveries.ts'
import { replaceFileSync } from './replace-file.ts'
import { syncToDiskSync } from './sync.ts'
import { decodeText, readTextFile } from './text-file.ts'

const KEY_FILE = 'identity.key'

const FILES: ReadonlyMap<string, DamageTest> = new Map([
  [KEY_FILE, isDamagedKey],
  ['config.json', isDamagedSettings],
  ['networks.json', isDamagedJson],
  ['people.json', isDamagedJson],
  ['guests.json', isDamagedJson],
  ['projects.json', isDamagedJson]
])

export interface Damage {
  file: string
  bytes: Buffer
  /** Undefined if there is no good copy. */
  copy: Buffer | undefined
}

function copyOf(file: string): string {
  return join(dirname(file), 'last-good', basename(file))
}

/** Undefined if the file is missing. Whoever needs the file reports why else it cannot be read. */
function bytesOf(file: string): Buffer | undefined {
  try {
    return readFileSync(file)
  } catch {
    return undefined
  }
}

function isGood(file: string, bytes: Buffer): boolean {
  return basename(file) === KEY_FILE ? !isDamagedKey(bytes) : isJson(bytes) && bytes.includes('{')
}

/** Undefined unless the file is damaged. Changes nothing. */
export function damageOf(file: string): Damage | undefined {
  const [isDamaged, bytes] = [FILES.get(basename(file)), bytesOf(file)]
  if (isDamaged === undefined || bytes === undefined) return undefined
  const kept = bytesOf(copyOf(file))
  const copy = kept !== undefined && isGood(file, kept) ? kept : undefined
  return isDamaged(bytes, copy) ? { file, bytes, copy } : undefined
}

/** Reads a JSON file like `readTextFile`. A damaged one counts as its last good copy, or else as an empty object. */
export function readStateText(file: string): string {
  const damage = damageOf(file)
  return damage === undefined ? readTextFile(file) : decodeText(damage.copy ?? Buffer.from('{}'), file)
}

export function damageIn(dataDir: string): Damage[] {
  return [...FILES.keys()].flatMap((name) => damageOf(join(dataDir, name)) ?? [])
}

/** Replaces a file durably, and its copy if it is one of those that have one. If this throws, the file is as before. */
export function saveState(file: string, content: string): void {
  recover(file)
  replaceFileSync(file, content)
  if (FILES.has(basename(file))) keepCopy(file)
}

/** Brings the copy of a file up to date. A copy that cannot be written is removed, because an outdated one would undo a change. */
export function keepCopy(file: string): void {
  const [bytes, copy] = [bytesOf(file), copyOf(file)]
  if (!existsSync(file)) return rmSync(copy, { force: true })
  // A file that a failing disk cannot read needs its copy most.
  if (bytes === undefined || bytesOf(copy)?.equals(bytes) === true) return
  try {
    if (!isGood(file, bytes)) return rmSync(copy, { force: true })
    makeFolderSync(dirname(copy), 0o700)
    replaceFileSync(copy, bytes)
  } catch {
    rmSync(copy, { force: true })
  }
}

/** Replaces a damaged file by its copy, or removes it. What is left of it stays beside it, as `NAME.damaged`. */
function recover(file: string): void {
  const damage = damageOf(file)
  if (damage === undefined) return
  const { bytes, copy } = damage
  // Only its owner can decide that a node becomes another peer.
  if (copy === undefined && basename(file) === KEY_FILE) return
  // The note comes first, so that no crash leaves a recovered file without it.
  noteRecovery(file, copy === undefined ? 'lost' : 'restored')
  replaceFileSync(`${file}.damaged`, bytes)
  if (copy !== undefined) return replaceFileSync(file, copy)
  rmSync(file)
  syncToDiskSync(dirname(file))
}

/** For the start of a node. It also copies what people have edited, and what an older version has written. */
export function recoverAll(dataDir: string): void {
  for (const name of FILES.keys()) {
    recover(join(dataDir, name))
    keepCopy(join(dataDir, name))
  }
}
