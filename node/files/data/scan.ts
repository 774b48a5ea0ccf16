/** Lists the files of a local dataset: a single file, or everything under a folder. Follows symlinks. */
import { createHash } from 'node:crypto'
import type { BigIntStats, Dirent } from 'node:fs'
import { lstat, readdir, readlink, realpath, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { createAdaptiveFileCall, type FileCall, pooledCall } from '../../core/disk/file-calls.ts'
import { isOnNetworkFileSystem } from '../../core/disk/shared-folder.ts'
import { someNames } from '../../core/text/some-names.ts'
import { nameOf, shownName } from '../archive/byte-names.ts'
import { CredentialFilter } from '../archive/credential-files.ts'
import { pathProblem, targetProblem } from '../archive/names.ts'
import { KEY_FILE, nodeFolderProblem } from '../archive/node-folder.ts'
import { hasSettled } from '../settled.ts'
import type { Attributes, Manifest, ManifestEntry } from '../blob/manifest.ts'
import { DataError, DataErrorCode } from './errors.ts'
import { checkGranted } from '../../core/disk/granted.ts'

/** The marker file that appears in a job's dataset folder once all files are complete. */
export const COMPLETE_MARK = '.complete'
/** Maximum files per dataset. A 4 MiB manifest could not list more, and this limit fails early. */
const MAX_FILES = 100_000
/** Maximum paths listed in a warning. */
const MAX_PATHS_IN_NOTE = 3
const MOVED_TOLERANCE_MS = 2

/**
 * Metadata for detecting changes to a file without reading it. All fields but the size are integers stored as strings.
 */
export interface FileStamp {
  sizeBytes: number
  mtimeNs: string
  /**
   * The time of the last content or inode change. Unlike `mtimeNs`, programs cannot reset it. A file whose record
   * lacks it counts as changed.
   */
  ctimeNs?: string
  inode: string
}

/** One file: `path` is its name in the manifest, `file` its path on the disk. */
export interface FoundFile {
  path: string
  file: string
  stamp: FileStamp
  attributes: Attributes
  /** Whether it is known to be on a local disk. A call to a network mount can hang, and must not take the node with it. */
  isLocal?: boolean | undefined
}

export interface FoundTree {
  files: FoundFile[]
  /** The directories, and the links that stay in the dataset. */
  entries: ManifestEntry[]
}

export interface ScannedTree extends FoundTree {
  /** One warning for each credential file that stays out. */
  leftOut: string[]
}

export function stampOf({ size, mtimeNs, ctimeNs, ino }: BigIntStats): FileStamp {
  return { sizeBytes: Number(size), mtimeNs: String(mtimeNs), ctimeNs: String(ctimeNs), inode: String(ino) }
}

/** Whether two stamps are equal. */
export function sameStamp(a: FileStamp, b: FileStamp): boolean {
  return a.sizeBytes === b.sizeBytes && a.mtimeNs === b.mtimeNs && a.ctimeNs === b.ctimeNs && a.inode === b.inode
}

/**
 * Whether a stamp vouches for the content that is read after `nowAt`. Unlike an upload, a dataset is trusted on every
 * file system: it is too large to be read for each job.
 */
export function isSettledStamp({ ctimeNs }: FileStamp, nowAt: number): boolean {
  return hasSettled(Number(ctimeNs) / 1e6, nowAt)
}

/** A digest that changes with any name, stamp or attribute in a tree. */
export function stampOfTree({ files, entries }: FoundTree): string {
  const digest = createHash('sha256').update(JSON.stringify(entries))
  for (const { path, stamp, attributes } of files)
    digest.update(`\n${stamp.sizeBytes} ${stamp.mtimeNs} ${stamp.ctimeNs} ${stamp.inode} ${attributes.mode} ${path}`)
  return digest.digest('hex')
}

export async function scan(...args: Parameters<typeof scanTree>): Promise<FoundFile[]> {
  return (await scanTree(...args)).files
}

/**
 * Lists everything in a dataset except credential files, sorted.
 * @param isNodeManaged whether the node itself put these files into its data directory. Any other files from there are
 * rejected
 * @param isResult whether a job wrote these files. A provider has already seen them, so none are excluded
 * @param except relative paths to skip
 * @throws DataError: missing, empty, unreadable, too-large
 */
export async function scanTree(
  root: string,
  isNodeManaged = false,
  isResult = isNodeManaged,
  except: readonly string[] = []
): Promise<ScannedTree> {
  checkGranted(root)
  const stats = await statOf(root, pooledCall)
  if (stats === undefined)
    throw new DataError(DataErrorCode.missing, `${root} does not exist: specify a file or directory on this machine`)
  const checkPath = isNodeManaged ? async (): Promise<void> => {} : rejectNodeData
  await checkPath(root, 'specify a file or directory outside it')
  const files: FoundFile[] = []
  const entries: ManifestEntry[] = []
  const filter = isResult || !stats.isDirectory() ? undefined : await CredentialFilter.of(root)
  if (stats.isFile()) files.push(foundFile(basename(root), root, stats))
  else if (stats.isDirectory())
    await walk(root, '', {
      above: new Set([await realpath(root)]),
      files,
      entries,
      isLinked: false,
      isResult: isResult && !isNodeManaged,
      refuse: checkPath,
      filter,
      fsCall: createAdaptiveFileCall(),
      skipped: new Set(except)
    })
  else throw new DataError(DataErrorCode.unreadable, `${root} is neither a file nor a directory`)
  // An empty file is valid data, such as a marker or a search without matches.
  if (files.length === 0)
    throw new DataError(
      DataErrorCode.empty,
      `${root} contains no files${filter?.leftOut.length ? ' besides credential files, which are excluded' : ''}: specify a file or directory that contains data`
    )
  const byPath = (a: { path: string }, b: { path: string }): number => (a.path < b.path ? -1 : 1)
  const hasLinks = entries.some(({ target }) => target !== undefined)
  const present = new Set(hasLinks ? ['.', ...[...files, ...entries].map(({ path }) => path)] : [])
  // A link to something that is left out stays a copy.
  const kept = entries.filter(
    ({ path, target }) => target === undefined || present.has(join(dirname(path), target, '.'))
  )
  return { files: files.sort(byPath), entries: kept.sort(byPath), leftOut: filter?.notes() ?? [] }
}

interface WalkContext extends FoundTree {
  /** Whether a link led here, so that the links here mean something else than in the dataset. */
  isLinked: boolean
  isResult: boolean
  /** Real paths of the enclosing folders, to detect symlink cycles. */
  above: Set<string>
  /** Throws if a path belongs to a node's data directory. */
  refuse: typeof rejectNodeData
  filter: CredentialFilter | undefined
  skipped: ReadonlySet<string>
  fsCall: FileCall
}

/** A large file that has moved into the project leaves an absolute link with its time. A result has no other such link. */
export async function checkMoved(link: string, target: BigIntStats | undefined): Promise<void> {
  const path = await readlink(link)
  const { mtimeMs } = await lstat(link)
  if (!path.startsWith('/') || Math.abs(Number(target?.mtimeMs) - mtimeMs) < MOVED_TOLERANCE_MS) return
  throw new DataError(
    DataErrorCode.changed,
    `${link} has moved to ${path}, and was changed or removed there: pass the file that you mean with --data`
  )
}

async function walk(folder: string, path: string, context: WalkContext): Promise<void> {
  const { above: ancestors, files, refuse: checkPath, filter, skipped, isLinked } = context
  const entries = await entriesIn(folder).catch((cause: unknown) => {
    throw unreadableError(folder, cause)
  })
  const realFolder = await realpath(folder)
  const isLocalFolder = !(await isOnNetworkFileSystem(folder).catch(() => true))
  const prefix = join(folder, '/')
  for (const entry of entries) {
    const { name } = entry
    const file = prefix + name
    const relativePath = path === '' ? name : `${path}/${name}`
    if (skipped.has(relativePath)) continue
    if (name === KEY_FILE) await checkPath(folder, 'move it out of the dataset')
    if (entry.isSymbolicLink()) await checkPath(file, 'remove this link from the dataset')
    // Manifests store paths as UTF-8.
    if (!name.isWellFormed())
      throw new DataError(
        DataErrorCode.unreadable,
        `the name of ${shownName(file)} is not UTF-8: rename it, or remove it from the dataset`
      )
    // A link or a directory may lead to another file system.
    const isLocal = isLocalFolder && entry.isFile()
    const stats = await statOf(file, isLocal ? context.fsCall : pooledCall)
    if (stats?.isDirectory() !== true && (await filter?.leavesOut(relativePath, await realPathOf(entry, realFolder))))
      continue
    if (entry.isSymbolicLink()) checkGranted(file)
    if (entry.isSymbolicLink() && context.isResult) await checkMoved(file, stats)
    if (stats === undefined)
      throw new DataError(DataErrorCode.missing, `${file} is a broken symlink: remove it from the dataset`)
    const target = entry.isSymbolicLink() && !isLinked ? nameOf(await readlink(file, 'buffer')) : ''
    if (targetProblem(relativePath, target) === undefined && target.isWellFormed())
      context.entries.push({ path: relativePath, target, ...attributesOf(await lstat(file, { bigint: true })) })
    if (stats.isFile()) files.push(foundFile(relativePath, file, stats, isLocal))
    else if (stats.isDirectory()) {
      const real = await realpath(file)
      if (ancestors.has(real))
        throw new DataError(DataErrorCode.unreadable, `${file} is a symlink to one of its parent directories`)
      context.entries.push({ path: checkedPath(relativePath, file), ...attributesOf(stats) })
      await walk(file, relativePath, {
        ...context,
        above: new Set([...ancestors, real]),
        isLinked: isLinked || entry.isSymbolicLink()
      })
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
 * Describes what `scan` excludes: one warning for each credential file. Much faster
 * than `scan`, and ignores errors, which `scan` reports.
 * @param except what stays out, if the dataset carries an included path
 */
export async function leftOutOfSet(root: string, except?: readonly string[]): Promise<string[]> {
  if (except?.length === 0) return []
  if (except !== undefined)
    return [
      `${someNames(except.map(shownName), 10)}: --include skips secrets, caches, results and what it does not match`
    ]
  const filter = await CredentialFilter.of(root)
  let fileCount = 0
  const search = async (path: string, real: string, ancestors: readonly string[]): Promise<void> => {
    const entries = await entriesIn(real).catch(() => undefined)
    for (const entry of entries ?? []) {
      if (fileCount - filter.leftOut.length > MAX_FILES) return
      const relativePath = join(path, entry.name)
      const target = await realPathOf(entry, real)
      const stats = entry.isSymbolicLink() ? await stat(target).catch(() => entry) : entry
      if (stats.isDirectory()) {
        if (!ancestors.includes(target)) await search(relativePath, target, [...ancestors, target])
      } else {
        fileCount += 1
        await filter.leavesOut(relativePath, target)
      }
    }
  }
  const realRoot = await realpath(root).catch(() => root)
  await search('', realRoot, [realRoot])
  return filter.notes()
}

export function somePaths(paths: readonly string[]): string {
  return someNames(paths.toSorted(), MAX_PATHS_IN_NOTE)
}

/** Names are encoded as in `byte-names.ts`. A buffer for each is slow, and only one that is not UTF-8 needs it. */
async function entriesIn(folder: string): Promise<Dirent[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => undefined)
  if (entries?.every(({ name }) => !name.includes('\uFFFD')) === true) return entries
  const exact = await readdir(folder, { encoding: 'buffer', withFileTypes: true })
  return exact.map((entry) => Object.assign(entry as unknown as Dirent, { name: nameOf(entry.name) }))
}

function realPathOf(entry: Dirent, realFolder: string): Promise<string> | string {
  const file = realFolder === '/' ? `/${entry.name}` : `${realFolder}/${entry.name}`
  return entry.isSymbolicLink() ? realpath(file).catch(() => file) : file
}

/** Throws if the path belongs to a node's data directory. @throws DataError unreadable */
async function rejectNodeData(path: string, advice: string): Promise<void> {
  const problem = await nodeFolderProblem(path)
  if (problem !== undefined) throw new DataError(DataErrorCode.unreadable, `${problem}: ${advice}`)
}

function foundFile(path: string, file: string, stats: BigIntStats, isLocal = false): FoundFile {
  return { path: checkedPath(path, file), file, stamp: stampOf(stats), attributes: attributesOf(stats), isLocal }
}

function attributesOf({ mtimeNs, mode }: BigIntStats): Attributes {
  // In a manifest, 0 means that there is no time.
  return { mtimeUs: Math.max(1, Number(mtimeNs / 1000n)), mode: Number(mode) & 0o777 }
}

function checkedPath(path: string, file: string): string {
  const problem = fileProblem(path)
  if (problem !== undefined)
    throw new DataError(DataErrorCode.unreadable, `${JSON.stringify(file)} cannot be part of a dataset: ${problem}`)
  return path
}

async function statOf(file: string, fsCall: FileCall): Promise<BigIntStats | undefined> {
  try {
    return await fsCall('stat', file, { bigint: true })
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw unreadableError(file, cause)
  }
}

function unreadableError(file: string, cause: unknown): DataError {
  return new DataError(DataErrorCode.unreadable, `${file} cannot be read: ${(cause as Error).message}`, { cause })
}

/** Validates the paths in a manifest from another node. @throws Error if one is not allowed in a dataset */
export function checkPaths({ files, entries = [] }: Manifest): void {
  for (const { path } of [...files, ...entries]) {
    // Decoding a manifest refuses all other bad paths.
    const problem = path === '' || path === COMPLETE_MARK ? fileProblem(path) : undefined
    if (problem !== undefined) throw new Error(`${JSON.stringify(path)}: ${problem}`)
  }
}

/**
 * Returns the reason why a path is not allowed in a dataset, or undefined. Control characters are rejected because
 * listings and messages print paths unescaped.
 */
function fileProblem(path: string): string | undefined {
  if (/[\u0000-\u001f\u007f]/.test(path)) return 'it contains a control character'
  if (path === COMPLETE_MARK) return 'this name is reserved to mark a complete dataset'
  return pathProblem(path)
}
