/** Selects the files to back up. */
import { lstat, readdir, readlink, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { SectionName } from '../../core/store/database.ts'
import { readJson } from '../../core/text/json.ts'
import { nameOf, pathIn, shownName } from '../../files/archive/byte-names.ts'
import { targetProblem } from '../../files/archive/names.ts'
import { isNodeFileName, isBackedUp } from '../../core/state/node-files.ts'
import { isGone, type SelectedEntry } from '../../files/archive/select.ts'
import { PROGRAM_STORAGE, BACKUP_STORAGE } from '../../files/storage/room.ts'
import type { StoreMetadata } from '../../files/storage/store-registry.ts'
import { isResultOwner } from '../../files/transfer/output-fetcher.ts'

export const EVENT_LOG: RegExp = /^events\.ndjson(?:\.\d+)?$/
/** Temporary files, the token of a renamed socket, and what logrotate and the file system add. */
const STRAY_FILES = /\.(?:new|lock|sock\.token)$|^node\.log|^lost\+found$/

export interface Selection {
  dataDir: string
  peer: string
  /** Digests of the blobs of this node's own jobs. */
  ownBlobs: ReadonlySet<string>
  /** Absolute paths of additional caches and logs to exclude. Their rotated files are excluded too. */
  without: readonly string[]
  warnings: string[]
}

/**
 * Returns the blob's digest if this store key records that one of the node's own jobs owns the blob. For hosted jobs,
 * the owner has the form `JOB/ATTEMPT`.
 */
export function ownBlobDigest(key: string): string | undefined {
  const prefix = `!${SectionName.blobs}!`
  if (!key.startsWith(prefix)) return undefined
  const [digest, owner = ''] = key.slice(prefix.length).split(' ')
  return isResultOwner(owner) || !owner.includes('/') ? digest : undefined
}

/** Lists breadth-first, so directories precede their contents, and state files (near the top) precede large results. */
export async function selectFiles(selection: Selection): Promise<SelectedEntry[]> {
  const entries: SelectedEntry[] = []
  const folders = ['']
  for (const folder of folders) {
    const names = await readdir(pathIn(selection.dataDir, folder), { encoding: 'buffer' }).catch(ignoreMissingFile)
    // Sorted, so a map's `journal` is read before the `outputs` that it points into.
    for (const name of (names ?? []).map(nameOf).sort()) {
      const path = join(folder, name)
      const entry = (await isIncluded(path, selection)) ? await entryAt(path, selection) : undefined
      if (entry !== undefined) entries.push(entry)
      if (entry?.type === 'folder') folders.push(path)
    }
  }
  return entries
}

async function isIncluded(path: string, { dataDir, peer, ownBlobs, without }: Selection): Promise<boolean> {
  const [top = '', name, nestedName] = path.split('/')
  if (EVENT_LOG.test(path)) return true
  if ([path, path.replace(/\.\d+$/, '')].some((one) => without.includes(join(dataDir, one)))) return false
  if (name === undefined) return isBackedUp(top) && !STRAY_FILES.test(top)
  if (nestedName !== undefined) return true
  // Blobs, files that jobs store (`PROGRAM_STORAGE`) and checkpoints (`BACKUP_STORAGE`) may belong to other users.
  // Exclude those: a backup would keep them after they are deleted.
  if (top === 'blobs') return ownBlobs.has(name)
  if (top !== PROGRAM_STORAGE.kind && top !== BACKUP_STORAGE.kind) return true
  return (await readJson<StoreMetadata>(join(dataDir, path, 'note.json')))?.requester === peer
}

async function entryAt(path: string, { dataDir, warnings }: Selection): Promise<SelectedEntry | undefined> {
  const absolutePath = pathIn(dataDir, path)
  let info = await lstat(absolutePath).catch(ignoreMissingFile)
  // Follow the symlink: users link config.json to their dotfiles, and large directories to another disk.
  if (info?.isSymbolicLink() === true && isNodeFileName(path)) info = await stat(absolutePath)
  if (info?.isDirectory() === true) return { path, type: 'folder', sizeBytes: 0 }
  if (info?.isFile() === true) return { path, type: 'file', sizeBytes: info.size }
  if (info?.isSymbolicLink() !== true) return undefined
  const problem = targetProblem(path, await readlink(absolutePath))
  if (problem === undefined) return { path, type: 'link', sizeBytes: 0 }
  warnings.push(`the link ${shownName(path)} is not in the backup: ${problem}`)
  return undefined
}

/** A `catch` handler that ignores missing files, since a running node can delete files at any time. */
export function ignoreMissingFile(error: unknown): undefined {
  if (!isGone(error)) throw error
  return undefined
}
