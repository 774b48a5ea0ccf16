/** Gathers the facts for a plan: what the members returned, and what this machine has in its place. */
import type { Stats } from 'node:fs'
import { basename, delimiter, dirname, join, matchesGlob, relative, resolve } from 'node:path'
import { defaultDataDir, stateDir } from '../../core/config/paths.ts'
import { pacer } from '../../core/disk/file-calls.ts'
import { cacheFolder } from '../../core/disk/user-folders.ts'
import { INSTALLED_IN } from '../../core/installation.ts'
import { ARCHIVE_LIMITS } from '../../files/archive/limits.ts'
import { targetProblem } from '../../files/archive/names.ts'
import { selectEntries } from '../../files/archive/select.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { DATABASE_HEADER, databasePathOf, journalsOf } from './databases.ts'
import {
  linkVersion,
  namesIn,
  parentsOf,
  stampOf,
  startsWith,
  statOf,
  targetOf,
  typeOf,
  versionOf
} from '../../files/tree/disk.ts'
import { Journal } from './journal.ts'
import { LargeFiles } from './large-files.ts'
import { localPathOf, type Places, placesOf } from './places.ts'
import type { Doubt, Facts, Local, Returned } from './plan.ts'
import { fold, MARKERS } from './protection.ts'
import type { JobRecord } from './record.ts'

export interface ResultToApply {
  dataDir: string
  record: JobRecord
  /** The real path of each member's result. */
  folders: readonly string[]
  doubts: readonly Doubt[]
  env: NodeJS.ProcessEnv
  signal?: AbortSignal | undefined
}

export async function survey(result: ResultToApply): Promise<Facts> {
  const { dataDir, record, folders, doubts, env } = result
  const returned: Returned[] = []
  for (const folder of folders) for (const file of await returnedIn(folder, result)) returned.push(file)
  const local = await localEntries(returned, result)
  const searchPath = [record.searchPath, env['PATH'] ?? '']
    .flatMap((variable) => variable.split(delimiter))
    // These mean whichever directory the user is in.
    .filter((folder) => folder !== '' && folder !== '.')
    .map((folder) => resolve(record.workingDir, folder))
  const ownFolders = [dataDir, defaultDataDir(env), stateDir(env), join(cacheFolder(env), 'swarm'), INSTALLED_IN]
  return {
    project: record.project,
    home: record.home,
    searchPath: await realPathsOf(searchPath),
    swarmFolders: [...(await realPathsOf(ownFolders)), record.output, ...folders],
    markers: markersOf(returned, local),
    returned,
    local,
    doubts
  }
}

async function realPathsOf(paths: readonly string[]): Promise<string[]> {
  return await Promise.all([...new Set(paths)].map(async (path) => await realPathOf(path).catch(() => path)))
}

async function returnedIn(folder: string, { dataDir, record, signal }: ResultToApply): Promise<Returned[]> {
  const large = new LargeFiles(dataDir)
  const places = placesOf(folder, record)
  const returned: Returned[] = []
  const names = [...places.keys()]
  const pause = pacer()
  for (const name of names) {
    await pause()
    signal?.throwIfAborted()
    const from = join(folder, name)
    const info = statOf(from)
    const children = info?.isDirectory() === true ? namesIn(from) : []
    for (const child of children) names.push(`${name}/${child}`)
    if (children.length > 0) continue
    const moved = info?.isSymbolicLink() === true ? large.movedFrom(from) : undefined
    if (moved !== undefined) {
      returned.push({ ...moved, path: localPathOf(name, places, record), type: 'file' })
      continue
    }
    const version = await returnedVersion(from, name, places, record).catch(() => '')
    returned.push({
      path: localPathOf(name, places, record),
      from,
      type: info === undefined || version === '' ? 'other' : typeOf(info),
      version,
      mode: info?.mode ?? 0,
      mtimeMs: info?.mtimeMs ?? 0
    })
  }
  return returned
}

/** Empty for a link that leaves the result. A link between two of its areas gets another target. */
async function returnedVersion(from: string, name: string, places: Places, record: JobRecord): Promise<string> {
  if (statOf(from)?.isSymbolicLink() !== true) return await versionOf(from)
  const target = targetOf(from)
  if (targetProblem(name, target) !== undefined) return ''
  const parent = dirname(localPathOf(name, places, record))
  const localTarget = localPathOf(join(dirname(name), target), places, record)
  return linkVersion(resolve(parent, target) === resolve(localTarget) ? target : relative(parent, localTarget) || '.')
}

async function localEntries(returned: readonly Returned[], result: ResultToApply): Promise<Map<string, Local>> {
  const { dataDir, record, signal } = result
  const journal = new Journal(dataDir, record.job)
  const local = new Map<string, Local>()
  let sources: Promise<(path: string) => boolean> | undefined
  const describe = async (path: string, info: Stats): Promise<Local> => {
    const version = await versionOf(path, info).catch(() => 'unreadable')
    // Unlike the modification time, the ctime also shows that a file was moved here. But saving and restoring a file
    // change it too.
    const isChanged = info.ctimeMs > record.submittedAt && journal.changeAt(path)?.before !== version
    return {
      type: version === 'unreadable' ? 'other' : typeOf(info),
      version,
      stamp: stampOf(info),
      isChanged,
      isSource: !info.isDirectory() && (await (sources ??= sourceTest(record.project)))(path),
      isIncluded: (record.included ?? []).some((pattern) => isIncludedBy(pattern, path)),
      isEmpty: info.size === 0,
      isDatabase: info.isFile() && startsWith(path, DATABASE_HEADER),
      isForeign: isInSharedFolder(path, record) && info.uid !== process.getuid?.()
    }
  }
  const addWithParents = async (path: string): Promise<void> => {
    for (const step of [...parentsOf(path), path]) {
      signal?.throwIfAborted()
      const info = local.has(step) ? undefined : statOf(step)
      if (info !== undefined) local.set(step, await describe(step, info))
      if (local.get(step)?.type !== 'folder') break
    }
  }
  for (const { path } of returned) {
    await addWithParents(path)
    const database = databasePathOf(path)
    if (database !== path) await addWithParents(database)
    if (local.get(database)?.isDatabase === true) for (const each of journalsOf(database)) await addWithParents(each)
  }
  return local
}

function isIncludedBy(pattern: string, path: string): boolean {
  if (!pattern.includes('*')) return isWithin(path, pattern)
  return [...parentsOf(path), path].some((step) => matchesGlob(step, pattern))
}

function isInSharedFolder(path: string, { project, home, tmp }: JobRecord): boolean {
  const isNear = (own: string): boolean =>
    isWithin(own, path) || (own !== tmp && isWithin(own, tmp) && isWithin(path, own))
  return isWithin(path, tmp) && path !== tmp && !isNear(project) && !isNear(home)
}

/** If the project cannot be listed, every file of it counts as source. */
async function sourceTest(project: string): Promise<(path: string) => boolean> {
  try {
    const { entries } = await selectEntries(project, { maxEntries: ARCHIVE_LIMITS.maxEntries, isListing: true })
    const uploaded = new Set(entries.map(({ path }) => fold(join(project, path))))
    return (path) => uploaded.has(fold(path))
  } catch {
    return (path) => isWithin(path, project)
  }
}

function markersOf(returned: readonly Returned[], local: ReadonlyMap<string, Local>): string[] {
  const folders = [...local].flatMap(([path, { type }]) => (type === 'folder' ? path : []))
  const existing = folders.flatMap((folder) => MARKERS.map((name) => join(folder, name))).filter(statOf)
  const markerNames = new Set(MARKERS.map(fold))
  const created = new Set(returned.flatMap(({ path }) => [...parentsOf(path), path]))
  return [...existing, ...[...created].filter((path) => markerNames.has(fold(basename(path))))]
}
