/**
 * Updates an unpacked archive in place to match another archive. Archives consist of independently compressed groups of
 * entries, and only the groups that differ are replaced.
 */
import { chmodSync, lstatSync, lutimesSync, mkdirSync, renameSync, rmdirSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { pathIn } from './byte-names.ts'
import { type GroupedArchive, writeDifference } from './groups.ts'
import { inspectArchive, type InspectOptions } from './inspect.ts'
import { type ArchiveEntry, parentOf } from './names.ts'
import { unpackArchive } from './unpack.ts'

export interface TreeUpdate extends Pick<InspectOptions, 'maxBytes' | 'maxUnpackedBytes' | 'signal'> {
  /** The archive that the tree currently matches. */
  before: GroupedArchive
  /** The archive that the tree must match afterwards. */
  after: GroupedArchive
  /** A directory for temporary files, on the same disk. */
  scratch: string
}

/** Requires exclusive access to the tree. After an error, the tree matches neither archive. */
export async function updateTree(tree: string, { before, after, scratch, ...limits }: TreeUpdate): Promise<void> {
  const difference = join(scratch, 'difference')
  const staged = join(scratch, 'staged')
  await writeDifference(before, after, difference)
  const removed = await inspectArchive(difference, limits)
  await writeDifference(after, before, difference)
  const added = await unpackArchive(difference, staged, limits)
  await replaceEntries(tree, removed.entries, added.entries, staged)
}

async function replaceEntries(
  tree: string,
  removed: readonly ArchiveEntry[],
  added: readonly ArchiveEntry[],
  staged: string
): Promise<void> {
  const pause = pacer()
  /** Paths verified to be real directories (not links), with the modification time to set at the end. */
  const folders = new Map<string, number>()
  const checkFolder = (path: string): void => {
    if (path === '' || folders.has(path)) return
    checkFolder(parentOf(path))
    const info = lstatSync(pathIn(tree, path))
    if (!info.isDirectory()) throw new Error('an entry is inside a file or link')
    folders.set(path, info.mtimeMs)
  }

  const addedFolders = new Set(added.flatMap(({ type, path }) => (type === 'folder' ? path : [])))
  const keptFolders = new Set<string>()
  for (const { type, path } of removed.toReversed()) {
    checkFolder(parentOf(path))
    if (type !== 'folder') unlinkSync(pathIn(tree, path))
    else if (addedFolders.has(path)) keptFolders.add(path)
    else {
      rmdirSync(pathIn(tree, path))
      folders.delete(path)
    }
    await pause()
  }
  for (const { type, path } of added) {
    checkFolder(parentOf(path))
    const from = pathIn(staged, path)
    const to = pathIn(tree, path)
    const existing = lstatSync(to, { throwIfNoEntry: false })
    if (existing !== undefined && !(type === 'folder' && existing.isDirectory() && keptFolders.delete(path)))
      throw new Error('an entry appears twice')
    if (type === 'folder') {
      if (existing === undefined) mkdirSync(to)
      chmodSync(to, 0o755)
      folders.set(path, lstatSync(from).mtimeMs)
    } else renameSync(from, to)
    await pause()
  }
  for (const [path, ms] of folders) {
    lutimesSync(pathIn(tree, path), ms / 1000, ms / 1000)
    await pause()
  }
}
