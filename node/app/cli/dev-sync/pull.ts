/** Brings remote changes into the working directory, when the user asks for them. */
import { randomUUID } from 'node:crypto'
import { chmod, mkdir, rename, rm, symlink, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { bytesOf, pathIn } from '../../../files/archive/byte-names.ts'
import { isCredentialPath } from '../../../files/archive/credentials.ts'
import { IGNORE_FILES } from '../../../files/archive/ignore-rules.ts'
import { ARCHIVE_LIMITS, formatMib } from '../../../files/archive/limits.ts'
import { pathProblem, targetProblem } from '../../../files/archive/names.ts'
import { isTemporary, type LocalTree } from './local-tree.ts'
import type { RemoteTree } from './remote-tree.ts'
import { names, type Sides } from './push.ts'
import { ABSENT, FOLDER, infoOf, isFile, versionOf } from './version.ts'
import { endOfLink } from '../copy/links.ts'

export interface PullRequest {
  /** Relative to the working directory. Empty for all. */
  paths: string[]
  dryRun: boolean
}

export interface Pulled {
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
}

export async function pull(sides: Sides, { paths, dryRun }: PullRequest): Promise<Pulled> {
  const { tree, baseline, remote } = sides
  const isWanted = (path: string): boolean => paths.length === 0 || paths.some((top) => isWithin(top, path))
  const remoteOnly = paths.filter((path) => path !== '' && !tree.entries.has(path))
  const unknown = await remote.ask('missing', remoteOnly)
  const failed = unknown.map((path) => ({ path, reason: 'it does not exist in the session' }))
  const deleted = await remote.ask('missing', [...tree.entries.keys()].filter(isWanted))
  const pulled: Pulled = { files: [], deleted, ignored: [], failed }
  const sizes = new Map<string, number>()
  const changed = (await remote.ask('changed')).filter(([path]) => isWanted(path) && !isTemporary(path))
  for (const top of remoteOnly)
    if (!unknown.includes(top) && !changed.some(([path]) => isWithin(top, path)))
      failed.push({ path: top, reason: 'it is empty, a build product, a cache or in a volume; use swarm job cp' })
  for (const [path, sizeBytes] of changed) {
    const reason = pathProblem(path)
    if (reason !== undefined) failed.push({ path, reason })
    else if (!(await isExcluded(tree, path))) sizes.set(path, sizeBytes)
    else if (paths.includes(path)) failed.push({ path, reason: 'it is excluded from the sync' })
    else pulled.ignored.push(path)
  }
  refuseLarge([...sizes].filter(([path, size]) => size !== tree.entries.get(path)?.sizeBytes))
  const versions = await remote.ask('versions', [...sizes.keys()])
  const links = new Map<string, string>()
  for (const [at, path] of [...sizes.keys()].entries())
    if (versions[at]?.startsWith('l')) links.set(path, versions[at].slice(1))
  for (const [at, [path, sizeBytes]] of [...sizes].entries()) {
    const version = versions[at] ?? ABSENT
    if (version === ABSENT || baseline.possible(path).includes(version)) continue
    try {
      // Otherwise a provider could have this machine send what the user has excluded.
      if (IGNORE_FILES.includes(basename(path).toLowerCase()) && !paths.includes(path))
        throw new Error('it decides what is uploaded, so it is pulled only by name')
      await checkLink(tree, path, links)
      if (!dryRun) await fetchChange(sides, { path, version, sizeBytes })
      pulled.files.push(path)
    } catch (error) {
      failed.push({ path, reason: (error as Error).message })
    }
  }
  await baseline.save()
  pulled.files.sort()
  return pulled
}

/** The local paths that were changed or deleted in the session. Call it after a push. */
export async function diverged({ tree, baseline, remote }: Sides): Promise<string[]> {
  const touched = new Set([...(await remote.ask('touched')), ...baseline.edited()])
  const paths = [...touched].filter((path) => tree.entries.has(path)).toSorted()
  const versions = await remote.ask('versions', paths)
  return paths.filter((path, at) => versions[at] !== tree.version(path))
}

function isWithin(top: string, path: string): boolean {
  return top === '' || `${path}/`.startsWith(`${top}/`)
}

async function isExcluded(tree: LocalTree, path: string): Promise<boolean> {
  if (tree.entries.has(path)) return false
  // Some file systems ignore case.
  if (/(^|\/)\.git(\/|$)/i.test(path) || (await tree.ignores(path))) return true
  return isCredentialPath(path)
}

/** A later `--data` follows links, so none may lead to what the user keeps here. @param links all of this pull */
async function checkLink(tree: LocalTree, path: string, links: ReadonlyMap<string, string>): Promise<void> {
  const target = links.get(path)
  if (target === undefined) return
  const problem = targetProblem(path, target)
  if (problem !== undefined) throw new Error(problem)
  // The other links may fail to arrive.
  for (const incoming of [links, new Map([[path, target]])]) {
    const end = await endOfLink(tree.dir, path, incoming)
    if (end === undefined) throw new Error('it points outside through another link, or in a loop')
    if (end === '.' || isWithin(end, path)) throw new Error('it points to a directory above itself')
    const isUnsynced = !tree.entries.has(end) && infoOf(pathIn(tree.dir, end)) !== undefined
    if (isUnsynced && ((await isExcluded(tree, end)) || (await tree.ignores(end, true))))
      throw new Error('it points to a file that is excluded from the sync')
  }
}

/** They would become part of every later upload. */
function refuseLarge(files: Array<[string, number]>): void {
  const { maxBytes } = ARCHIVE_LIMITS
  if (files.reduce((sum, [, size]) => sum + size, 0) <= maxBytes) return
  const largest = names(files.toSorted((a, b) => b[1] - a[1]).map(([path]) => path))
  throw new Error(`the changes exceed ${formatMib(maxBytes)} (${largest}); name the paths that you want`)
}

async function fetchChange({ tree, baseline, remote }: Sides, change: Change): Promise<void> {
  const { path, version } = change
  const isLink = version.startsWith('l')
  if (!isLink && !isFile(version)) throw new Error('it cannot be read')
  for (let parent = dirname(path); parent !== '.'; parent = dirname(parent))
    if (infoOf(pathIn(tree.dir, parent)) !== undefined && !baseline.is(parent, FOLDER))
      throw new Error(`${parent} is not a synced directory here`)
    else if (infoOf(pathIn(tree.dir, parent))?.isSymbolicLink()) throw new Error(`${parent} is a symlink here`)
  await mkdir(pathIn(tree.dir, dirname(path)), { recursive: true })
  for (let parent = dirname(path); parent !== '.'; parent = dirname(parent)) baseline.confirm(parent, FOLDER)
  const target = pathIn(tree.dir, path)
  const fresh = pathIn(tree.dir, join(dirname(path), `.swarm-dev-${randomUUID()}`))
  try {
    if (isLink) await symlink(bytesOf(version.slice(1)), fresh)
    else {
      await writeFile(fresh, remoteBlocks(remote, change), { flag: 'wx', flush: true })
      const before = infoOf(target)
      const mode = Number((before?.isFile() ? before : infoOf(fresh))?.mode) & 0o666
      await chmod(fresh, version.startsWith('x') ? mode | ((mode & 0o444) >> 2) : mode)
    }
    if ((await versionOf(fresh)) !== version) throw new Error('it changed while it was downloaded')
    if (!baseline.is(path, await versionOf(target))) throw new Error('the local file has changes that are not synced')
    await rename(fresh, target)
    baseline.confirm(path, version)
  } finally {
    tree.needsScan = true
    await rm(fresh, { force: true })
  }
}

async function* remoteBlocks(remote: RemoteTree, { path, sizeBytes }: Change): AsyncGenerator<Buffer> {
  for (let offset = 0; offset < sizeBytes; ) {
    const block = Buffer.from(await remote.ask('read', path, offset), 'base64')
    if (block.length === 0) return
    offset += block.length
    yield block
  }
}
