/** Selects the entries of a folder to pack, in an order that depends only on their names. */
import { type Dirent, lstatSync, type Stats } from 'node:fs'
import { opendir, readdir, realpath, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { pacer } from '../../core/disk/file-calls.ts'
import { Inclusion } from './include/inclusion.ts'
import type { Included } from './include/included.ts'
import { nameOf, pathIn, shownName } from './byte-names.ts'
import { credentialNotes, isCredentialFile } from './credential-files.ts'
import { isCredentialPath } from './credentials.ts'
import { ArchiveError, ArchiveErrorCode } from './errors.ts'
import { GitIgnored } from './git-ignored.ts'
import { TrackedFiles } from './git-repository.ts'
import { readRules } from './ignore-files.ts'
import { VENV_MARKER_FILE, type GitRule, type IgnoreRules } from './ignore-rules.ts'
import { linkEscapes, outerLinkNotes, relativeTarget } from './include/links.ts'
import { pathProblem } from './names.ts'
import { isNodeFolder, KEY_FILE, NODE_FOLDER_SKIP_REASON, nodeFolderProblem } from './node-folder.ts'
import { checkGranted } from '../../core/disk/granted.ts'
import type { Repository } from './upload-root.ts'

const LOCAL_VENV = 'a virtual environment only works on this machine'

/** `entries` are relative to the folder, parents first. `leftOut` has messages about the skipped ones. */
export interface Selection {
  entries: SelectedEntry[]
  leftOut: string[]
  /** Warnings about git rules that were not applied. */
  warnings: string[]
  /** The links that lead out of the folder, which `leftOut` describes too. */
  outerLinks: string[]
}

/** One path to pack, encoded as in `byte-names.ts`. The size of folders and links is 0. */
export interface SelectedEntry {
  path: string
  type: 'file' | 'folder' | 'link'
  sizeBytes: number
  /** The stats at selection time. Set only for files. */
  info?: Stats | undefined
  /** Set for a link that is packed with this relative target instead of its own. */
  target?: string | undefined
}

export interface SelectOptions {
  maxEntries: number
  included?: Included | undefined
  /** Absolute paths that are left out whatever the ignore files say, because they contain secrets. */
  without?: readonly string[] | undefined
  /**
   * Whether the user chose the folder. If false, the node created it for a job, and it may be inside the node's data
   * directory. Default: true
   */
  isOwn?: boolean | undefined
  signal?: AbortSignal | undefined
  /** Skips every virtual environment, and not only those that cannot be packed. */
  isListing?: boolean | undefined
  /** Selects only the files whose path matches. The others are not examined, which speeds up a search. */
  filePattern?: RegExp | undefined
  /** Set if the folder is the root of the job's repository. */
  repository?: Repository | undefined
}

/**
 * Selects the entries of a folder.
 * @throws ArchiveError source (missing, unreadable, or part of a node's data directory), unsafe (a name that is
 * too long), tooLarge (too many entries)
 */
export async function selectEntries(
  dir: string,
  {
    maxEntries,
    without = [],
    isOwn = true,
    signal,
    repository,
    isListing,
    filePattern,
    included = { paths: [], large: [] }
  }: SelectOptions
): Promise<Selection> {
  if (isOwn) checkGranted(dir)
  const info = await stat(dir).catch((cause: unknown) => {
    throw new ArchiveError(
      ArchiveErrorCode.source,
      `working directory: '${dir}' does not exist or cannot be read; use an existing directory`,
      { cause }
    )
  })
  if (!info.isDirectory())
    throw new ArchiveError(
      ArchiveErrorCode.source,
      `working directory: '${dir}' is not a directory; use its parent directory`
    )
  const dataDirProblem = isOwn ? await nodeFolderProblem(dir) : undefined
  if (dataDirProblem !== undefined)
    throw new ArchiveError(ArchiveErrorCode.source, `working directory: ${dataDirProblem}; use a directory outside it`)
  const outerLinks: string[] = []
  const selection: Selection = { entries: [], leftOut: [], warnings: [], outerLinks }
  const rootDir = await realpath(dir)
  const inclusion = new Inclusion(dir, included)
  const unwanted = without.filter((path) => !included.large.includes(path))
  const excludedPaths = new Set(await Promise.all(unwanted.map(async (path) => await realpath(path).catch(() => path))))
  const credentials: string[] = []
  const ignored = new GitIgnored(rootDir, excludedPaths)
  const subdir = repository?.subdir ?? ''
  const isAbove = (path: string): boolean => subdir !== '' && !path.startsWith(`${subdir}/`)
  const pause = pacer()
  const tracked = new TrackedFiles(rootDir)
  const isExemptAsTracked = async (
    path: string,
    child: Child,
    rules: IgnoreRules,
    rule?: GitRule
  ): Promise<boolean> => {
    if (rule === undefined || rules.ignores(child.name, child.isFolder, false)) return false
    return (await tracked.has(path)) && !(child.entry.isSymbolicLink() && (await linkEscapes(dir, path)))
  }
  /** @param inherited the rule that ignores the folder, if it is searched only for its tracked files */
  const walk = async (path: string, rules: IgnoreRules, inherited?: GitRule): Promise<void> => {
    selection.warnings.push(...rules.warnings)
    const isInIgnored = inherited !== undefined
    const children = await listChildren(dir, path, selection)
    if (path !== '' && children.some(({ name }) => name === KEY_FILE) && (await isNodeFolder(join(dir, path)))) {
      // Remove the entry for the folder itself, which was added last.
      selection.entries.pop()
      selection.leftOut.push(`${shownName(path)}: ${NODE_FOLDER_SKIP_REASON}`)
      return
    }
    const isVenv = path !== '' && children.some(({ name, isFolder }) => name === VENV_MARKER_FILE && !isFolder)
    if (isVenv && (isListing === true || isAbove(path) || (await linksToLocalPython(dir, path, rules)))) {
      selection.entries.pop()
      selection.leftOut.push(`${shownName(path)}: ${LOCAL_VENV}`)
      return
    }
    // Tools, including Swarm, mark their generated folders with a `.gitignore` that ignores even itself. But users mark
    // data folders that way too.
    const isSelfIgnoring = children.some(({ name }) => name === '.gitignore') && rules.ignores('.gitignore', false)
    const isGenerated = path !== '' && (isInIgnored || isSelfIgnoring) && (await ignored.isToolArtifact(path, true))
    for (const child of children) {
      const name = path === '' ? child.name : `${path}/${child.name}`
      if (!child.isFolder && filePattern?.test(name) === false) continue
      await pause()
      signal?.throwIfAborted()
      if (excludedPaths.has(join(rootDir, name))) continue
      const isIgnored = isInIgnored || rules.ignores(child.name, child.isFolder)
      const rule = inherited ?? (isIgnored ? rules.gitRule(child.name, child.isFolder) : undefined)
      const isLeftOut = isIgnored && !(await isExemptAsTracked(name, child, rules, rule))
      if (inclusion.isInDataset(name, child.entry, isLeftOut)) continue
      const isExcluded = isLeftOut && rules.ignores(child.name, child.isFolder, false)
      // A program may expect the directory that it saves into.
      const isEmpty = async (): Promise<boolean> => child.isFolder && !isGenerated && (await hasOnlyFolders(dir, name))
      if (isExcluded || (isLeftOut && !inclusion.takes(name, child.isFolder) && !(await isEmpty()))) {
        if (isOwn && !isGenerated && rule !== undefined && !inclusion.covers(name))
          await ignored.add(name, child.isFolder, rules, rule)
        continue
      }
      if (!child.isFolder && (await isCredentialFile(join(rootDir, name))) && !rules.namesCredential(child.name)) {
        credentials.push(name)
        continue
      }
      const escapes = child.entry.isSymbolicLink() && (await linkEscapes(dir, name))
      const target = escapes ? relativeTarget(rootDir, name) : undefined
      if (escapes && target === undefined) {
        outerLinks.push(name)
        continue
      }
      const previousCount = selection.entries.length
      const wasAdded = addEntry(dir, { path: name, target }, child.entry, selection)
      if (selection.entries.length > maxEntries) throw tooManyEntriesError(dir, maxEntries, selection)
      if (!wasAdded || !child.isFolder) continue
      await walk(name, await readRules(join(dir, name), { rules, name: child.name }, isOwn), rule)
      // Drop a folder such as `.ssh` entirely, unless a file in it was explicitly included.
      if (isCredentialPath(`${name}/`) && selection.entries.length === previousCount + 1) selection.entries.pop()
    }
  }
  const rootRules = await readRules(dir, undefined, isOwn)
  await walk('', rootRules)
  if (subdir !== '' && !selection.entries.some(({ path }) => path === subdir))
    throw new ArchiveError(
      ArchiveErrorCode.source,
      `the working directory ${shownName(subdir)} is ignored in the repository '${dir}', or is the --output; remove --repository, or add !${shownName(subdir)} to the repository's .swarmignore`
    )
  selection.leftOut.unshift(...credentialNotes([...credentials, ...ignored.credentials]), ...ignored.notes())
  selection.leftOut.push(...inclusion.notes(), ...(await outerLinkNotes(rootDir, outerLinks, rootRules, subdir)))
  return selection
}

interface Child {
  name: string
  isFolder: boolean
  entry: Dirent<Buffer>
}

/** Entries of a folder, sorted by code units, which does not depend on the locale. */
async function listChildren(dir: string, path: string, { leftOut }: Selection): Promise<Child[]> {
  try {
    const children = await readdir(pathIn(dir, path), { withFileTypes: true, encoding: 'buffer' })
    return children
      .map((entry) => ({ name: nameOf(entry.name), isFolder: entry.isDirectory(), entry }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  } catch (cause) {
    if (path === '' || !isGone(cause)) throw unreadableFileError(dir, path, cause)
    leftOut.push(deletedFileMessage(path))
    return []
  }
}

/** Stops at the first file, since an ignored directory may have millions. */
async function hasOnlyFolders(dir: string, path: string): Promise<boolean> {
  try {
    for await (const entry of await opendir(pathIn(dir, path)))
      if (!entry.isDirectory() || !(await hasOnlyFolders(dir, `${path}/${entry.name}`))) return false
    return true
  } catch {
    return false
  }
}

function addEntry(
  dir: string,
  { path, target }: Pick<SelectedEntry, 'path' | 'target'>,
  child: Dirent<Buffer>,
  { entries, leftOut }: Selection
): boolean {
  const problem = pathProblem(path)
  if (problem !== undefined) throw unsafeError(path, problem)
  if (!child.isFile() && !child.isDirectory() && !child.isSymbolicLink()) {
    leftOut.push(`${shownName(path)}: not a regular file, directory or symlink`)
    return false
  }
  const type = child.isFile() ? 'file' : child.isDirectory() ? 'folder' : 'link'
  try {
    const info = type === 'file' ? lstatSync(pathIn(dir, path)) : undefined
    entries.push({ path, type, sizeBytes: info?.size ?? 0, info, ...(target !== undefined && { target }) })
    return true
  } catch (cause) {
    if (!isGone(cause)) throw unreadableFileError(dir, path, cause)
    leftOut.push(deletedFileMessage(path))
    return false
  }
}

/** Whether a file or folder was deleted, or replaced by something else, since its name was read. */
export function isGone(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR', 'EINVAL'].includes((error as NodeJS.ErrnoException).code ?? '')
}

export function deletedFileMessage(path: string): string {
  return `${shownName(path)}: it was deleted while the directory was packed`
}

export function unreadableFileError(dir: string, path: string, cause: unknown): ArchiveError {
  const { code = (cause as Error).message } = cause as NodeJS.ErrnoException
  return new ArchiveError(
    ArchiveErrorCode.source,
    `'${shownName(join(dir, path))}' cannot be read (${code}); make it readable, or list it in .swarmignore`,
    { cause }
  )
}

/** Whether the upload would have programs of a virtual environment that are links to this machine's Python. */
async function linksToLocalPython(dir: string, venv: string, rules: IgnoreRules): Promise<boolean> {
  // After `python -m venv .`, the directory also has the user's own files.
  if (rules.ignores('bin', true)) return false
  for (const name of await readdir(pathIn(dir, `${venv}/bin`)).catch((): string[] => []))
    if (await linkEscapes(dir, `${venv}/bin/${name}`)) return true
  return false
}

function unsafeError(path: string, problem: string): ArchiveError {
  return new ArchiveError(
    ArchiveErrorCode.unsafe,
    `'${shownName(path)}' cannot be packed: ${problem}; replace it, or list it in .swarmignore`
  )
}

/** The error names the top-level folders with the most entries, which are probably the ones to exclude. */
function tooManyEntriesError(dir: string, maxEntries: number, { entries }: Selection): ArchiveError {
  const folders = [...Map.groupBy(entries, ({ path }) => path.split('/', 1)[0] ?? path)]
  const largest = folders.sort((a, b) => b[1].length - a[1].length).slice(0, 3)
  return new ArchiveError(
    ArchiveErrorCode.tooLarge,
    `working directory: '${dir}' has more than ${maxEntries} files; list what the job does not need in .swarmignore (most are in ${largest.map(([name]) => shownName(name)).join(', ')})`
  )
}
