/**
 * Decides whether a data directory belongs to Swarm. A node overwrites and deletes entries with its reserved names, so
 * none of those may exist before its first start. The directory is marked only after this check has passed.
 */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { defaultDataDir } from '../config/paths.ts'
import { makeFolderSync } from '../disk/folder.ts'
import { replaceFileSync } from '../disk/replace-file.ts'
import { checkNotRestoring } from '../disk/restored.ts'
import { StoreError, StoreErrorCode, storeFolder } from './errors.ts'
import { isNodeFileName, MARKER_FILE, mayPrecedeStart } from '../state/node-files.ts'

const MARKER_TEXT = 'Swarm manages this directory, and deletes files in it. Keep your own files elsewhere.\n'

export function hasNodeStarted(dataDir: string): boolean {
  const has = (path: string): boolean => existsSync(join(dataDir, path))
  if (has(MARKER_FILE)) return true
  // Releases up to 0.4.0 wrote no marker, so require two indicators. One alone proves nothing, and some may be lost or,
  // like the log, stored elsewhere.
  const isDatabase = (folder: string) => namesIn(folder)?.some((name) => /^MANIFEST-\d+$/.test(name))
  const hasPeers = namesIn(dataDir)?.some((name) => /^peers(-|$)/.test(name) && isDatabase(join(dataDir, name)))
  const hasKey = has('identity.key') || has('last-good/identity.key')
  const indicators = [hasKey, isDatabase(storeFolder(dataDir)), hasPeers, has('events.ndjson')]
  return indicators.filter(Boolean).length >= 2
}

/** The user's files that a first start would mistake for the node's own. */
export function foreignNames(dataDir: string): string[] {
  const reservedNames = (namesIn(dataDir) ?? []).filter((name) => {
    // On macOS, file names are case-insensitive: `Images` is `images`.
    const lower = name.toLowerCase()
    return isNodeFileName(lower) && existsSync(join(dataDir, lower)) && !isExpectedBeforeStart(dataDir, lower)
  })
  // Checked last, because another process may be starting a node there.
  return hasNodeStarted(dataDir) ? [] : reservedNames.sort()
}

/** Whether an entry is empty, or was created by a command that needs no node. */
function isExpectedBeforeStart(dataDir: string, name: string): boolean {
  if (mayPrecedeStart(name)) return true
  const path = join(dataDir, name)
  const children = namesIn(path)?.filter((each) => each !== 'lost+found')
  // Not a directory. Users copy their key to a new machine, along with files such as people.json.
  if (children === undefined) return name.includes('.json') && existsSync(join(dataDir, 'identity.key'))
  if (name === 'host') return children.every((each) => each === 'doctor')
  if (name === 'restoring') return children.every((each) => each === 'files' || each.startsWith('moving.json'))
  if (children.length === 0) return true
  if (name !== 'environments' && name !== 'slurm') return false
  if (dataDir === defaultDataDir() || children.includes(MARKER_FILE)) return true
  // Recognize what older releases, which wrote no marker, created there.
  return children.some((each) => /^ray-.+-py3\.\d+-\w+$/.test(each)) || existsSync(join(path, 'code', 'current'))
}

/**
 * Returns undefined if a node may use the directory.
 * @param except names that are known to belong to Swarm
 */
export function ownershipProblem(
  dataDir: string,
  except: readonly string[] = []
): { problem: string; fix: string } | undefined {
  const names = foreignNames(dataDir).filter((name) => !except.includes(name))
  if (names.length === 0) return undefined
  return {
    problem: `${dataDir} is not a Swarm data directory and already has ${names.join(', ')}, which a node would overwrite or delete`,
    fix: 'choose a new or empty directory with --data-dir'
  }
}

/** Changes nothing. @throws StoreError if a node must not use the directory */
export function checkOwnership(dataDir: string, except?: readonly string[]): void {
  const found = ownershipProblem(dataDir, except)
  if (found === undefined) return
  // An interrupted restore has moved only some files into place, and has its own error message.
  if (except === undefined && isExpectedBeforeStart(dataDir, 'restoring')) checkNotRestoring(dataDir)
  throw new StoreError(StoreErrorCode.foreign, `${found.problem}; ${found.fix}`)
}

/**
 * Marks the directory before a node writes to it, so that a first start that crashes can be retried.
 * @param subdir marks only this subdirectory, for a command that needs no node
 * @throws StoreError as `checkOwnership` does
 */
export function takeOwnership(dataDir: string, subdir?: 'environments' | 'slurm'): void {
  checkOwnership(dataDir)
  const folder = join(dataDir, subdir ?? '')
  if (existsSync(join(folder, MARKER_FILE))) return
  try {
    makeFolderSync(dataDir, 0o700)
    makeFolderSync(folder, subdir === 'environments' ? 0o755 : 0o700)
    replaceFileSync(join(folder, MARKER_FILE), MARKER_TEXT)
  } catch {
    // The caller's first write fails too, with a better error message.
  }
}

/**
 * Finds user files that have reserved names. Releases up to 0.4.0 could start in a directory with such files, and only
 * their creation time identifies them, where the file system records it.
 */
export function namesOlderThanNode(dataDir: string): string[] {
  const names = namesIn(dataDir) ?? []
  // Creation times are meaningless in a copied directory, so use them only if the directory also has unrelated files.
  if (names.every((name) => isNodeFileName(name) || name === 'lost+found')) return []
  const createdAt = (name: string): number =>
    statSync(join(dataDir, name), { throwIfNoEntry: false })?.birthtimeMs ?? Infinity
  const startedAt = Math.min(...[MARKER_FILE, 'store', 'identity.key', 'events.ndjson'].map(createdAt))
  const isUserEntry = (name: string): boolean => !isExpectedBeforeStart(dataDir, name) || name.endsWith('.json')
  return names.filter(
    (name) => isNodeFileName(name) && !mayPrecedeStart(name) && createdAt(name) < startedAt && isUserEntry(name)
  )
}

function namesIn(folder: string): string[] | undefined {
  try {
    return readdirSync(folder)
  } catch {
    return undefined
  }
}
