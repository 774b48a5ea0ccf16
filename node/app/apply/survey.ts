/** Gathers the facts for a plan: what the members returned, and what this machine has in its place. */
import type { Stats } from 'node:fs'
import { basename, delimiter, dirname, join, relative, resolve } from 'node:path'
import { defaultDataDir, stateDir } from '../../core/config/paths.ts'
import { pacer } from '../../core/disk/file-calls.ts'
import { cacheFolder } from '../../core/disk/user-folders.ts'
import { INSTALLED_IN } from '../../core/installation.ts'
import { TrackedFiles } from '../../files/archive/git-repository.ts'
import { targetProblem } from '../../files/archive/names.ts'
import { realPathOf } from '../../files/data/disk-files.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { CliError } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { findAppend } from './appends.ts'
import { type Baseline, isAsSent, readBaseline, sizeOf } from './baseline.ts'
import { DATABASE_HEADER, databasePathOf, journalsOf } from './databases.ts'
import {
  inodeOf,
  linkVersion,
  namesIn,
  parentsOf,
  stampOf,
  startsWith,
  statOf,
  targetIn,
  targetOf,
  typeOf,
  versionOf
} from '../../files/tree/disk.ts'
import { deletedSinceBackup, deletionOf, deletionsOf, occupiedOf, readRemovals } from './deletions.ts'
import { Journal } from './journal.ts'
import { LargeFiles } from './large-files.ts'
import { readApprovals, readLedger, readWritten, type Written } from './ledger.ts'
import { isCode } from './loading.ts'
import { originsOf } from './moves.ts'
import { Overlaps } from './overlap.ts'
import { entriesOf, localPathOf, type Places, placesOf } from '../../files/transfer/result-places.ts'
import { type Append, type Doubt, type Facts, foldersAbove, type Local, type Overlap, type Returned } from './plan.ts'
import { fold, MARKERS } from './protection.ts'
import { type JobRecord, recentJobs, rootOf, UNDO_MS } from './record.ts'

const MAX_KEPT_FILE_BYTES = 32 * 1024
/** The memory for the content of a result's small files. */
const MAX_KEPT_BYTES = 128 << 20

export interface ResultToApply {
  dataDir: string
  record: JobRecord
  /** The real path of each member's result. */
  folders: readonly string[]
  doubts: readonly Doubt[]
  /** The peers that have run the job. */
  providers: readonly string[]
  /** Whether the user has named this job, so that its version may replace that of a later one. */
  isRequested: boolean
  /** Of some files, finds those that unfinished work reads from this disk. */
  findPinned: (paths: string[]) => Promise<string[]>
  env: NodeJS.ProcessEnv
  signal?: AbortSignal | undefined
}

export async function survey(result: ResultToApply): Promise<Facts> {
  const { dataDir, record, folders, doubts, env } = result
  const baseline = readBaseline(dataDir, record.job)
  const ledger = readLedger(dataDir, rootOf(record))
  const written = readWritten(dataDir, rootOf(record), ledger)
  const journal = new Journal(dataDir, record.job)
  const removals = await readRemovals(folders, record, baseline)
  const found: Found[] = []
  for (const folder of folders) for (const file of await returnedIn(folder, result)) found.push(file)
  const changes = [
    ...found.filter(({ hasEntries }) => !hasEntries),
    ...deletionsOf(removals.deleted, record, baseline, ledger),
    ...Array.from(removals.unrecorded, (path) => deletionOf(path, 'file'))
  ]
  // A provider that could not pack its files returns none, which does not show that the job has deleted them.
  if (changes.length > 0 && journal.isSupersededBy(folders)) {
    checkNotContinued(result)
    for (const file of deletedSinceBackup(changes, journal, record)) changes.push(file)
  }
  const local = await localEntries(changes, result, baseline, written, journal)
  const origins = originsOf(changes, removals, baseline, local)
  const occupied = occupiedOf(changes, removals.remade, { record, baseline, origins })
  // Its entries bring a directory along, but not the attributes of a moved one, nor a new mode.
  const needsEntry = ({ path, mode, hasEntries }: Found): boolean =>
    hasEntries === true && (local.has(path) ? baseline.has(path) && (mode & 0o755) !== 0o755 : origins.has(path))
  // The result may have nothing of a directory that the job has made anew.
  const emptied = [...removals.remade].filter((path) => occupied.has(path) && !found.some((file) => file.path === path))
  const returned = [...changes, ...found.filter(needsEntry), ...emptied.map((path) => deletionOf(path, 'folder'))]
  const existing = returned.flatMap(({ path }) => (local.get(path)?.type === 'file' ? path : []))
  const others = new Overlaps(dataDir, record, ledger)
  const overlaps = new Map<string, Overlap>()
  for (const { path } of returned) {
    const overlap = others.at(path, local)
    if (overlap !== undefined) overlaps.set(path, overlap)
  }
  const isRemoved = ({ path, type }: Returned): boolean =>
    type !== 'folder' && baseline.has(path) && !local.has(path) && ledger.get(path)?.version !== ''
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
    returned: await datedBeforeEdits(returned, record, baseline),
    local,
    appends: await appendsOf(returned, record, { baseline, local, overlaps, written, journal }),
    overlaps,
    origins,
    umask: process.umask(),
    isRequested: result.isRequested,
    doubts,
    tmp: record.tmp,
    codeFolders: codeFoldersOf(local, record, written),
    approvals: readApprovals(dataDir, record, result.providers),
    removed: new Set(result.isRequested ? [] : returned.flatMap((file) => (isRemoved(file) ? file.path : []))),
    occupied,
    unrecorded: removals.unrecorded,
    pinned: new Set(existing.length === 0 ? [] : await result.findPinned(existing)),
    hardLinked: hardLinkedOf(existing, baseline)
  }
}

interface Known extends Pick<Facts, 'local' | 'overlaps'> {
  baseline: Baseline
  written: ReadonlyMap<string, Written>
  journal: Journal
}

async function appendsOf(
  returned: readonly Returned[],
  { submittedAt, settledAt }: JobRecord,
  { baseline, local, overlaps, written, journal }: Known
): Promise<Map<string, Append>> {
  const appends = new Map<string, Append>()
  // Without its journal, nothing shows that the job's rows have arrived.
  if (settledAt !== undefined && Date.now() - submittedAt > UNDO_MS) return appends
  for (const file of returned) {
    const { path } = file
    const sent = baseline.get(path)
    const here = local.get(path)
    if (sent === undefined || file.type !== 'file' || file.from === '' || here?.type !== 'file') continue
    if (local.get(databasePathOf(path))?.isDatabase === true || overlaps.get(path)?.isRewrittenLater === true) continue
    // The user has copied the job's version, or made it here too.
    if (here.version === file.version && !overlaps.has(path)) continue
    // Two jobs may write a large file anew, with the same beginning.
    if (
      sent.version === undefined &&
      sent.isInherited !== true &&
      here.isChanged &&
      here.isReturned &&
      written.get(path)?.isAppend !== true
    )
      continue
    const change = journal.changeAt(path)
    const append = await findAppend(file, sent, change?.isUndone === false ? change : undefined).catch(() => undefined)
    if (append !== undefined) appends.set(path, append)
  }
  return appends
}

function hardLinkedOf(returned: readonly string[], baseline: Baseline): Set<string> {
  const linked = returned.filter((path) => baseline.has(path) && inodeOf(path) !== undefined)
  if (linked.length === 0) return new Set()
  const paths = new Set(returned)
  const others = new Set([...baseline.keys()].flatMap((path) => (paths.has(path) ? [] : (inodeOf(path) ?? []))))
  return new Set(linked.filter((path) => others.has(inodeOf(path) ?? '')))
}

async function realPathsOf(paths: readonly string[]): Promise<string[]> {
  return await Promise.all([...new Set(paths)].map(async (path) => await realPathOf(path).catch(() => resolve(path))))
}

type Found = Returned & { hasEntries?: boolean }

async function returnedIn(folder: string, { dataDir, record, folders, signal }: ResultToApply): Promise<Found[]> {
  const large = new LargeFiles(dataDir)
  const places = placesOf(folder, record)
  const returned: Found[] = []
  const pause = pacer()
  let roomBytes = Math.floor(MAX_KEPT_BYTES / folders.length)
  for (const { name, path, from, info, hasEntries } of entriesOf(folder, record)) {
    await pause()
    signal?.throwIfAborted()
    const moved = info?.isSymbolicLink() === true ? large.movedFrom(from) : undefined
    if (moved !== undefined) {
      returned.push({ ...moved, path, type: 'file', arrivedAtMs: info?.ctimeMs })
      continue
    }
    const isKept = info?.nlink === 1 && info.size <= Math.min(MAX_KEPT_FILE_BYTES, roomBytes)
    const { version, content } =
      info?.isSymbolicLink() === true
        ? { version: await returnedLinkVersion(from, name, places, record).catch(() => ''), content: undefined }
        : await readReturned(from, info, isKept)
    roomBytes -= content?.length ?? 0
    returned.push({
      path,
      from,
      type: info === undefined || version === '' ? 'other' : typeOf(info),
      version,
      mode: info?.mode ?? 0,
      mtimeMs: info?.mtimeMs ?? 0,
      arrivedAtMs: info?.ctimeMs,
      content,
      hasEntries
    })
  }
  return returned
}

/** The version is empty if the file cannot be read. */
async function readReturned(
  from: string,
  info: Stats | undefined,
  isKept: boolean
): Promise<Pick<Returned, 'version' | 'content'>> {
  const chunks: Buffer[] = []
  const version = await versionOf(from, info, (chunk) => chunks.push(chunk)).catch(() => '')
  return { version, content: isKept && chunks.length === 1 ? chunks[0] : undefined }
}

/** A later job has done the work since the backup again, so the newer files would repeat it. */
function checkNotContinued({ dataDir, record, folders }: ResultToApply): void {
  const [latest] = recentJobs(dataDir, record.project)
  if (latest === undefined || latest === record.job) return
  throw new CliError(
    ExitCode.badResult,
    'ERR_APPLY_CONTINUED',
    `${latest} has continued from the backup of ${record.job}, whose newer files no longer fit the project`,
    `copy what you need from ${folders.join(' and ')}`
  )
}

/**
 * The job has not seen what the user edited while it waited or ran. Its files must be older than that edit, in their
 * own order, or `make` would take them for current.
 */
async function datedBeforeEdits(returned: Returned[], record: JobRecord, baseline: Baseline): Promise<Returned[]> {
  const { submittedAt } = record
  const newestAt = returned.reduce((newest, { mtimeMs }) => Math.max(newest, mtimeMs), submittedAt)
  if (newestAt === submittedAt) return returned
  const paths = new Set(returned.map(({ path }) => path))
  let editedAt = Infinity
  const pause = pacer()
  for (const [path, { isInherited }] of baseline) {
    await pause()
    const info = paths.has(path) || isInherited === true ? undefined : statOf(path)
    if (info?.isFile() === true && info.mtimeMs > submittedAt) editedAt = Math.min(editedAt, info.mtimeMs)
  }
  if (editedAt > newestAt) return returned
  const scale = (editedAt - submittedAt) / (newestAt - submittedAt) / 2
  return returned.map((file) => ({
    ...file,
    mtimeMs: Math.min(file.mtimeMs, submittedAt + (file.mtimeMs - submittedAt) * scale)
  }))
}

/** Empty for a link that leaves the result. A link between two of its areas gets another target. */
async function returnedLinkVersion(from: string, name: string, places: Places, record: JobRecord): Promise<string> {
  const target = targetOf(from)
  if (targetProblem(name, target) !== undefined) return ''
  const parent = dirname(localPathOf(name, places, record))
  const localTarget = localPathOf(join(dirname(name), target), places, record)
  return linkVersion(resolve(parent, target) === resolve(localTarget) ? target : relative(parent, localTarget) || '.')
}

async function localEntries(
  returned: readonly Returned[],
  { record, signal }: ResultToApply,
  baseline: Baseline,
  written: ReadonlyMap<string, Written>,
  journal: Journal
): Promise<Map<string, Local>> {
  const tracked = new TrackedFiles(record.project)
  const local = new Map<string, Local>()
  const describe = async (path: string, info: Stats): Promise<Local> => {
    const stamp = stampOf(info)
    const sent = baseline.get(path)
    const own = written.get(path)
    const version = own?.stamp === stamp ? own.version : await versionOf(path, info).catch(() => 'unreadable')
    const change = journal.changeAt(path)
    // An interrupted apply has not reached the ledger.
    const isReturned = [own?.version, own?.earlier, change?.isUndone === false && change.after].includes(version)
    // Of a file that the job did not get, only the ctime is known. It also shows that a file was moved here.
    const isAsSubmitted = sent === undefined ? info.ctimeMs <= record.submittedAt : isAsSent(sent, info, version)
    const isRestored = change?.before === version
    const isFile = !info.isDirectory()
    const isChanged = isFile && !isAsSubmitted && !isRestored
    return {
      type: version === 'unreadable' ? 'other' : typeOf(info),
      version,
      stamp,
      mode: info.mode,
      isChanged,
      isEdited: isChanged && !isReturned,
      wasSentWithContent: sent !== undefined && (sizeOf(sent) > 0 || sent.isInherited === true),
      sentMode: sent?.mode,
      sentVersion: sent && (sent.version ?? ''),
      isTracked: isFile && isWithin(path, record.project) && (await tracked.has(relative(record.project, path))),
      isReturned,
      isEmpty: info.size === 0,
      isDatabase: info.isFile() && startsWith(path, DATABASE_HEADER),
      isForeign: isInSharedFolder(path, record) && info.uid !== process.getuid?.()
    }
  }
  const absent = new Set<string>()
  const addWithParents = async (path: string): Promise<void> => {
    for (const step of [...parentsOf(path), path]) {
      signal?.throwIfAborted()
      const info = local.has(step) || absent.has(step) ? undefined : statOf(step)
      if (info !== undefined) local.set(step, await describe(step, info))
      else if (!local.has(step)) absent.add(step)
      if (local.get(step)?.type !== 'folder') break
    }
  }
  for (const { path, version } of returned) {
    await addWithParents(path)
    const target = targetIn(version)
    if (target !== undefined) await addWithParents(resolve(dirname(path), target))
    const database = databasePathOf(path)
    if (database !== path) await addWithParents(database)
    if (local.get(database)?.isDatabase === true) for (const each of journalsOf(database)) await addWithParents(each)
  }
  return local
}

function codeFoldersOf(
  local: ReadonlyMap<string, Local>,
  { project, workingDir }: JobRecord,
  written: ReadonlyMap<string, Written>
): Set<string> {
  const hasHerCode = (folder: string): boolean => {
    try {
      return namesIn(folder).some((name) => isCode(name) && !written.has(join(folder, name)))
    } catch {
      return true
    }
  }
  const others = [...local].flatMap(([path, { type }]) =>
    type === 'folder' && !isWithin(workingDir, path) && !basename(path).startsWith('.') ? path : []
  )
  const working = [...parentsOf(workingDir), workingDir].filter((folder) => isWithin(folder, project))
  return new Set([...working, ...others.filter(hasHerCode)])
}

function isInSharedFolder(path: string, { project, home, tmp }: JobRecord): boolean {
  const isNear = (own: string): boolean =>
    isWithin(own, path) || (own !== tmp && isWithin(own, tmp) && isWithin(path, own))
  return isWithin(path, tmp) && path !== tmp && !isNear(project) && !isNear(home)
}

function markersOf(returned: readonly Returned[], local: ReadonlyMap<string, Local>): string[] {
  const folders = [...local].flatMap(([path, { type }]) => (type === 'folder' ? path : []))
  const existing = folders.flatMap((folder) => MARKERS.map((name) => join(folder, name))).filter(statOf)
  const paths = returned.map(({ path }) => path)
  const markerNames = new Set(MARKERS.map(fold))
  const created = new Set([...foldersAbove(paths), ...paths])
  return [...existing, ...[...created].filter((path) => markerNames.has(fold(basename(path))))]
}
