/**
 * Decides whether a data directory is Swarm's. A node empties and removes what has one of its names, so its first start must find
 * none of them. Only a start that has passed this check marks the directory.
 */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { defaultDataDir } from '../config/paths.ts'
import { makeFolderSync } from '../disk/folder.ts'
import { replaceFileSync } from '../disk/replace-file.ts'
import { checkNotRestoring } from '../disk/restored.ts'
import { StoreError, StoreErrorCode, storeFolder } from './errors.ts'
import { isOfNode, MARKER_FILE, mayPrecedeStart } from './node-files.ts'

const MARKER_TEXT = 'Swarm manages this directory, and deletes files in it. Keep your own files elsewhere.\n'

export function hasNodeStarted(dataDir: string): boolean {
  const has = (path: string): boolean => existsSync(join(dataDir, path))
  if (has(MARKER_FILE)) return true
  // Releases up to 0.4.0 wrote no marker. One sign proves nothing, and some may be lost or, like the log, elsewhere.
  const isDatabase = (folder: string) => namesIn(folder)?.some((name) => /^MANIFEST-\d+$/.test(name))
  const hasPeers = namesIn(dataDir)?.some((name) => /^peers(-|$)/.test(name) && isDatabase(join(dataDir, name)))
  const hasKey = has('identity.key') || has('last-good/identity.key')
  const signs = [hasKey, isDatabase(storeFolder(dataDir)), hasPeers, has('events.ndjson')]
  return signs.filter(Boolean).length >= 2
}

/** What a first start would mistake for its own. */
export function foreignNames(dataDir: string): string[] {
  const found = (namesIn(dataDir) ?? []).filter((name) => {
    // On macOS, `Images` is `images`.
    const lower = name.toLowerCase()
    return isOfNode(lower) && existsSync(join(dataDir, lower)) && !isExpectedBeforeStart(dataDir, lower)
  })
  // Asked last, because another process may be starting there.
  return hasNodeStarted(dataDir) ? [] : found.sort()
}

/** Whether an entry is empty, or comes from a command that needs no node. */
function isExpectedBeforeStart(dataDir: string, name: string): boolean {
  if (mayPrecedeStart(name)) return true
  const path = join(dataDir, name)
  const inside = namesIn(path)?.filter((each) => each !== 'lost+found')
  // People copy their key to a new machine, with such files as people.json.
  if (inside === undefined) return name.includes('.json') && existsSync(join(dataDir, 'identity.key'))
  if (name === 'host') return inside.every((each) => each === 'doctor')
  if (name === 'restoring') return inside.every((each) => each === 'files' || each.startsWith('moving.json'))
  if (inside.length === 0) return true
  if (name !== 'environments' && name !== 'slurm') return false
  if (dataDir === defaultDataDir() || inside.includes(MARKER_FILE)) return true
  // What releases without markers have made there.
  return inside.some((each) => /^ray-.+-py3\.\d+-\w+$/.test(each)) || existsSync(join(path, 'code', 'current'))
}

/** Undefined if a node may use the directory. @param except names that are known to be Swarm's */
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
  // An interrupted restore has moved only some files into place, and has its own advice.
  if (except === undefined && isExpectedBeforeStart(dataDir, 'restoring')) checkNotRestoring(dataDir)
  throw new StoreError(StoreErrorCode.foreign, `${found.problem}; ${found.fix}`)
}

/**
 * Marks the directory before a node writes to it, so that a first start that crashes can be repeated.
 * @param part marks only this folder, for a command that needs no node
 * @throws StoreError as `checkOwnership`
 */
export function takeOwnership(dataDir: string, part?: 'environments' | 'slurm'): void {
  checkOwnership(dataDir)
  const folder = join(dataDir, part ?? '')
  if (existsSync(join(folder, MARKER_FILE))) return
  try {
    makeFolderSync(dataDir, 0o700)
    makeFolderSync(folder, part === 'environments' ? 0o755 : 0o700)
    replaceFileSync(join(folder, MARKER_FILE), MARKER_TEXT)
  } catch {
    // The caller's own first write fails too, with better advice.
  }
}

/** Releases up to 0.4.0 started among the user's files. Only their age tells these apart, where the file system records it. */
export function namesOlderThanNode(dataDir: string): string[] {
  const names = namesIn(dataDir) ?? []
  // Ages mean nothing in a copy, so they count only if the directory is visibly shared.
  if (names.every((name) => isOfNode(name) || name === 'lost+found')) return []
  const bornAt = (name: string): number =>
    statSync(join(dataDir, name), { throwIfNoEntry: false })?.birthtimeMs ?? Infinity
  const startedAt = Math.min(...[MARKER_FILE, 'store', 'identity.key', 'events.ndjson'].map(bornAt))
  const isUsers = (name: string): boolean => !isExpectedBeforeStart(dataDir, name) || name.endsWith('.json')
  return names.filter((name) => isOfNode(name) && !mayPrecedeStart(name) && bornAt(name) < startedAt && isUsers(name))
}

function namesIn(folder: string): string[] | undefined {
  try {
    return readdirSync(folder)
  } catch {
    return undefined
  }
}
