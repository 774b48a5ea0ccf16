/**
 * Downloads the changes made inside a `swarm dev` session into the working directory, on the user's request. A file's
 * version is `f` (or `x` if executable) plus its hash, or `l` plus a symlink's target.
 */
import { closeSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { pathIn } from '../../../files/archive/byte-names.ts'
import { isCredentialPath } from '../../../files/archive/credentials.ts'
import { IGNORE_FILES } from '../../../files/archive/ignore-rules.ts'
import { ARCHIVE_LIMITS, formatMib } from '../../../files/archive/limits.ts'
import { pathProblem, targetProblem } from '../../../files/archive/names.ts'
import { statOf } from '../../../files/tree/disk.ts'
import { resolveLinkWithin } from '../../../files/tree/links.ts'
import { createFile, type Write, writeTree } from '../../../files/tree/writer.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { isTemporary, type LocalTree } from './local-tree.ts'
import type { RemoteTree } from './remote-tree.ts'
import { formatPathList, type SyncContext } from './push.ts'
import { ABSENT_VERSION, DIRECTORY_VERSION, lstatIfExists, isFileVersion, versionOf } from './version.ts'

/** The most that one request reads. */
const BATCH_BYTES = 4 << 20
const BATCH_FILES = 1000

export interface PullRequest {
  /** Relative to the working directory. If empty, pulls everything. */
  paths: string[]
  dryRun: boolean
}

export interface PullResult {
  /** An empty directory ends in `/`. */
  files: string[]
  /** Deleted in the session. The local files stay. */
  deleted: string[]
  /** Excluded from the sync. */
  ignored: string[]
  failed: Array<{ path: string; reason: string }>
}

interface Change {
  path: string
  version: string
  sizeBytes: number
  mtimeMs: number | undefined
}

type ChangeWrite = Write & { change: Change }
type ReadFile = (file: Change) => AsyncGenerator<Buffer>

export async function pull(context: SyncContext, { paths, dryRun }: PullRequest): Promise<PullResult> {
  const { tree, baseline, remote } = context
  const isWanted = (path: string): boolean => paths.length === 0 || paths.some((prefix) => hasPrefix(path, prefix))
  const remoteOnly = paths.filter((path) => path !== '' && !tree.entries.has(path))
  const notFound = await remote.request('missing', remoteOnly)
  const failed = notFound.map((path) => ({ path, reason: 'it does not exist in the session' }))
  const deleted = await remote.request('missing', [...tree.entries.keys()].filter(isWanted))
  const result: PullResult = { files: [], deleted, ignored: [], failed }
  const sizes = new Map<string, number>()
  const changed = (await remote.request('changed')).filter(([path]) => isWanted(path) && !isTemporary(path))
  for (const prefix of remoteOnly)
    if (!notFound.includes(prefix) && !changed.some(([path]) => hasPrefix(path, prefix)))
      failed.push({ path: prefix, reason: 'it is a build product, a cache or in a volume; use swarm job cp' })
  const times = new Map(changed.map(([path, , mtimeMs]) => [path, mtimeMs]))
  const parents = new Set(changed.map(([path]) => dirname(path)))
  for (const [path, sizeBytes] of changed) {
    const reason = pathProblem(path)
    if (sizeBytes === null) {
      const isNew = reason === undefined && statOf(join(tree.dir, path)) === undefined
      if (isNew && !(await isExcluded(tree, path, true))) sizes.set(path, 0)
    } else if (reason !== undefined) failed.push({ path, reason })
    else if (!(await isExcluded(tree, path))) sizes.set(path, sizeBytes)
    else if (paths.includes(path)) failed.push({ path, reason: 'it is excluded from the sync' })
    else result.ignored.push(path)
  }
  checkPullSize([...sizes].filter(([path, size]) => size !== tree.entries.get(path)?.sizeBytes))
  const versions = await remote.request('versions', [...sizes.keys()])
  const links = new Map<string, string>()
  for (const [index, path] of [...sizes.keys()].entries())
    if (versions[index]?.startsWith('l')) links.set(path, versions[index].slice(1))
  const writes: ChangeWrite[] = []
  const read = batchReader(remote, writes)
  const report = (path: string, version: string): void => {
    if (version !== DIRECTORY_VERSION) result.files.push(path)
    else if (!parents.has(path)) result.files.push(`${path}/`)
  }
  for (const [index, [path, sizeBytes]] of [...sizes].entries()) {
    const version = versions[index] ?? ABSENT_VERSION
    if (version === ABSENT_VERSION || baseline.possible(path).includes(version)) continue
    try {
      // Pull ignore files only by explicit name. Otherwise a provider could edit one to make this machine upload
      // excluded files.
      if (IGNORE_FILES.includes(basename(path).toLowerCase()) && !paths.includes(path))
        throw new Error('it decides what is uploaded, so it is pulled only by name')
      await checkLink(tree, path, links)
      if (dryRun) report(path, version)
      else writes.push(writeOf(context, { path, version, sizeBytes, mtimeMs: times.get(path) }, read))
    } catch (error) {
      failed.push({ path, reason: (error as Error).message })
    }
  }
  const makeWay = async ({ path, change }: ChangeWrite): Promise<void> => {
    if (!baseline.isAtVersion(change.path, await versionOf(path)))
      throw new Error('the local file has changes that are not synced')
  }
  const errors = await writeTree(writes, { makeWay }).finally(() => (tree.needsScan ||= writes.length > 0))
  for (const write of writes) {
    const { path, version } = write.change
    for (let parent = dirname(path); parent !== '.'; parent = dirname(parent))
      if (statOf(join(tree.dir, parent))?.isDirectory() === true) baseline.confirm(parent, DIRECTORY_VERSION)
    if (errors.has(write)) failed.push({ path, reason: (errors.get(write) as Error).message })
    else {
      baseline.confirm(path, version)
      report(path, version)
    }
  }
  await baseline.save()
  result.files.sort()
  return result
}

/** The local paths that were changed or deleted in the session. Call it after a push. */
export async function findDivergedPaths({ tree, baseline, remote }: SyncContext): Promise<string[]> {
  const touched = new Set([...(await remote.request('touched')), ...baseline.edited()])
  const paths = [...touched].filter((path) => tree.entries.has(path)).toSorted()
  const versions = await remote.request('versions', paths)
  return paths.filter((path, index) => versions[index] !== tree.version(path))
}

/** The empty prefix stands for the whole tree. */
function hasPrefix(path: string, prefix: string): boolean {
  return prefix === '' || isWithin(path, prefix)
}

async function isExcluded(tree: LocalTree, path: string, isFolder = false): Promise<boolean> {
  if (tree.entries.has(path)) return false
  // Some file systems ignore case.
  if (/(^|\/)\.git(\/|$)/i.test(path) || (await tree.ignores(path, isFolder))) return true
  return isCredentialPath(path)
}

/**
 * Rejects unsafe symlinks. A later `--data` follows symlinks, so none may point to files that the user has excluded.
 * @param links all symlinks in this pull, keyed by path
 */
async function checkLink(tree: LocalTree, path: string, links: ReadonlyMap<string, string>): Promise<void> {
  const target = links.get(path)
  if (target === undefined) return
  const problem = targetProblem(path, target)
  if (problem !== undefined) throw new Error(problem)
  // Check both with and without the other symlinks, since those may fail to download.
  for (const incoming of [links, new Map([[path, target]])]) {
    const finalTarget = await resolveLinkWithin(tree.dir, path, incoming)
    if (finalTarget === undefined) throw new Error('it points outside through another link, or in a loop')
    if (finalTarget === '.' || isWithin(path, finalTarget)) throw new Error('it points to a directory above itself')
    const isUnsynced = !tree.entries.has(finalTarget) && lstatIfExists(pathIn(tree.dir, finalTarget)) !== undefined
    if (isUnsynced && ((await isExcluded(tree, finalTarget)) || (await tree.ignores(finalTarget, true))))
      throw new Error('it points to a file that is excluded from the sync')
  }
}

/** Refuses a pull that exceeds the upload limit, since pulled files become part of every later upload. */
function checkPullSize(files: Array<[string, number]>): void {
  const { maxBytes } = ARCHIVE_LIMITS
  if (files.reduce((sum, [, size]) => sum + size, 0) <= maxBytes) return
  const largest = formatPathList(files.toSorted((a, b) => b[1] - a[1]).map(([path]) => path))
  throw new Error(`the changes exceed ${formatMib(maxBytes)} (${largest}); name the paths that you want`)
}

function writeOf({ tree, baseline }: SyncContext, change: Change, read: ReadFile): ChangeWrite {
  const { path, version, mtimeMs } = change
  const isLink = version.startsWith('l')
  const isFolder = version === DIRECTORY_VERSION
  if (!isLink && !isFolder && !isFileVersion(version)) throw new Error('it cannot be read')
  for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) {
    const info = lstatIfExists(pathIn(tree.dir, parent))
    if (info !== undefined && !baseline.isAtVersion(parent, DIRECTORY_VERSION))
      throw new Error(`${parent} is not a synced directory here`)
    if (info?.isSymbolicLink()) throw new Error(`${parent} is a symlink here`)
  }
  const target = join(tree.dir, path)
  if (isFolder) return { path: target, change, mtimeMs, type: 'folder' }
  if (isLink) return { path: target, change, mtimeMs, type: 'link', target: version.slice(1) }
  const create = async (staged: string): Promise<void> => {
    const fd = createFile(staged, version.startsWith('x') ? 0o777 : 0o666, statOf(target))
    try {
      for await (const block of read(change)) writeFileSync(fd, block)
    } finally {
      closeSync(fd)
    }
    if ((await versionOf(staged)) !== version) throw new Error('it changed while it was downloaded')
  }
  return { path: target, change, mtimeMs, type: 'file', create }
}

/** Each request also fetches the next files of `writes` that fit, so that a small file costs no round trip. */
function batchReader(remote: RemoteTree, writes: readonly ChangeWrite[]): ReadFile {
  let fetched = new Map<Change, string | undefined>()
  const fetch = async (first: Change, offset: number): Promise<void> => {
    const firstBytes = Math.min(first.sizeBytes - offset, BATCH_BYTES)
    const ranges = new Map([[first, [first.path, offset, firstBytes]]])
    let roomBytes = BATCH_BYTES - firstBytes
    for (const { type, change } of writes.slice(writes.findIndex((write) => write.change === first) + 1)) {
      if (type !== 'file') continue
      roomBytes -= change.sizeBytes
      if (roomBytes < 0 || ranges.size === BATCH_FILES) break
      ranges.set(change, [change.path, 0, change.sizeBytes])
    }
    const blocks = await remote.request('read', [...ranges.values()])
    fetched = new Map([...ranges.keys()].map((change, index) => [change, blocks[index]]))
  }
  return async function* (file) {
    for (let offset = 0; offset < file.sizeBytes; offset += BATCH_BYTES) {
      if (offset > 0 || !fetched.has(file)) await fetch(file, offset)
      yield Buffer.from(fetched.get(file) ?? '', 'base64')
    }
  }
}
