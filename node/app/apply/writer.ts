/** Carries out a plan, and undoes it. */
import fs from 'node:fs'
import { basename, dirname } from 'node:path'
import { bytesOf } from '../../files/archive/byte-names.ts'
import { hasLinkAbove, inodeOf, parentsOf, stampOf, statOf, targetIn, versionOf } from '../../files/tree/disk.ts'
import { createFile, removeLeftover, setTime, syncPaths } from '../../files/tree/writer.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { writeAppends } from './append-writer.ts'
import { undoAppend } from './appends.ts'
import { databasePathOf, journalsOf, openDatabases } from './databases.ts'
import type { Change, Journal } from './journal.ts'
import { isLarge, isSameFile, type LargeFiles, stageFile, tryLink } from './large-files.ts'
import { type Decision, isWrite, type KeepReason } from './plan.ts'
import { ABSENT, carryOut, databasesOf, FOLDER, type Step } from './steps.ts'
import { hasNewerFile, localTimes, timesUntil } from './times.ts'

/** Returns the decisions as they turned out. @throws if the disk is full, or if `signal` aborts */
export async function writePlan(
  plan: readonly Decision[],
  journal: Journal,
  signal?: AbortSignal
): Promise<Decision[]> {
  const writes = plan.filter((file) => isWrite(file) && file.action !== 'append')
  const deleted = new Set(writes.flatMap(({ path, action }) => (action === 'delete' ? path : [])))
  const folders = foldersOf(writes, deleted)
  const times = timesOf(plan, folders, journal)
  const large = journal.largeFiles()
  const inodes = new Map<string, string>()
  const steps = new Map(writes.map((file) => [file, stepOf(file, deleted, inodes, times.get(file.mtimeMs))]))
  const parents = [...folders].map(([path, { isNew, mode, mtimeMs = 0 }]): Step => {
    // The user may have added to the directory since the job did.
    const time = Math.max(times.get(mtimeMs) ?? Date.now(), isNew ? 0 : (statOf(path)?.mtimeMs ?? 0))
    return { path, type: 'folder', version: FOLDER, found: ABSENT, mode, mtimeMs: time }
  })
  const newFolders = parents.filter(({ path }) => folders.get(path)?.isNew)
  const changes = changesOf([...steps.values(), ...newFolders], journal, large)
  const earlier = new Map([...changes.keys()].map((path) => [path, journal.changeAt(path)]))
  if (writes.length > 0) await journal.record([...changes.values()])
  for (const [path, change] of earlier) if (change !== undefined) removeLeftover(journal.stagingPath(path))

  const saved: string[] = []
  const save = async ({ path }: Step, isInResult: boolean): Promise<void> => {
    const file = journal.savedPath(path)
    removeLeftover(file)
    if (!tryLink(path, file) && !isInResult) await copyWithTime(path, file)
    saved.push(path)
  }
  const onSaved = async (): Promise<void> => {
    if (saved.length > 0) await syncPaths([...saved.map((path) => journal.savedPath(path)), journal.folder])
  }
  const emptyFolders = new Set(
    writes.flatMap(({ path, type, action }) => (type === FOLDER && action !== 'delete' ? path : []))
  )
  const outcomes = await carryOut([...steps.values(), ...parents], { journal, large, save, onSaved, signal }).finally(
    () => removeEmptyFolders(newFolders.flatMap(({ path }) => (emptyFolders.has(path) ? [] : path)))
  )

  const made = new Set([...steps.values()].flatMap((step) => (outcomes.has(step) ? [] : step.path)))
  const unmade = [...steps.values()].flatMap(({ path }) => (made.has(path) ? [] : (changes.get(path) ?? [])))
  if (unmade.length > 0)
    await journal.record(unmade.map((change) => earlier.get(change.path) ?? { ...change, isUndone: true }))
  await mergeWithPrevious(made, journal)
  for (const path of saved.filter((each) => made.has(each)))
    if (journal.changeAt(path)?.returnedTo !== undefined || isLarge(statOf(journal.savedPath(path))))
      await large.keepOnly(path, journal.savedPath(path))
  const appended = await writeAppends(plan, times, journal, large)
  await finishUnchanged(plan, times, journal, large)
  return plan.map((file) => ({ ...file, ...(appended.get(file) ?? outcomes.get(steps.get(file) as Step)) }))
}

/** A result that follows the job's own backup is undone with it, in one step. */
async function mergeWithPrevious(paths: ReadonlySet<string>, journal: Journal): Promise<void> {
  const merged = [...paths].flatMap((path) => {
    const { before, after = '', previous } = journal.changeAt(path) ?? {}
    return previous !== undefined && previous.after === before ? { ...previous, after } : []
  })
  if (merged.length > 0) await recordAndDropSaved(merged, journal)
}

/** Deletes the files that were saved for the changes that these replace. Their names depend on the old record. */
async function recordAndDropSaved(changes: readonly Change[], journal: Journal): Promise<void> {
  const saved = changes.map(({ path }) => journal.savedPath(path))
  await journal.record(changes)
  for (const file of saved) removeLeftover(file)
}

/** @param inodes the staged file for each hard-linked file of the result */
function stepOf(file: Decision, deleted: ReadonlySet<string>, inodes: Map<string, string>, mtimeMs?: number): Step {
  const { path, from, version, content, local = ABSENT } = file
  if (file.action === 'delete') return { path, type: 'nothing', version, found: local }
  const base = { path, version, mtimeMs, found: deleted.has(path) ? ABSENT : local }
  const target = targetIn(version)
  if (target !== undefined) return { ...base, type: 'link', target }
  const mode = beforeUmask(file.mode)
  if (file.type === 'folder') return { ...base, type: 'folder', mode }
  const create = async (staged: string): Promise<void> => {
    const replaced = base.found === ABSENT ? undefined : statOf(path)
    if (content !== undefined) return writeAndClose(createFile(staged, mode, replaced), content)
    const inode = inodeOf(from)
    const twin = inodes.get(inode ?? '')
    if (twin !== undefined && tryLink(twin, staged)) return
    if (await stageFile(from, staged, mode, replaced))
      step.moved = { from, version, mode: file.mode & 0o777, mtimeMs: file.mtimeMs }
    if (inode !== undefined) inodes.set(inode, staged)
  }
  const step: Step = { ...base, type: 'file', create }
  return step
}

function writeAndClose(fd: number, content: Buffer): void {
  try {
    fs.writeFileSync(fd, content)
  } finally {
    fs.closeSync(fd)
  }
}

/** Jobs run with the umask 022. A mode that is stricter than that was the program's choice. */
function beforeUmask(mode: number): number {
  return (mode & 0o755) | ((mode & 0o644) === 0o644 ? 0o022 : 0)
}

interface Folder {
  isNew: boolean
  mode?: number
  mtimeMs?: number
}

/** The directories that these writes create or add to, with the mode and the time that they have in the result. */
function foldersOf(writes: readonly Decision[], deleted: ReadonlySet<string>): Map<string, Folder> {
  const folders = new Map<string, Folder>()
  const seen = new Set<string>()
  for (const file of writes.filter(({ action }) => action !== 'delete'))
    for (let { path, from } = file; !seen.has(dirname(path)); ) {
      path = dirname(path)
      from = basename(dirname(from)) === basename(path) ? dirname(from) : ''
      seen.add(path)
      const isNew = statOf(path) === undefined || [...parentsOf(path), path].some((each) => deleted.has(each))
      const returned = from === '' ? undefined : statOf(from)
      if (returned?.isDirectory() === true)
        folders.set(path, { isNew, mode: beforeUmask(returned.mode), mtimeMs: returned.mtimeMs })
      else if (isNew) folders.set(path, { isNew })
      if (!isNew) break
    }
  return folders
}

function timesOf(
  plan: readonly Decision[],
  folders: ReadonlyMap<string, Folder>,
  journal: Journal
): Map<number, number> {
  const files = plan.filter(({ from, action }) => from !== '' && action !== 'keep')
  const arrivedAtMs = files.reduce((latest, file) => Math.max(latest, file.arrivedAtMs ?? 0), 0)
  const times = [...files, ...folders.values()].flatMap(({ mtimeMs }) => mtimeMs ?? [])
  return localTimes(times, journal.submission?.submittedAt ?? 0, Math.min(arrivedAtMs || Infinity, Date.now()))
}

/** A path that is deleted and then added has one change. */
function changesOf(steps: readonly Step[], journal: Journal, large: LargeFiles): Map<string, Change> {
  const changes = new Map<string, Change>()
  for (const { path, version, found } of steps.toSorted(
    (a, b) => Number(a.version !== '') - Number(b.version !== '')
  )) {
    const earlier = changes.get(path) ?? journal.changeAt(path)
    const moved = large.movedTo(path)
    // If the user has deleted an applied file, undoing still leads back to the one that it replaced.
    if (found.version === '' && earlier?.isUndone === false && earlier.appended === undefined)
      changes.set(path, { ...earlier, after: version })
    else
      changes.set(path, {
        path,
        before: found.version,
        after: version,
        isUndone: false,
        ...(found.version === FOLDER && { mode: statOf(path)?.mode }),
        ...(earlier?.isUndone === false && { previous: earlier }),
        // It repeats the earlier change, which may have been interrupted.
        ...(earlier?.before === found.version && { returnedTo: earlier.returnedTo, previous: earlier.previous }),
        ...(moved?.version === found.version && { returnedTo: moved.from })
      })
  }
  return changes
}

/** A file of the project that the job wrote again with the same content gets only its time. */
async function finishUnchanged(
  plan: readonly Decision[],
  times: ReadonlyMap<number, number>,
  journal: Journal,
  large: LargeFiles
): Promise<void> {
  const project = journal.submission?.project
  for (const { path, from, action, type, local, version, mode, mtimeMs, isTouched } of plan) {
    const info = action === 'same' && type === 'file' ? statOf(path) : undefined
    if (info === undefined || local?.version !== version || stampOf(info) !== local.stamp || hasLinkAbove(path))
      continue
    const isOwn = isTouched === true && project !== undefined && isWithin(path, project)
    const isApplied = journal.changeAt(path)?.isUndone === false
    const time = times.get(mtimeMs) ?? info.mtimeMs
    if (isOwn && !isApplied && !local.isChanged && Math.abs(time - info.mtimeMs) > 0.002) setTime(path, time)
    // An apply has died before it left the link.
    if (isLarge(info) && isSameFile(path, from))
      await large.leaveLinks(new Map([[path, { from, version, mode: mode & 0o777, mtimeMs }]]))
  }
}

export interface Undone {
  path: string
  action: 'restore' | 'remove' | 'keep'
  reason?: KeepReason
  error?: string
}

/** Brings back what was replaced or deleted, and removes what was added. A file that has changed since then stays. */
export async function undoChanges(journal: Journal, isDryRun: boolean): Promise<Undone[]> {
  const changes = journal.changes.toSorted((a, b) => a.path.length - b.path.length)
  const undone = new Map<string, Omit<Undone, 'path'>>()
  const removed = new Set<string>()
  let steps: Step[] = []
  for (const change of changes) {
    const { path, before, after, appended } = change
    const isFreed = parentsOf(path).some((parent) => removed.has(parent))
    if (!isDryRun) removeLeftover(journal.stagingPath(path))
    const info = isFreed ? undefined : statOf(path)
    const isBehindLink = !isFreed && hasLinkAbove(path)
    let version = isBehindLink ? 'unknown' : ''
    if (info !== undefined && !isBehindLink) version = await versionOf(path, info).catch(() => 'unreadable')
    if (version === before) continue
    if (appended !== undefined && (await undoAppend(change, appended, isDryRun).catch(() => false))) {
      undone.set(path, { action: 'restore' })
      continue
    }
    if (appended !== undefined || (version !== after && version !== '')) {
      undone.set(path, { action: 'keep', reason: isBehindLink ? 'through-link' : 'changed' })
      continue
    }
    undone.set(path, { action: before === '' ? 'remove' : 'restore' })
    const found = { version, stamp: stampOf(info) }
    const isRemoved = version !== '' && (before === '' || before === FOLDER || version === FOLDER)
    if (isRemoved) steps.push({ path, type: 'nothing', version: '', found })
    if (isRemoved && version !== FOLDER) removed.add(path)
    if (before !== '') steps.push(restoringStep(change, isRemoved ? ABSENT : found, journal))
  }
  const databases = databasesOf(steps)
  const open = await openDatabases([...databases])
  const isTorn = (database: string): boolean =>
    [database, ...journalsOf(database)].some((path) => undone.get(path)?.action === 'keep') ||
    journalsOf(database).some((path) => !undone.has(path) && (statOf(path)?.size ?? 0) > 0)
  const kept = new Set([...databases].filter((database) => open.includes(database) || isTorn(database)))
  for (const { path } of steps.filter((step) => kept.has(databasePathOf(step.path))))
    undone.set(path, { action: 'keep', reason: open.includes(databasePathOf(path)) ? 'open' : 'database' })
  steps = steps.filter(({ path }) => !kept.has(databasePathOf(path)))

  if (!isDryRun && changes.length > 0) {
    setRestoredTimes(steps, journal)
    for (const [{ path }, outcome] of await carryOut(steps, { journal, large: journal.largeFiles() }))
      if (outcome.action === 'keep') undone.set(path, outcome)
    const finished = changes.filter(
      ({ path, after }) => undone.get(path)?.action !== 'keep' && !(after === FOLDER && statOf(path)?.isDirectory())
    )
    const reverted = finished.map((change) => change.previous ?? { ...change, isUndone: true })
    await recordAndDropSaved(reverted, journal)
  }
  const files = changes.filter(({ before, after }) => before + after !== FOLDER)
  return files.flatMap(({ path }) => (undone.has(path) ? { path, action: 'keep', ...undone.get(path) } : []))
}

function restoringStep({ path, before, mode, returnedTo }: Change, found: Step['found'], journal: Journal): Step {
  const base = { path, version: before, found }
  const target = targetIn(before)
  if (target !== undefined) return { ...base, type: 'link', target }
  if (before === FOLDER) return { ...base, type: 'folder', mode }
  const saved = journal.savedPath(path)
  const create = async (staged: string): Promise<void> => {
    const from = returnedTo ?? ''
    const returned = statOf(from)
    const isInResult = returned !== undefined && (await versionOf(from, returned).catch(() => '')) === before
    // The saved file may be another name of the result's, and have been edited there.
    const isSaved = statOf(saved) !== undefined && (isInResult || !isSameFile(saved, from))
    if (!isSaved && !isInResult) throw new Error('only the last replaced version of a large file is kept')
    if (isSaved && !tryLink(saved, staged)) await copyWithTime(saved, staged)
    if (isInResult && (isSaved || (await stageFile(from, staged, returned.mode, statOf(path)))))
      step.moved = { from, version: before, mode: returned.mode & 0o777, mtimeMs: returned.mtimeMs }
  }
  const step: Step = { ...base, type: 'file', create, mtimeMs: (statOf(saved) ?? statOf(returnedTo ?? ''))?.mtimeMs }
  return step
}

/**
 * With their old times, the project is as it was before the apply. But a file that has been written since then may have
 * been built from the job's versions, so the restored files must then be newer than it.
 */
function setRestoredTimes(steps: readonly Step[], { submission, recordedAtMs }: Journal): void {
  const files = steps.filter(({ type }) => type === 'file')
  if (files.length === 0 || submission === undefined) return
  if (!hasNewerFile(submission.project, recordedAtMs, new Set(steps.map(({ path }) => path)))) return
  const now = Date.now()
  const times = timesUntil(
    now,
    files.map(({ mtimeMs = 0 }) => now + mtimeMs)
  )
  for (const file of files) file.mtimeMs = times.get(now + (file.mtimeMs ?? 0))
}

async function copyWithTime(from: string, to: string): Promise<void> {
  await fs.promises.copyFile(bytesOf(from), bytesOf(to), fs.constants.COPYFILE_EXCL | fs.constants.COPYFILE_FICLONE)
  setTime(to, statOf(from)?.mtimeMs)
}

function removeEmptyFolders(folders: readonly string[]): void {
  for (const folder of folders.toSorted((a, b) => b.length - a.length))
    try {
      if (!hasLinkAbove(folder)) fs.rmdirSync(bytesOf(folder))
    } catch {
      // It has files.
    }
}
