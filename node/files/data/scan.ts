/** Finds the files of a data set on its owner's disk: one file, or everything below a folder. Links are followed. */
import type { BigIntStats, Dirent } from 'node:fs'
import { readdir, realpath, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { someNames } from '../../core/text/some-names.ts'
import { nameOf, shownName } from '../archive/byte-names.ts'
import { CredentialFilter } from '../archive/credential-files.ts'
import { pathProblem } from '../archive/names.ts'
import { KEY_FILE, nodeFolderProblem } from '../archive/node-folder.ts'
import type { Manifest } from '../blob/manifest.ts'
import { DataError, DataErrorCode } from './errors.ts'
import { checkGranted } from '../../core/disk/granted.ts'

/** In a job this file stands beside those of a set once all of them are there. */
export const COMPLETE_MARK = '.complete'
/** Most files of one set. The manifest, of at most 4 MiB, could not list more; this notices it early. */
const MAX_FILES = 100_000
/** Most paths that a note names. */
const MAX_NAMED = 3

/** Tells a file from a changed one without reading it. All fields but the size are whole numbers, written as text. */
export interface FileStamp {
  sizeBytes: number
  mtimeNs: string
  /**
   * Time of the last change of content or inode. Programs can reset `mtimeNs`, but not this one. Absent in what older
   * versions stored; such a file counts as changed.
   */
  ctimeNs?: string
  inode: string
}

/** One file: `path` is its name in the manifest, `file` its path on the disk. */
export interface FoundFile {
  path: string
  file: string
  stamp: FileStamp
}

export function stampOf({ size, mtimeNs, ctimeNs, ino }: BigIntStats): FileStamp {
  return { sizeBytes: Number(size), mtimeNs: String(mtimeNs), ctimeNs: String(ctimeNs), inode: String(ino) }
}

/** Whether a file still has the stamp that it had. */
export function sameStamp(a: FileStamp, b: FileStamp): boolean {
  return (['sizeBytes', 'mtimeNs', 'ctimeNs', 'inode'] as const).every((key) => a[key] === b[key])
}

/**
 * All files of a set but its credential files, sorted. @throws DataError: missing, empty, unreadable, too-large
 * @param isOwn whether a node has put these files into its own folder. All others that lie there stay there.
 * @param isResult whether a job has written these files. They have been at a provider, so all of them belong to the set
 */
export async function scan(root: string, isOwn = false, isResult = isOwn): Promise<FoundFile[]> {
  checkGranted(root)
  const found = await statOf(root)
  if (found === undefined)
    throw new DataError(DataErrorCode.missing, `${root} does not exist: specify a file or directory on this machine`)
  const refuse = isOwn ? async (): Promise<void> => {} : refuseNodes
  await refuse(root, 'specify a file or directory outside it')
  const files: FoundFile[] = []
  const filter = isResult || !found.isDirectory() ? undefined : await CredentialFilter.of(root)
  if (found.isFile()) files.push(foundFile(basename(root), root, found))
  else if (found.isDirectory()) await walk(root, '', { above: new Set([await realpath(root)]), files, refuse, filter })
  else throw new DataError(DataErrorCode.unreadable, `${root} is neither a file nor a directory`)
  // An empty file is valid data, such as a marker or a search without matches.
  if (files.length === 0)
    throw new DataError(
      DataErrorCode.empty,
      `${root} contains no files${filter?.leftOut.length ? ' besides credential files, which are excluded' : ''}: specify a file or directory that contains data`
    )
  return files.sort((a, b) => (a.path < b.path ? -1 : 1))
}

interface Walk {
  /** Real paths of the enclosing folders: following a link to one of them would never end. */
  above: Set<string>
  files: FoundFile[]
  refuse: typeof refuseNodes
  filter: CredentialFilter | undefined
}

async function walk(folder: string, path: string, { above, files, refuse, filter }: Walk): Promise<void> {
  const entries = await readdir(folder, { encoding: 'buffer', withFileTypes: true }).catch((cause: unknown) => {
    throw unreadable(folder, cause)
  })
  const realFolder = await realpath(folder)
  for (const entry of entries) {
    const name = nameOf(entry.name)
    const file = join(folder, name)
    if (name === KEY_FILE) await refuse(folder, 'move it out of the dataset')
    if (entry.isSymbolicLink()) await refuse(file, 'remove this link from the dataset')
    // The list of a set's files is text.
    if (!name.isWellFormed())
      throw new DataError(
        DataErrorCode.unreadable,
        `the name of ${shownName(file)} is not UTF-8: rename it, or remove it from the dataset`
      )
    const inside = path === '' ? name : `${path}/${name}`
    const found = await statOf(file)
    if (found?.isDirectory() !== true && (await filter?.leavesOut(inside, await realPathOf(entry, realFolder))))
      continue
    if (entry.isSymbolicLink()) checkGranted(file)
    if (found === undefined)
      throw new DataError(DataErrorCode.missing, `${file} is a broken symlink: remove it from the dataset`)
    if (found.isFile()) files.push(foundFile(inside, file, found))
    else if (found.isDirectory()) {
      const real = await realpath(file)
      if (above.has(real))
        throw new DataError(DataErrorCode.unreadable, `${file} is a symlink to one of its parent directories`)
      await walk(file, inside, { above: new Set([...above, real]), files, refuse, filter })
    } else
      throw new DataError(
        DataErrorCode.unreadable,
        `${file} is neither a file nor a directory: remove it from the dataset`
      )
    if (files.length > MAX_FILES)
      throw new DataError(
        DataErrorCode.tooLarge,
        `more than ${MAX_FILES} files below ${folder}: pack small files into archives`
      )
  }
}

/**
 * What `scan` leaves out: one sentence for each credential file, and one for the empty directories. It is much quicker,
 * and leaves all errors to `scan`.
 * @param isMount whether the job's command makes the empty directories
 */
export async function leftOutOfSet(root: string, isMount = false): Promise<string[]> {
  const filter = await CredentialFilter.of(root)
  const empty: string[] = []
  let seen = 0
  const search = async (path: string, real: string, above: readonly string[]): Promise<void> => {
    const entries = await readdir(real, { encoding: 'buffer', withFileTypes: true }).catch(() => undefined)
    // Hidden ones belong to tools, such as .git/refs/tags.
    if (entries?.length === 0 && path !== '' && !/(?:^|\/)\./.test(path)) empty.push(`${shownName(path)}/`)
    for (const entry of entries ?? []) {
      if (seen - filter.leftOut.length > MAX_FILES) return
      const inside = join(path, nameOf(entry.name))
      const target = await realPathOf(entry, real)
      const found = entry.isSymbolicLink() ? await stat(target).catch(() => entry) : entry
      if (found.isDirectory()) {
        if (!above.includes(target)) await search(inside, target, [...above, target])
      } else {
        seen += 1
        await filter.leavesOut(inside, target)
      }
    }
  }
  const top = await realpath(root).catch(() => root)
  await search('', top, [top])
  return [...filter.notes(), ...(isMount ? [] : emptyNotes(empty))]
}

/** A program that numbers its classes by their directories gets other labels without the empty ones. */
export function emptyNotes(paths: readonly string[]): string[] {
  if (paths.length === 0) return []
  return [`${somePaths(paths)}: empty directories are not transferred; to keep one, add a file such as .keep to it`]
}

export function somePaths(paths: readonly string[]): string {
  return someNames(paths.toSorted(), MAX_NAMED)
}

async function realPathOf(entry: Dirent<Buffer>, realFolder: string): Promise<string> {
  const file = join(realFolder, nameOf(entry.name))
  return entry.isSymbolicLink() ? await realpath(file).catch(() => file) : file
}

/** @throws DataError unreadable */
async function refuseNodes(path: string, next: string): Promise<void> {
  const problem = await nodeFolderProblem(path)
  if (problem !== undefined) throw new DataError(DataErrorCode.unreadable, `${problem}: ${next}`)
}

function foundFile(path: string, file: string, found: BigIntStats): FoundFile {
  const problem = fileProblem(path)
  if (problem !== undefined)
    throw new DataError(DataErrorCode.unreadable, `${JSON.stringify(file)} cannot be part of a dataset: ${problem}`)
  return { path, file, stamp: stampOf(found) }
}

async function statOf(file: string): Promise<BigIntStats | undefined> {
  try {
    return await stat(file, { bigint: true })
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw unreadable(file, cause)
  }
}

function unreadable(file: string, cause: unknown): DataError {
  return new DataError(DataErrorCode.unreadable, `${file} cannot be read: ${(cause as Error).message}`, { cause })
}

/** @throws Error for a list from another node with a path that no file of a set may have */
export function checkPaths({ files }: Pick<Manifest, 'files'>): void {
  for (const { path } of files) {
    const problem = fileProblem(path)
    if (problem !== undefined) throw new Error(`${JSON.stringify(path)}: ${problem}`)
  }
}

/** Why a file in a set may not have this path, or undefined. Listings and messages show paths as they are. */
function fileProblem(path: string): string | undefined {
  if (/[\u0000-\u001f\u007f]/.test(path)) return 'it contains a control character'
  if (path === COMPLETE_MARK) return 'this name is reserved to mark a complete dataset'
  return pathProblem(path)
}
