/**
 * Carries out a plan, and undoes it. All files are first written beside their destinations and synced, and only then
 * renamed. So a full disk changes nothing, and after a crash each file is whole, in its old or its new version.
 */
import fs from 'node:fs'
import { dirname } from 'node:path'
import { isDiskFull } from '../../core/disk/disk-space.ts'
import { pacer } from '../../core/disk/file-calls.ts'
import { syncAll } from '../../core/disk/sync.ts'
import { bytesOf } from '../../files/archive/byte-names.ts'
import {
  hasLinkAbove,
  isExecutable,
  parentsOf,
  readChunks,
  stampOf,
  statOf,
  targetIn,
  versionOf
} from '../../files/tree/disk.ts'
import type { Change, Journal } from './journal.ts'
import { type Decision, isWrite, type KeepReason } from './plan.ts'

const FOLDER = 'folder'

type Kept = { action: 'keep'; reason: KeepReason; error?: string }

/** Returns the decisions as they turned out. @throws if the disk is full, or if `signal` aborts */
export async function writePlan(
  plan: readonly Decision[],
  journal: Journal,
  signal?: AbortSignal
): Promise<Decision[]> {
  const writes = plan.filter(isWrite)
  if (writes.length === 0) return [...plan]
  const outcomes = new Map<Decision, Kept | { action: 'same' }>()
  const pending = (): Decision[] => writes.filter((file) => !outcomes.has(file))
  const pause = pacer()
  const forEachPending = async (step: (file: Decision) => Promise<void> | void): Promise<void> => {
    for (const file of pending()) {
      await pause()
      signal?.throwIfAborted()
      try {
        // The disk may have changed since the plan, and on macOS two names of the result may be one file.
        const outcome = await outcomeWithoutWriting(file)
        if (outcome === undefined) await step(file)
        else outcomes.set(file, outcome)
      } catch (error) {
        if (isDiskFull(error)) throw error
        outcomes.set(file, failure(error))
      }
    }
  }

  const neededFolders = new Set(writes.flatMap((file) => foldersFor(file)))
  const newFolders = [...neededFolders].filter((folder) => statOf(folder) === undefined)
  const earlier = new Map(writes.map(({ path }) => [path, journal.changeAt(path)]))
  await journal.record([
    ...newFolders.map((path) => ({ path, before: '', after: FOLDER, isUndone: false })),
    ...writes.filter(({ type }) => type !== 'folder').map((file) => changeOf(file, earlier.get(file.path)))
  ])
  try {
    await forEachPending(async (file) => await stage(file, journal.stagingPath(file.path)))
    const files = pending().filter(({ type }) => type === 'file')
    await sync(files.map(({ path }) => journal.stagingPath(path)))
    const saved: string[] = []
    await forEachPending(({ path, local }) => {
      if (local?.type !== 'file') return
      duplicate(path, journal.savedPath(path))
      saved.push(journal.savedPath(path))
      // A new hard link changes the ctime.
      local.stamp = stampOf(statOf(path))
    })
    await sync([...saved, journal.folder])
    await forEachPending(({ path, type }) => {
      if (type !== 'folder') fs.renameSync(bytesOf(journal.stagingPath(path)), bytesOf(path))
    })
  } finally {
    for (const { path } of writes) removeLeftover(journal.stagingPath(path))
    const emptyFolders = new Set(pending().flatMap(({ path, type }) => (type === 'folder' ? path : [])))
    removeEmptyFolders(newFolders.filter((folder) => !emptyFolders.has(folder)))
  }
  await sync([...new Set([...newFolders, ...writes.map(({ path }) => path)].map((path) => dirname(path)))])
  const unwritten = [...outcomes.keys()].filter(({ type }) => type !== 'folder')
  if (unwritten.length > 0)
    await journal.record(unwritten.map((file) => earlier.get(file.path) ?? { ...changeOf(file), isUndone: true }))
  return plan.map((file) => ({ ...file, ...outcomes.get(file) }))
}

function foldersFor({ path, type }: Decision): string[] {
  return type === 'folder' ? [...parentsOf(path), path] : parentsOf(path)
}

/** If the user has deleted an applied file, undoing still leads back to the one that it replaced. */
function changeOf({ path, version, local }: Decision, earlier?: Change): Change {
  const before = local?.version ?? (earlier?.isUndone === false ? earlier.before : '')
  return { path, before, after: version, isUndone: false }
}

async function outcomeWithoutWriting(file: Decision): Promise<Kept | { action: 'same' } | undefined> {
  if (hasLinkAbove(file.path)) return { action: 'keep', reason: 'through-link' }
  const info = statOf(file.path)
  if (stampOf(info) === (file.local?.stamp ?? '') || (file.type === 'folder' && info?.isDirectory())) return undefined
  const version = await versionOf(file.path, info)
  if (version === file.version) return { action: 'same' }
  return version === file.local?.version ? undefined : { action: 'keep', reason: 'changed' }
}

async function stage(file: Decision, staged: string): Promise<void> {
  for (const folder of foldersFor(file)) if (statOf(folder) === undefined) fs.mkdirSync(bytesOf(folder))
  if (file.type === 'folder') return
  removeLeftover(staged)
  const target = targetIn(file.version)
  if (target !== undefined) return fs.symlinkSync(bytesOf(target), bytesOf(staged))
  const fd = fs.openSync(bytesOf(staged), 'wx', file.mode & 0o755)
  try {
    // A program that overwrites a private file leaves it private.
    const replaced = file.local?.type === 'file' ? statOf(file.path) : undefined
    if (replaced !== undefined) fs.fchmodSync(fd, withExecutableBit(replaced.mode & 0o777, isExecutable(file.mode)))
    await readChunks(file.from, (chunk) => fs.writeFileSync(fd, chunk))
    // Programs choose the newest checkpoint by its time.
    fs.futimesSync(fd, new Date(), Math.min(file.mtimeMs, Date.now()) / 1000)
  } finally {
    fs.closeSync(fd)
  }
}

function withExecutableBit(mode: number, isSet: boolean): number {
  if (isExecutable(mode) === isSet) return mode
  return isSet ? mode | ((mode & 0o444) >> 2) : mode & 0o666
}

export interface Undone {
  path: string
  action: 'restore' | 'remove' | 'keep'
  reason?: KeepReason
  error?: string
}

/** Brings back what was replaced, and removes what was added. A file that has changed since then stays. */
export async function undoChanges(journal: Journal, isDryRun: boolean): Promise<Undone[]> {
  const { changes } = journal
  const undone: Undone[] = []
  for (const change of changes.filter(({ after }) => after !== FOLDER)) {
    const outcome = await undoChange(change, journal, isDryRun).catch(failure)
    if (outcome !== undefined) undone.push({ path: change.path, ...outcome })
  }
  if (isDryRun || changes.length === 0) return undone
  removeEmptyFolders(changes.flatMap(({ path, after }) => (after === FOLDER ? path : [])))
  await sync([...new Set(changes.map(({ path }) => dirname(path)))])
  const kept = new Set(undone.flatMap(({ path, action }) => (action === 'keep' ? path : [])))
  const finished = changes.filter(({ path, after }) =>
    after === FOLDER ? statOf(path) === undefined : !kept.has(path)
  )
  await journal.record(finished.map((change) => ({ ...change, isUndone: true })))
  for (const { path } of finished) removeLeftover(journal.savedPath(path))
  return undone
}

/** Undefined if the change was never made, or is undone already. */
async function undoChange(
  { path, before, after }: Change,
  journal: Journal,
  isDryRun: boolean
): Promise<Omit<Undone, 'path'> | undefined> {
  if (hasLinkAbove(path)) return { action: 'keep', reason: 'through-link' }
  const staged = journal.stagingPath(path)
  if (!isDryRun) removeLeftover(staged)
  const version = await versionOf(path)
  if (version === before) return undefined
  if (version !== after && version !== '') return { action: 'keep', reason: 'changed' }
  if (before === '') {
    if (!isDryRun) fs.unlinkSync(bytesOf(path))
    return { action: 'remove' }
  }
  if (isDryRun) return { action: 'restore' }
  const target = targetIn(before)
  try {
    fs.mkdirSync(bytesOf(dirname(path)), { recursive: true })
    if (target !== undefined) fs.symlinkSync(bytesOf(target), bytesOf(staged))
    else if (duplicate(journal.savedPath(path), staged) === 'copied') await sync([staged])
    fs.renameSync(bytesOf(staged), bytesOf(path))
  } finally {
    removeLeftover(staged)
  }
  return { action: 'restore' }
}

/** A hard link takes no time and no space, but works only within one file system. */
function duplicate(from: string, to: string): 'linked' | 'copied' {
  removeLeftover(to)
  try {
    fs.linkSync(bytesOf(from), bytesOf(to))
    return 'linked'
  } catch {
    const { atime, mtimeMs } = fs.lstatSync(bytesOf(from))
    fs.copyFileSync(bytesOf(from), bytesOf(to), fs.constants.COPYFILE_EXCL | fs.constants.COPYFILE_FICLONE)
    fs.utimesSync(bytesOf(to), atime, mtimeMs / 1000)
    return 'copied'
  }
}

function removeLeftover(path: string): void {
  if (statOf(path) !== undefined && !hasLinkAbove(path)) fs.unlinkSync(bytesOf(path))
}

function removeEmptyFolders(folders: readonly string[]): void {
  for (const folder of folders.toSorted((a, b) => b.length - a.length))
    try {
      if (!hasLinkAbove(folder)) fs.rmdirSync(bytesOf(folder))
    } catch {
      // It has files.
    }
}

/** `syncAll` syncs one file system, and the project, the home and `/tmp` may lie on three. */
async function sync(paths: readonly string[]): Promise<void> {
  for (const [device, group] of Map.groupBy(paths, (path) => statOf(path)?.dev))
    if (device !== undefined) await syncAll(group[0] ?? '', group.map(bytesOf))
}

function failure(error: unknown): Kept {
  const { code, message } = error as NodeJS.ErrnoException
  return { action: 'keep', reason: 'failed', error: code ?? message }
}
