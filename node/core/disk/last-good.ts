/**
 * The files of a data directory that say who a node is, where it belongs and whom it serves. Each has a copy in `last-good/`,
 * which replaces it if it is damaged. The copy is written with the file, so it has every acknowledged change.
 * A missing file may have been deleted to reset it, or lost by the disk, so its copy is set aside and the owner is told.
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fieldsIn } from '../text/json.ts'
import { type DamageTest, isDamagedJson, isDamagedKey, isDamagedSettings, isJson } from './damage.ts'
import { makeFolderSync } from './folder.ts'
import { noteRecovery, unconfirmedRecoveries } from './recoveries.ts'
import { replaceFileSync } from './replace-file.ts'
import { syncToDiskSync } from './sync.ts'
import { decodeText, readTextFile } from './text-file.ts'

const KEY_FILE = 'identity.key'
const PEOPLE_FILE = 'people.json'
const FOLDER = 'last-good'
/** Ends the name of an empty file beside a copy that was set aside, until a start has told the owner. */
const UNREPORTED = '.unreported'

const FILES: ReadonlyMap<string, DamageTest> = new Map([
  [KEY_FILE, isDamagedKey],
  ['config.json', isDamagedSettings],
  ['networks.json', isDamagedJson],
  [PEOPLE_FILE, isDamagedJson],
  ['guests.json', isDamagedJson],
  ['projects.json', isDamagedJson]
])

const LISTS: ReadonlyMap<string, readonly string[]> = new Map([
  [PEOPLE_FILE, ['friends', 'bans', 'invitations']],
  ['guests.json', ['projects']],
  ['projects.json', ['projects']]
])

export interface Damage {
  file: string
  bytes: Buffer
  /** Undefined if there is no good copy. */
  copy: Buffer | undefined
}

function copyOf(file: string): string {
  return join(dirname(file), FOLDER, basename(file))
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

function goodCopyOf(file: string): Buffer | undefined {
  const kept = bytesOf(copyOf(file))
  return kept !== undefined && isGood(file, kept) ? kept : undefined
}

/** Where the last good copy of a file is. Undefined if it has none. */
export function goodCopyPath(file: string): string | undefined {
  return goodCopyOf(file) === undefined ? undefined : copyOf(file)
}

/** Undefined unless the file is damaged. Changes nothing. */
export function damageOf(file: string): Damage | undefined {
  const [isDamaged, bytes] = [FILES.get(basename(file)), bytesOf(file)]
  if (isDamaged === undefined || bytes === undefined) return undefined
  const copy = goodCopyOf(file)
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

/** Whether a file is valid JSON without the lists that the node needs to start. Its copy is then the way back. */
function lacksLists(file: string, bytes: Buffer): boolean {
  const fields = fieldsIn(new TextDecoder().decode(bytes)) ?? {}
  return isJson(bytes) && (LISTS.get(basename(file)) ?? []).some((name) => !Array.isArray(fields[name]))
}

/** Brings the copy of a file up to date. A copy that cannot be written is removed, because an outdated one would undo a change. */
export function keepCopy(file: string): void {
  const [bytes, copy] = [bytesOf(file), copyOf(file)]
  // A file that is missing, or that a failing disk cannot read, needs its copy most.
  if (bytes === undefined || bytesOf(copy)?.equals(bytes) === true) return
  if (lacksLists(file, bytes) && goodCopyOf(file) !== undefined) return
  try {
    if (!isGood(file, bytes)) return rmSync(copy, { force: true })
    makeFolderSync(dirname(copy), 0o700)
    replaceFileSync(copy, bytes)
  } catch {
    rmSync(copy, { force: true })
  }
}

/** Whether a missing file comes back by itself. A node without its bans would let anybody in. */
function comesBack(file: string, copy: Buffer): boolean {
  // If it has come back and is missing again, its owner wants to reset it.
  if (basename(file) !== PEOPLE_FILE || unconfirmedRecoveries(dirname(file))?.[PEOPLE_FILE] === 'missing') return false
  const { friends, bans, invitations } = fieldsIn(new TextDecoder().decode(copy)) ?? {}
  const lists = [friends, bans, invitations]
  return lists.every(Array.isArray) && lists.flat().length > 0
}

/** Restores a missing file, or renames its copy to `NAME.TIME`, which no later write replaces. */
function recoverMissing(file: string): void {
  const copy = FILES.has(basename(file)) ? goodCopyOf(file) : undefined
  if (copy === undefined) return
  if (comesBack(file, copy)) {
    noteRecovery(file, 'missing')
    return replaceFileSync(file, copy)
  }
  const kept = `${copyOf(file)}.${new Date().toISOString().replaceAll(/[-:.]/g, '')}`
  replaceFileSync(kept + UNREPORTED, '')
  renameSync(copyOf(file), kept)
  syncToDiskSync(dirname(kept))
}

function unreportedCopies(dataDir: string): string[] {
  const folder = join(dataDir, FOLDER)
  try {
    const marks = readdirSync(folder).filter((name) => name.endsWith(UNREPORTED))
    return marks.map((name) => join(folder, basename(name, UNREPORTED)))
  } catch {
    return []
  }
}

/** Tells how to restore the files that are missing, or were until they were made anew. Changes nothing. */
export function missingFileWarnings(dataDir: string): string[] {
  const advice = (file: string, copy: string): string =>
    `unless you deleted it on purpose, stop the node and copy its last good copy ${copy} to ${file}`
  const missing = [...FILES.keys()].flatMap((name) => {
    const file = join(dataDir, name)
    const copy = existsSync(file) ? undefined : goodCopyOf(file)
    if (copy === undefined) return []
    const next = comesBack(file, copy) ? 'the next start restores its last good copy' : advice(file, copyOf(file))
    return `${file} is missing; ${next}`
  })
  const reset = unreportedCopies(dataDir).flatMap((copy) => {
    const name = basename(copy).replace(/\.\w+$/, '')
    const result = name === KEY_FILE ? 'this node has a new peer ID' : 'it was reset'
    const file = join(dataDir, name)
    return existsSync(copy) ? `${file} was missing, so ${result}; ${advice(file, copy)}` : []
  })
  return [...missing, ...reset]
}

/** For the start of a node, after `recoverAll`. Later starts do not repeat these warnings. */
export function takeMissingFileWarnings(dataDir: string): string[] {
  const warnings = missingFileWarnings(dataDir)
  for (const copy of unreportedCopies(dataDir)) rmSync(copy + UNREPORTED, { force: true })
  return warnings
}

/** Replaces a damaged file by its copy, or removes it. What is left of it stays beside it, as `NAME.damaged`. */
function recover(file: string): void {
  if (!existsSync(file)) return recoverMissing(file)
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
