/** Carries out a plan. Each file is recorded in the journal, written, and recorded again if that went another way. */
import fs from 'node:fs'
import { hasLinkAbove, inodeOf, stampOf, statOf, targetIn } from '../../files/tree/disk.ts'
import { createFile, removeLeftover, setTime } from '../../files/tree/writer.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { type Folder, foldersAboveWrites, removeEmptyFolders } from './folders.ts'
import { writeInPlace } from './in-place-writer.ts'
import type { Change, Journal } from './journal.ts'
import { isLarge, isSameFile, type LargeFiles, PRIVATE_MODE, stageFile, tryLink } from './large-files.ts'
import { beforeUmask } from './modes.ts'
import type { Decision } from './plan.ts'
import { ABSENT, carryOut, FOLDER, type Step } from './steps.ts'
import { localTimes } from './times.ts'

const STAGED: ReadonlyArray<Decision['action']> = ['add', 'replace', 'delete']

/** The local time for each time in the result. */
type Times = ReadonlyMap<number, number>

/** Returns the decisions as they turned out. @throws if the disk is full, or if `signal` aborts */
export async function writePlan(
  plan: readonly Decision[],
  journal: Journal,
  signal?: AbortSignal
): Promise<Decision[]> {
  const large = journal.largeFiles()
  const writes = plan.filter(({ action }) => STAGED.includes(action))
  const folders = foldersAboveWrites(writes)
  const times = timesOf(plan, folders, journal)
  const stepOf = stepsOf(writes, times, !journal.isContinued)
  const steps = [...stepOf.values()]
  const folderSteps = folders.map((folder) => folderStep(folder, times))
  const newFolders = folderSteps.filter((_, at) => folders[at]?.isNew)

  const earlier = await recordIntent([...steps, ...newFolders], journal, large)
  try {
    await carryOut([...steps, ...folderSteps], { journal, large, isUndoable: true, signal })
  } finally {
    removeEmptyFolders(folders, writes)
  }
  await recordOutcome(steps, earlier, journal, large)

  const inPlace = await writeInPlace(plan, times, journal, large)
  for (const file of plan) if (file.action === 'same') await finishUnchanged(file, times, journal, large)
  return plan.map((file) => ({ ...file, ...(inPlace.get(file) ?? stepOf.get(file)?.outcome) }))
}

function timesOf(plan: readonly Decision[], folders: readonly Folder[], journal: Journal): Times {
  const files = plan.filter(({ from, action }) => from !== '' && action !== 'keep')
  const arrivedAtMs = files.reduce((latest, file) => Math.max(latest, file.arrivedAtMs ?? 0), 0)
  const times = [...files, ...folders].flatMap(({ mtimeMs }) => mtimeMs ?? [])
  return localTimes(times, journal.submission?.submittedAt ?? 0, Math.min(arrivedAtMs || Infinity, Date.now()))
}

/** @param mayMove whether the result may give up its large files */
function stepsOf(writes: readonly Decision[], times: Times, mayMove: boolean): Map<Decision, Step> {
  const deleted = new Set(writes.flatMap(({ path, action }) => (action === 'delete' ? path : [])))
  const stagedByInode = new Map<string, string>()
  const stepOf = (file: Decision): Step => {
    const { path, version, origin, local = ABSENT } = file
    if (file.action === 'delete') return { path, type: 'nothing', version, found: local }
    const base = { path, version, mtimeMs: times.get(file.mtimeMs), found: deleted.has(path) ? ABSENT : local }
    const target = targetIn(version)
    if (target !== undefined) return { ...base, type: 'link', target }
    if (file.type === 'folder') return { ...base, type: 'folder', origin, mode: newModeOf(file) ?? PRIVATE_MODE }
    const step: Step = {
      ...base,
      type: 'file',
      origin,
      create: (staged) => stage(file, step, staged, { stagedByInode, mayMove })
    }
    return step
  }
  return new Map(writes.map((file) => [file, stepOf(file)]))
}

/** @param stagedByInode the staged file for each hard-linked file of the result */
async function stage(
  file: Decision,
  step: Step,
  staged: string,
  { stagedByInode, mayMove }: { stagedByInode: Map<string, string>; mayMove: boolean }
): Promise<void> {
  const { from, version, content, mtimeMs } = file
  const mode = newModeOf(file)
  if (content !== undefined) return writeAndClose(createFile(staged, mode ?? PRIVATE_MODE), content)
  const inode = inodeOf(from)
  const twin = stagedByInode.get(inode ?? '')
  if (twin !== undefined && tryLink(twin, staged)) return
  if (await stageFile(from, staged, mode, mayMove)) step.moved = { from, version, mode: file.mode & 0o777, mtimeMs }
  if (inode !== undefined) stagedByInode.set(inode, staged)
}

/** Undefined for an entry that takes over the mode of another. */
function newModeOf({ mode, origin }: Decision): number | undefined {
  return origin === undefined ? beforeUmask(mode) : undefined
}

function writeAndClose(fd: number, content: Buffer): void {
  try {
    fs.writeFileSync(fd, content)
  } finally {
    fs.closeSync(fd)
  }
}

function folderStep({ path, isNew, mode = 0o755, mtimeMs = 0 }: Folder, times: Times): Step {
  // The user may have added to the directory since the job did.
  const time = Math.max(times.get(mtimeMs) ?? Date.now(), isNew ? 0 : (statOf(path)?.mtimeMs ?? 0))
  return { path, type: 'folder', version: FOLDER, found: ABSENT, mode: beforeUmask(mode), mtimeMs: time }
}

/** Resolves with what the journal had at each of these paths. */
async function recordIntent(
  steps: readonly Step[],
  journal: Journal,
  large: LargeFiles
): Promise<Map<string, Change | undefined>> {
  const earlier = new Map(steps.map(({ path }) => [path, journal.changeAt(path)]))
  const changes = new Map<string, Change>()
  // A path that is deleted and then added has one change.
  for (const step of steps.toSorted((a, b) => Number(a.version !== '') - Number(b.version !== '')))
    changes.set(step.path, changeOf(step, changes.get(step.path) ?? earlier.get(step.path), large))
  if (changes.size > 0) await journal.record([...changes.values()])
  for (const [path, change] of earlier) if (change !== undefined) removeLeftover(journal.stagingPath(path))
  return earlier
}

function changeOf({ path, version, found }: Step, earlier: Change | undefined, large: LargeFiles): Change {
  // If the user has deleted an applied file, undoing still leads back to the one that it replaced.
  if (found.version === '' && earlier?.isUndone === false && earlier.appended === undefined)
    return { ...earlier, after: version }
  const moved = large.movedTo(path)
  const folder = found.version === FOLDER ? statOf(path) : undefined
  return {
    path,
    before: found.version,
    after: version,
    isUndone: false,
    ...(folder && { mode: folder.mode, owner: { uid: folder.uid, gid: folder.gid } }),
    ...(earlier?.isUndone === false && { previous: earlier }),
    // It repeats the earlier change, which may have been interrupted.
    ...(earlier?.before === found.version && { returnedTo: earlier.returnedTo, previous: earlier.previous }),
    ...(moved?.version === found.version && { returnedTo: moved.from })
  }
}

async function recordOutcome(
  steps: readonly Step[],
  earlier: ReadonlyMap<string, Change | undefined>,
  journal: Journal,
  large: LargeFiles
): Promise<void> {
  const made = new Set(steps.flatMap(({ path, outcome }) => (outcome === undefined ? path : [])))
  const changes = steps.flatMap(({ path }) => journal.changeAt(path) ?? [])
  const unmade = changes.filter(({ path }) => !made.has(path))
  if (unmade.length > 0)
    await journal.record(unmade.map((change) => earlier.get(change.path) ?? { ...change, isUndone: true }))
  // A result that follows the job's own backup is undone with it, in one step.
  const merged = changes.flatMap(({ path, before, after, previous }) =>
    made.has(path) && previous?.after === before ? { ...previous, after } : []
  )
  if (merged.length > 0) await journal.revise(merged)
  for (const { path, saved } of steps) {
    if (saved === undefined || !made.has(path)) continue
    const kept = journal.savedPath(path)
    if (journal.changeAt(path)?.returnedTo !== undefined || isLarge(statOf(kept))) await large.keepOnly(path, kept)
  }
}

/** A file of the project that the job wrote again with the same content gets only its time. */
async function finishUnchanged(file: Decision, times: Times, journal: Journal, large: LargeFiles): Promise<void> {
  const { path, from, type, local, version, mode, mtimeMs, isTouched } = file
  const info = type === 'file' ? statOf(path) : undefined
  if (info === undefined || local?.version !== version || stampOf(info) !== local.stamp || hasLinkAbove(path)) return
  const project = journal.submission?.project
  const isOwn = isTouched === true && project !== undefined && isWithin(path, project)
  const isApplied = journal.changeAt(path)?.isUndone === false
  const time = times.get(mtimeMs) ?? info.mtimeMs
  if (isOwn && !isApplied && !local.isChanged && Math.abs(time - info.mtimeMs) > 0.002) setTime(path, time)
  // An apply has died before it left the link.
  if (isLarge(info) && isSameFile(path, from))
    await large.leaveLinks(new Map([[path, { from, version, mode: mode & 0o777, mtimeMs }]]))
}
