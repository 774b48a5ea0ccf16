/** Turns the unpacked files of one archive into those of another, by replacing the groups in which they differ. */
import { chmodSync, lstatSync, lutimesSync, mkdirSync, renameSync, rmdirSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { pathIn } from './byte-names.ts'
import { type GroupedArchive, writeDifference } from './groups.ts'
import { inspectArchive, type InspectOptions } from './inspect.ts'
import { type ArchiveEntry, parentOf } from './names.ts'
import { unpackArchive } from './unpack.ts'

export interface TreeUpdate extends Pick<InspectOptions, 'maxBytes' | 'maxUnpackedBytes' | 'signal'> {
  before: GroupedArchive
  after: GroupedArchive
  /** A directory for temporary files, on the same disk. */
  scratch: string
}

/** Nothing else may use the tree meanwhile. After an error it is neither of the two. */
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
  /** Real directories, never links, with the modification time that they must have in the end. */
  const folders = new Map<string, number>()
  const enter = (path: string): void => {
    if (path === '' || folders.has(path)) return
    enter(parentOf(path))
    const info = lstatSync(pathIn(tree, path))
    if (!info.isDirectory()) throw new Error('an entry is inside a file or link')
    folders.set(path, info.mtimeMs)
  }

  const staying = new Set(added.flatMap(({ type, path }) => (type === 'folder' ? path : [])))
  const kept = new Set<string>()
  for (const { type, path } of removed.toReversed()) {
    enter(parentOf(path))
    if (type !== 'folder') unlinkSync(pathIn(tree, path))
    else if (staying.has(path)) kept.add(path)
    else {
      rmdirSync(pathIn(tree, path))
      folders.delete(path)
    }
    await pause()
  }
  for (const { type, path } of added) {
    enter(parentOf(path))
    const from = pathIn(staged, path)
    const to = pathIn(tree, path)
    const existing = lstatSync(to, { throwIfNoEntry: false })
    if (existing !== undefined && !(type === 'folder' && existing.isDirectory() && kept.delete(path)))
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
