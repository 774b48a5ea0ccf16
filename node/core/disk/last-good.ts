/**
 * The files of a data directory that say who a node is, where it belongs and whom it serves. Each has a copy in `last-good/`,
 * which replaces it if it is damaged. The copy is written with the file, so it has every acknowledged change.
 * A missing file may have been deleted to reset it, or lost by the disk, so its copy is set aside and the owner is told.
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fieldsIn } from '../text/json.ts'
import { type DamageTest, isDamagedKey, isDamagedSecrets, isDamagedSettings, isJson, lacksLists } from './damage.ts'
import { makeFolderSync } from './folder.ts'
import { noteRecovery, unconfirmedRecoveries } from './recoveries.ts'
import { replaceFileSync } from './replace-file.ts'
import { syncToDiskSync } from './sync.ts'
import { decodeText, readTextFile } from './text-file.ts'

const KEY_FILE = 'identity.key'
const SETTINGS_FILE = 'config.json'
const PEOPLE_FILE = 'people.json'
const FOLDER = 'last-good'
/** Ends the name of an empty file beside a copy that was set aside, until a start has told the owner. */
const UNREPORTED = '.unreported'

const FILES: ReadonlyMap<string, DamageTest> = new Map([
  [KEY_FILE, isDamagedKey],
  [SETTINGS_FILE, isDamagedSettings],
  ['networks.json', isDamagedSecrets],
  [PEOPLE_FILE, lacksLists('friends', 'bans', 'invitations')],
  ['tokens.json', lacksLists('tokens')],
  ['guests.json', lacksLists('projects')],
  ['projects.json', lacksLists('projects')]
])

export interface Damage {
  file: string
  /** What is left of the file, or of its copy if the file is missing. */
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
  const name = basename(file)
  // Settings with a typo are neither damaged nor good.
  return name === SETTINGS_FILE ? isJson(bytes) && bytes.includes('{') : FILES.get(name)?.(bytes) === false
}

function goodCopyOf(file: string): Buffer | undefined {
  const kept = bytesOf(copyOf(file))
  return kept !== undefined && isGood(file, kept) ? kept : undefined
}

/** Where the last good copy of a file is. Undefined if it has none. */
export function goodCopyPath(file: string): string | undefined {
  return goodCopyOf(file) === undefined ? undefined : copyOf(file)
}

/** Where the copy of a missing file is, also after a start that has set it aside and then failed. */
export function keptCopyPath(file: string): string | undefined {
  const setAside = unreportedCopies(dirname(file)).filter((copy) => copy.startsWith(copyOf(file)) && existsSync(copy))
  return goodCopyPath(file) ?? setAside.sort().at(-1)
}

/** Undefined unless the file is damaged, or is missing and has a damaged copy. Changes nothing. */
export function damageOf(file: string): Damage | undefined {
  const isDamaged = FILES.get(basename(file))
  const bytes = bytesOf(existsSync(file) ? file : copyOf(file))
  if (isDamaged === undefined || bytes === undefined) return undefined
  const copy = goodCopyOf(file)
  return isDamaged(bytes, copy) ? { file, bytes, copy } : undefined
}

/** Whether the node does not start with this damage. Only its owner can decide that it becomes another peer. */
export function isFatal({ file, copy }: Damage): boolean {
  return copy === undefined && basename(file) === KEY_FILE && existsSync(file)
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
  const bytes = bytesOf(file)
  const copy = copyOf(file)
  // A file that is missing, or that a failing disk cannot read, needs its copy most.
  if (bytes === undefined || bytesOf(copy)?.equals(bytes) === true) return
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
  return [friends, bans, invitations].flat().length > 0
}

/** Restores a missing file, or renames its copy to `NAME.TIME`, which no later write replaces. */
function recoverMissing(file: string): void {
  const copy = existsSync(file) ? undefined : goodCopyOf(file)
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
  const damage = damageOf(file)
  if (damage === undefined) return recoverMissing(file)
  if (isFatal(damage)) return
  const { bytes, copy } = damage
  // The note comes first, so that no crash leaves a recovered file without it.
  noteRecovery(file, copy === undefined ? 'lost' : 'restored')
  replaceFileSync(`${file}.damaged`, bytes)
  if (copy !== undefined) return replaceFileSync(file, copy)
  // A damaged copy that stayed would report the same loss again.
  if (bytesOf(copyOf(file)) !== undefined) {
    rmSync(copyOf(file))
    syncToDiskSync(dirname(copyOf(file)))
  }
  rmSync(file, { force: true })
  syncToDiskSync(dirname(file))
}

/** For the start of a node. It also copies what people have edited, and what an older version has written. */
export function recoverAll(dataDir: string): void {
  for (const name of FILES.keys()) {
    recover(join(dataDir, name))
    keepCopy(join(dataDir, name))
  }
}
