/** Brings back what an apply has replaced or deleted, and removes what it has added. A file that has changed since stays. */
import { hasLinkAbove, parentsOf, stampOf, statOf, targetIn, versionOf } from '../../files/tree/disk.ts'
import { removeLeftover } from '../../files/tree/writer.ts'
import { undoAppend } from './appends.ts'
import { databasePathOf, journalsOf, openDatabases } from './databases.ts'
import { setMode } from './in-place-writer.ts'
import type { Change, Journal } from './journal.ts'
import { copyWithTime, isSameFile, stageFile, tryLink } from './large-files.ts'
import type { KeepReason } from './plan.ts'
import { ABSENT, carryOut, databasesOf, FOLDER, type Step } from './steps.ts'
import { hasNewerFile, timesUntil } from './times.ts'

export interface Undone {
  path: string
  action: 'restore' | 'remove' | 'keep'
  reason?: KeepReason
  error?: string
}

/** The undoing of one change. */
interface Reversal {
  change: Change
  /** Undefined if the path is already as it was before. */
  undone?: Omit<Undone, 'path'>
  steps: Step[]
}

export async function undoChanges(journal: Journal, isDryRun: boolean): Promise<Undone[]> {
  const reversals: Reversal[] = []
  /** The files and links that go. What lies below their paths was reached through them, or does not exist. */
  const removed = new Set<string>()
  for (const change of journal.changes.toSorted((a, b) => a.path.length - b.path.length)) {
    const isFreed = parentsOf(change.path).some((parent) => removed.has(parent))
    const reversal = await reversalOf(change, isFreed, journal, isDryRun)
    if (reversal.steps.some(({ type, found }) => type === 'nothing' && found.version !== FOLDER))
      removed.add(change.path)
    reversals.push(reversal)
  }
  await keepDatabasesWhole(reversals)
  if (!isDryRun && reversals.length > 0) await reverse(reversals, journal)
  return reversals.flatMap(({ change: { path, before, after }, undone }) =>
    undone === undefined || before + after === FOLDER ? [] : { path, ...undone }
  )
}

async function reversalOf(change: Change, isFreed: boolean, journal: Journal, isDryRun: boolean): Promise<Reversal> {
  const { path, before, after, appended, mode } = change
  if (!isDryRun) removeLeftover(journal.stagingPath(path))
  const keep = (reason: KeepReason): Reversal => ({ change, undone: { action: 'keep', reason }, steps: [] })
  if (!isFreed && hasLinkAbove(path)) return keep('through-link')
  const info = isFreed ? undefined : statOf(path)
  const version = info === undefined ? '' : await versionOf(path, info).catch(() => 'unreadable')
  if (appended !== undefined || (before === after && mode !== undefined)) {
    const action = await reverseInPlace(change, version, isDryRun).catch(() => 'keep' as const)
    return action === 'keep' ? keep('changed') : { change, ...(action && { undone: { action } }), steps: [] }
  }
  if (version === before) return { change, steps: [] }
  if (version !== after && version !== '') return keep('changed')
  const found = { version, stamp: stampOf(info) }
  const isRemoved = version !== '' && (before === '' || before === FOLDER || version === FOLDER)
  const steps: Step[] = isRemoved ? [{ path, type: 'nothing', version: '', found }] : []
  if (before !== '') steps.push(restoringStep(change, isRemoved ? ABSENT : found, journal))
  return { change, undone: { action: before === '' ? 'remove' : 'restore' }, steps }
}

/** An append and a new mode are undone at once. Undefined if there is nothing to do. */
async function reverseInPlace(
  change: Change,
  version: string,
  isDryRun: boolean
): Promise<Undone['action'] | undefined> {
  const { path, before, appended, mode } = change
  const hasOtherMode = mode !== undefined && mode !== statOf(path)?.mode
  if (version === before && !hasOtherMode) return undefined
  if (version !== before && appended === undefined) return 'keep'
  // The mode comes first, because it may give the right to write.
  if (hasOtherMode && !isDryRun) setMode(path, mode)
  return version === before || (appended !== undefined && (await undoAppend(change, appended, isDryRun)))
    ? 'restore'
    : 'keep'
}

async function keepDatabasesWhole(reversals: readonly Reversal[]): Promise<void> {
  const databases = databasesOf(reversals.flatMap(({ steps }) => steps))
  const open = await openDatabases([...databases])
  const actions = new Map(reversals.map(({ change, undone }) => [change.path, undone?.action]))
  const isTorn = (database: string): boolean =>
    [database, ...journalsOf(database)].some((path) => actions.get(path) === 'keep') ||
    journalsOf(database).some((path) => actions.get(path) === undefined && (statOf(path)?.size ?? 0) > 0)
  for (const reversal of reversals) {
    const database = databasePathOf(reversal.change.path)
    if (reversal.steps.length === 0 || !databases.has(database)) continue
    if (!open.includes(database) && !isTorn(database)) continue
    reversal.undone = { action: 'keep', reason: open.includes(database) ? 'open' : 'database' }
    reversal.steps = []
  }
}

async function reverse(reversals: readonly Reversal[], journal: Journal): Promise<void> {
  const steps = reversals.flatMap((reversal) => reversal.steps)
  setRestoredTimes(steps, journal)
  await carryOut(steps, { journal, large: journal.largeFiles(), isUndoable: false })
  for (const reversal of reversals)
    for (const { outcome } of reversal.steps) if (outcome?.action === 'keep') reversal.undone = outcome
  const finished = reversals.filter(
    ({ change: { path, before, after }, undone }) =>
      undone?.action !== 'keep' && !(after === FOLDER && before !== FOLDER && statOf(path)?.isDirectory())
  )
  await journal.revise(finished.map(({ change }) => change.previous ?? { ...change, isUndone: true }))
}

function restoringStep({ path, before, mode, returnedTo }: Change, found: Step['found'], journal: Journal): Step {
  const base = { path, version: before, found }
  const target = targetIn(before)
  if (target !== undefined) return { ...base, type: 'link', target }
  if (before === FOLDER)
    return { ...base, type: 'folder', mode, origin: mode === undefined ? undefined : { path, mode: mode & 0o7777 } }
  const saved = journal.savedPath(path)
  const create = async (staged: string): Promise<void> => {
    const from = returnedTo ?? ''
    const returned = statOf(from)
    const isInResult = returned !== undefined && (await versionOf(from, returned).catch(() => '')) === before
    // The saved file may be another name of the result's, and have been edited there.
    const isSaved = statOf(saved) !== undefined && (isInResult || !isSameFile(saved, from))
    if (!isSaved && !isInResult) throw new Error('only the last replaced version of a large file is kept')
    const isLinked = isSaved && tryLink(saved, staged)
    if (isSaved && !isLinked) await copyWithTime(saved, staged)
    const model = isSaved ? saved : path
    const modelMode = isLinked ? undefined : statOf(model)?.mode
    if (modelMode !== undefined) step.origin = { path: model, mode: modelMode & 0o777 }
    if (isInResult && (isSaved || (await stageFile(from, staged, returned.mode))))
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
