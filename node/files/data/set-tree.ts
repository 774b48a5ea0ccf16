/** Creates the directories and symlinks of a manifest, in a directory that nobody else writes to yet. */
import { chmodSync, lutimesSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { parentOf } from '../archive/names.ts'
import { type Manifest, secondsOf } from '../blob/manifest.ts'

export interface TreeOptions {
  /** Puts a file of the manifest at a path, whose directory exists. */
  addFile: (file: number, to: string) => Promise<void> | void
  /** Whether directories get the manifest's modes. Otherwise every user can enter them, as a job's user must. */
  keepsModes?: boolean
  /** Whether to create the symlinks. Otherwise each is a copy of its target. @default true */
  hasLinks?: boolean
  signal: AbortSignal
}

/**
 * This delays a job's start, so it uses synchronous calls, which take a tenth of the time of asynchronous ones.
 * @returns the number of directories and links
 */
export async function createTree(
  root: string,
  { files, entries = [] }: Manifest,
  options: TreeOptions
): Promise<number> {
  const { addFile, keepsModes = false, hasLinks = true, signal } = options
  const linkPaths = new Set(entries.flatMap(({ path, target }) => (target === undefined || !hasLinks ? [] : path)))
  const isLinked = (path: string): boolean =>
    linkPaths.size > 0 && path !== '' && (linkPaths.has(path) || isLinked(parentOf(path)))
  const placed = entries.filter(({ path, target }) =>
    target === undefined ? !isLinked(path) : hasLinks && !isLinked(parentOf(path))
  )
  const folders = new Set<string>()
  const makeFolder = folderMaker(root, folders)
  const pace = pacer()
  const pause = (): Promise<void> | undefined => {
    signal.throwIfAborted()
    return pace()
  }
  for (const [file, { path }] of files.entries()) {
    if (isLinked(path)) continue
    makeFolder(parentOf(path))
    await addFile(file, path === '' ? root : `${root}/${path}`)
    await pause()
  }
  for (const { path, target, mode = 0o755 } of placed) {
    makeFolder(target === undefined ? path : parentOf(path))
    if (keepsModes && target === undefined) ifSupported(() => chmodSync(join(root, path), (mode & 0o755) | 0o700))
    await pause()
  }
  // Links come last, so that nothing is written through one, even where names that differ in case are the same.
  for (const { path, target } of placed) {
    if (target !== undefined) symlinkSync(target, join(root, path))
    await pause()
  }
  for (const { path, mtimeUs } of placed) {
    if (mtimeUs !== undefined) ifSupported(() => lutimesSync(join(root, path), secondsOf(mtimeUs), secondsOf(mtimeUs)))
    await pause()
  }
  return folders.size + linkPaths.size
}

/** Returns a function that creates each directory once, with a mode that does not depend on the umask. */
function folderMaker(root: string, created: Set<string>): (path: string) => void {
  const make = (path: string): void => {
    if (created.has(path)) return
    created.add(path)
    if (path !== '') make(parentOf(path))
    mkdirSync(join(root, path), { recursive: true })
    ifSupported(() => chmodSync(join(root, path), 0o755))
  }
  return make
}

/** The file system of a USB stick has no modes, and refuses some times. */
export function ifSupported(change: () => void): void {
  try {
    change()
  } catch (error) {
    if (!['EPERM', 'ENOTSUP', 'ENOSYS', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
  }
}
