/**
 * Corruption recovery for the files that `node-files.ts` marks with `restore`, such as the node's identity. Each has a
 * copy in `last-good/`, which replaces it if it is corrupt. The copy is written together with the file, so it includes
 * every acknowledged change.
 * A missing file may have been deleted on purpose or lost by the disk, so its copy is archived and the owner is warned.
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { tryParseJsonObject } from '../text/json.ts'
import { type DamageTest, isJson } from './damage.ts'
import { makeFolderSync } from '../disk/folder.ts'
import { noteRecovery, unconfirmedRecoveries } from './recoveries.ts'
import { replaceFileSync } from '../disk/replace-file.ts'
import { syncToDiskSync } from '../disk/sync.ts'
import { decodeText, readTextFile } from '../disk/text-file.ts'
import { RESTORED_FILES, rowOf } from './node-files.ts'
import { parseState } from './parse.ts'

const KEY_FILE = 'identity.key'
const SETTINGS_FILE = 'config.json'
const PEOPLE_FILE = 'people.json'
const MEMBERS_FILE = 'members.json'
const COPIES_FOLDER = 'last-good'
/** The suffix of an empty marker file beside an archived copy. It is removed once a start has warned the owner. */
const UNREPORTED_SUFFIX = '.unreported'

/** Undefined for a file without a last good copy. */
function damageTestOf(file: string): DamageTest | undefined {
  const { onDamage, isDamaged, schema } = rowOf(basename(file)) ?? {}
  if (onDamage !== 'restore') return undefined
  return schema === undefined ? isDamaged : (bytes) => parseState(bytes, schema()) === undefined
}

export interface Damage {
  file: string
  /** The corrupt content of the file, or of its copy if the file is missing. */
  bytes: Buffer
  /** Undefined if there is no good copy. */
  copy: Buffer | undefined
}

function copyPathOf(file: string): string {
  return join(dirname(file), COPIES_FOLDER, basename(file))
}

/** Returns undefined on any read error. The code that needs the file reports the error itself. */
export function bytesOf(file: string): Buffer | undefined {
  try {
    return readFileSync(file)
  } catch {
    return undefined
  }
}

function isGood(file: string, bytes: Buffer): boolean {
  const name = basename(file)
  // Settings with a typo are neither damaged nor good.
  return name === SETTINGS_FILE ? isJson(bytes) && bytes.includes('{') : damageTestOf(file)?.(bytes) === false
}

function goodCopyOf(file: string): Buffer | undefined {
  const copyBytes = bytesOf(copyPathOf(file))
  return copyBytes !== undefined && isGood(file, copyBytes) ? copyBytes : undefined
}

/** The path of a file's last good copy. Undefined if it has none. */
export function goodCopyPath(file: string): string | undefined {
  return goodCopyOf(file) === undefined ? undefined : copyPathOf(file)
}

/** The path of a missing file's copy, even if a start archived it and then failed. */
export function keptCopyPath(file: string): string | undefined {
  const archivedCopies = unreportedCopies(dirname(file)).filter(
    (copy) => copy.startsWith(copyPathOf(file)) && existsSync(copy)
  )
  return goodCopyPath(file) ?? archivedCopies.sort().at(-1)
}

/** Undefined unless the file is damaged, or is missing and has a damaged copy. Changes nothing. */
export function damageOf(file: string): Damage | undefined {
  const isDamaged = damageTestOf(file)
  const bytes = bytesOf(existsSync(file) ? file : copyPathOf(file))
  if (isDamaged === undefined || bytes === undefined) return undefined
  const copy = goodCopyOf(file)
  return isDamaged(bytes, copy) ? { file, bytes, copy } : undefined
}

/** Whether this damage prevents the node from starting. Only the owner may decide to give the node a new identity. */
export function isFatal({ file, copy }: Damage): boolean {
  return copy === undefined && basename(file) === KEY_FILE && existsSync(file)
}

/** Reads a JSON file like `readTextFile`. If it is corrupt, returns its last good copy, or else an empty object. */
export function readStateText(file: string): string {
  const damage = damageOf(file)
  return damage === undefined ? readTextFile(file) : decodeText(damage.copy ?? Buffer.from('{}'), file)
}

export function damageIn(dataDir: string): Damage[] {
  return RESTORED_FILES.flatMap((name) => damageOf(join(dataDir, name)) ?? [])
}

/** Replaces a file durably, and updates its last good copy if it has one. If this throws, the file is unchanged. */
export function saveState(file: string, content: string): void {
  recover(file)
  replaceFileSync(file, content)
  if (RESTORED_FILES.includes(basename(file))) updateLastGoodCopy(file)
}

/**
 * Updates a file's last good copy. If that fails, the copy is removed, because restoring a stale one would undo a
 * change.
 */
export function updateLastGoodCopy(file: string): void {
  const bytes = bytesOf(file)
  const copy = copyPathOf(file)
  // Keep the copy if the file is missing or unreadable, which is when it is needed most.
  if (bytes === undefined || bytesOf(copy)?.equals(bytes) === true) return
  try {
    if (!isGood(file, bytes)) return rmSync(copy, { force: true })
    makeFolderSync(dirname(copy), 0o700)
    replaceFileSync(copy, bytes)
  } catch {
    rmSync(copy, { force: true })
  }
}

/**
 * Whether a missing file is restored automatically. Only people.json and members.json are, because a node without its
 * bans and removals would let anyone in.
 */
function shouldAutoRestore(file: string, copy: Buffer): boolean {
  if (basename(file) === MEMBERS_FILE) return true
  // If it was restored once and is missing again, the owner wants to reset it.
  if (basename(file) !== PEOPLE_FILE || unconfirmedRecoveries(dirname(file))?.[PEOPLE_FILE] === 'missing') return false
  const { friends, bans, invitations } = tryParseJsonObject(decodeText(copy, file)) ?? {}
  return [friends, bans, invitations].flat().length > 0
}

/** Restores a missing file, or archives its copy as `NAME.TIME`, which no later write replaces. */
function recoverMissing(file: string): void {
  const copy = existsSync(file) ? undefined : goodCopyOf(file)
  if (copy === undefined) return
  if (shouldAutoRestore(file, copy)) {
    noteRecovery(file, 'missing')
    return replaceFileSync(file, copy)
  }
  const archivePath = `${copyPathOf(file)}.${new Date().toISOString().replaceAll(/[-:.]/g, '')}`
  replaceFileSync(archivePath + UNREPORTED_SUFFIX, '')
  renameSync(copyPathOf(file), archivePath)
  syncToDiskSync(dirname(archivePath))
}

function unreportedCopies(dataDir: string): string[] {
  const folder = join(dataDir, COPIES_FOLDER)
  try {
    const marks = readdirSync(folder).filter((name) => name.endsWith(UNREPORTED_SUFFIX))
    return marks.map((name) => join(folder, basename(name, UNREPORTED_SUFFIX)))
  } catch {
    return []
  }
}

/**
 * Warnings with restore instructions for files that are missing, or were missing and have been recreated. Changes
 * nothing.
 */
export function missingFileWarnings(dataDir: string): string[] {
  const advice = (file: string, copy: string): string =>
    `unless you deleted it on purpose, stop the node and copy its last good copy ${copy} to ${file}`
  const missing = RESTORED_FILES.flatMap((name) => {
    const file = join(dataDir, name)
    const copy = existsSync(file) ? undefined : goodCopyOf(file)
    if (copy === undefined) return []
    const nextStep = shouldAutoRestore(file, copy)
      ? 'the next start restores its last good copy'
      : advice(file, copyPathOf(file))
    return `${file} is missing; ${nextStep}`
  })
  const reset = unreportedCopies(dataDir).flatMap((copy) => {
    const name = basename(copy).replace(/\.\w+$/, '')
    const result = name === KEY_FILE ? 'this node has a new peer ID' : 'it was reset'
    const file = join(dataDir, name)
    return existsSync(copy) ? `${file} was missing, so ${result}; ${advice(file, copy)}` : []
  })
  return [...missing, ...reset]
}

/**
 * Returns the warnings and marks them as reported, so that later starts do not repeat them. Call at startup, after
 * `recoverAll`.
 */
export function takeMissingFileWarnings(dataDir: string): string[] {
  const warnings = missingFileWarnings(dataDir)
  for (const copy of unreportedCopies(dataDir)) rmSync(copy + UNREPORTED_SUFFIX, { force: true })
  return warnings
}

/**
 * Replaces a corrupt file with its copy, or removes it if there is none. The corrupt content is saved as
 * `NAME.damaged`.
 */
function recover(file: string): void {
  const damage = damageOf(file)
  if (damage === undefined) return recoverMissing(file)
  if (isFatal(damage)) return
  const { bytes, copy } = damage
  // Record the recovery first, so that a crash cannot leave a recovered file without a record.
  noteRecovery(file, copy === undefined ? 'lost' : 'restored')
  replaceFileSync(`${file}.damaged`, bytes)
  if (copy !== undefined) return replaceFileSync(file, copy)
  // Remove a corrupt copy too, or the same loss would be reported again.
  if (bytesOf(copyPathOf(file)) !== undefined) {
    rmSync(copyPathOf(file))
    syncToDiskSync(dirname(copyPathOf(file)))
  }
  rmSync(file, { force: true })
  syncToDiskSync(dirname(file))
}

/** Call at startup. Also refreshes the copies of files that were edited by hand, or have none yet. */
export function recoverAll(dataDir: string): void {
  for (const name of RESTORED_FILES) {
    recover(join(dataDir, name))
    updateLastGoodCopy(join(dataDir, name))
  }
}
