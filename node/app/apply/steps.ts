/** What applying and undoing share: a path is changed only if it is still as it was found, and no database is torn. */
import { dirname } from 'node:path'
import { type Adoption, copyExtendedAttributes, setOwnerAndMode } from '../../files/tree/attributes.ts'
import { parentsOf, stampOf, startsWith, statOf, versionOf } from '../../files/tree/disk.ts'
import {
  type Batch,
  LinkAboveError,
  removeLeftover,
  syncPaths,
  type Write,
  writeTree
} from '../../files/tree/writer.ts'
import { DATABASE_HEADER, databasePathOf, openDatabases } from './databases.ts'
import { removeLitter } from './folders.ts'
import type { Journal } from './journal.ts'
import { copyWithTime, isSameFile, type LargeFiles, type Moved, tryLink } from './large-files.ts'
import type { KeepReason, Origin } from './plan.ts'

export const FOLDER = 'folder'
export const ABSENT = { version: '', stamp: '' }

/** One change of one path. `carryOut` fills in the optional fields. */
export type Step = Write & {
  /** The version that the path gets. */
  version: string
  found: { version: string; stamp: string }
  /** Set if the new entry takes over the attributes of another. */
  origin?: Origin | undefined
  /** Set if the new file comes from a result that is to give it up. */
  moved?: Moved
  /** Set if the old file has gone back to the result that it came from. */
  givenBack?: Moved
  /** Where the old file was saved. */
  saved?: string
  isSavedAsCopy?: boolean
  /** Set if the step was not made. */
  outcome?: Outcome
}

export type Outcome = { action: 'keep'; reason: KeepReason; error?: string } | { action: 'same' }

export class Skipped extends Error {
  readonly outcome: Outcome

  constructor(reason: KeepReason | 'same') {
    super(reason)
    this.outcome = reason === 'same' ? { action: reason } : { action: 'keep', reason }
  }
}

interface StepOptions {
  journal: Journal
  large: LargeFiles
  /** Whether the journal gets the files that are replaced or removed. */
  isUndoable: boolean
  signal?: AbortSignal | undefined
}

/**
 * Each step is staged, checked, saved, checked again and made. All steps pass one stage before any passes the next, so
 * that one sync serves them all.
 * @throws if the disk is full, or if `signal` aborts
 */
export async function carryOut(steps: readonly Step[], options: StepOptions): Promise<void> {
  const { journal, large, signal } = options
  const stagingPath = (path: string): string => journal.stagingPath(path)
  const hasRemovals = steps.some(isRemoval)
  const makeWay = async (step: Step): Promise<void> => {
    await check(step)
    if (isRemoval(step) && step.found.version === FOLDER) removeLitter(step.path)
  }
  const prepare = async (batch: Batch<Step>): Promise<void> => {
    // A new name that is taken matters here only if it is where a deleted file has gone.
    await batch.forEach(async (step) => void ((step.found.version !== '' || hasRemovals) && (await check(step))))
    await adoptAttributes(batch, journal)
    await keepMovesWhole(batch)
    await keepDatabasesWhole(steps, batch)
    await batch.forEach(async (step) => await release(step, options))
    await keepAttributesOfCopies(batch.writes)
    const saved = batch.writes.flatMap((step) => step.saved ?? [])
    if (saved.length > 0) await syncPaths([...saved, journal.folder])
  }
  try {
    for (const batch of batchesOf(steps))
      for (const [step, error] of await writeTree(batch, { stagingPath, prepare, makeWay, signal }))
        step.outcome = outcomeOf(error)
  } catch (error) {
    // After an interruption, no file may be both the project's and a result's.
    const sharedOf = ({ path, moved, givenBack }: Step): Moved | undefined =>
      [moved, givenBack].find((file) => file !== undefined && isSameFile(path, file.from))
    await leaveLinks(steps, sharedOf, large).catch(() => {})
    throw error
  }
  await leaveLinks(steps, (step) => (step.outcome === undefined ? step.moved : step.givenBack), large)
}

/** Where a file becomes a directory or the reverse, the old entries must go before the new ones can be staged. */
function batchesOf(steps: readonly Step[]): Step[][] {
  const removals = steps.filter(isRemoval)
  const others = steps.filter((step) => !isRemoval(step))
  if (removals.length === 0) return [others]
  const taken = new Set(others.flatMap(({ path, type }) => (type === 'folder' ? [] : path)))
  const needed = new Set(others.map(({ path, type }) => (type === 'folder' ? path : dirname(path))))
  for (const folder of needed) needed.add(dirname(folder))
  const isInTheWay = ({ path }: Step): boolean =>
    needed.has(path) || [...parentsOf(path), path].some((each) => taken.has(each))
  return [removals.filter(isInTheWay), [...removals.filter((step) => !isInTheWay(step)), ...others]]
}

function isRemoval({ type }: Step): boolean {
  return type === 'nothing'
}

/** The disk may have changed since the plan, and on macOS two names of the result may be one file. */
async function check(step: Step): Promise<void> {
  const info = statOf(step.path)
  if (stampOf(info) === step.found.stamp) return
  const version = await versionOf(step.path, info)
  if (version === step.version) throw new Skipped('same')
  if (version !== step.found.version) throw new Skipped('changed')
  step.found = { version, stamp: stampOf(info) }
}

async function adoptAttributes(batch: Batch<Step>, journal: Journal): Promise<void> {
  const adoptions = new Map<Step, Adoption>()
  for (const step of batch.writes)
    if (step.origin !== undefined && !batch.errors.has(step))
      adoptions.set(step, adoptionOf(step, step.origin, journal))
  await copyExtendedAttributes([...adoptions.values()])
  for (const [{ type }, adoption] of adoptions) if (type === 'folder') setOwnerAndMode(adoption)
  await batch.forEach((step) => {
    const adoption = adoptions.get(step)
    // What looks like a move of somebody else's file may be a new file with the same content.
    if (adoption !== undefined && !setOwnerAndMode(adoption) && adoption.from === step.path)
      throw new Skipped('other-owner')
  })
}

/** An origin that was in the way has been removed by now, and is in the journal. */
function adoptionOf({ path, type }: Step, { path: from, mode }: Origin, journal: Journal): Adoption {
  const info = statOf(from)
  if (type !== 'folder')
    return { path: journal.stagingPath(path), from: info?.isFile() === true ? from : journal.savedPath(from), mode }
  const isThere = from !== path && info?.isDirectory() === true
  return { path, from: isThere ? from : '', mode: mode | 0o700, owner: journal.changeAt(from)?.owner }
}

/** The plan does the same for the files that it leaves out. */
async function keepMovesWhole({ errors, forEach }: Batch<Step>): Promise<void> {
  const failed = [...errors].filter(([{ type }, error]) => type === 'file' && outcomeOf(error).action === 'keep')
  const stranded = new Set(failed.map(([{ version }]) => version))
  if (stranded.size === 0) return
  await forEach((step) => {
    if (isRemoval(step) && stranded.has(step.found.version)) throw new Skipped('moved')
  })
}

/** A file that is saved on another file system is a copy, which has only the mode. */
async function keepAttributesOfCopies(steps: readonly Step[]): Promise<void> {
  const copies = steps.flatMap(({ path, saved = '', isSavedAsCopy }): Adoption[] => {
    const mode = isSavedAsCopy === true ? statOf(path)?.mode : undefined
    return mode === undefined ? [] : [{ path: saved, from: path, mode: mode & 0o777 }]
  })
  await copyExtendedAttributes(copies)
  for (const copy of copies) setOwnerAndMode(copy)
}

/** Puts the old file where it outlasts the step: back into the result that it came from, and into the journal. */
async function release(step: Step, { journal, large, isUndoable }: StepOptions): Promise<void> {
  const { path, found } = step
  const before = found.version === '' ? undefined : statOf(path)
  const moved = large.movedTo(path)
  if (moved !== undefined && (await large.giveBack(path, found.version))) step.givenBack = moved
  if (before?.isFile() !== true) return
  if (isUndoable) {
    const saved = journal.savedPath(path)
    removeLeftover(saved)
    step.isSavedAsCopy = !tryLink(path, saved) && step.givenBack === undefined
    if (step.isSavedAsCopy) await copyWithTime(path, saved)
    step.saved = saved
  }
  // A new hard link changes the ctime.
  const after = statOf(path)
  if (stampOf(before) === found.stamp && after?.ino === before.ino && after.mtimeMs === before.mtimeMs)
    step.found = { ...found, stamp: stampOf(after) }
}

/** @param fileOf the file of a result that the step's path now has */
async function leaveLinks(
  steps: readonly Step[],
  fileOf: (step: Step) => Moved | undefined,
  large: LargeFiles
): Promise<void> {
  const moves = new Map<string, Moved>()
  for (const step of steps) {
    const file = fileOf(step)
    if (file !== undefined) moves.set(step.path, file)
  }
  if (moves.size > 0) await large.leaveLinks(moves)
}

/** A program that has a database open would go on writing to the old file, and to the new file's journal. */
async function keepDatabasesWhole(steps: readonly Step[], { errors, forEach }: Batch<Step>): Promise<void> {
  const databases = databasesOf(steps)
  if (databases.size === 0) return
  const open = openDatabases([...databases])
  await open.catch(() => {})
  const kept = [...errors].flatMap(([{ path }, error]) => (outcomeOf(error).action === 'keep' ? path : []))
  const torn = new Set(kept.map(databasePathOf))
  await forEach(async ({ path }) => {
    const database = databasePathOf(path)
    if (!databases.has(database)) return
    if ((await open).includes(database)) throw new Skipped('open')
    if (torn.has(database)) throw new Skipped('database')
  })
}

/** The databases on this machine that these steps would change. */
export function databasesOf(steps: readonly Step[]): Set<string> {
  const paths = steps.flatMap(({ path, found }) =>
    found.version === '' && databasePathOf(path) === path ? [] : databasePathOf(path)
  )
  return new Set([...new Set(paths)].filter((path) => startsWith(path, DATABASE_HEADER)))
}

export function outcomeOf(error: unknown): Outcome {
  if (error instanceof Skipped) return error.outcome
  if (error instanceof LinkAboveError) return { action: 'keep', reason: 'through-link' }
  const { code, message } = error as NodeJS.ErrnoException
  // A directory stays for the files that stay in it.
  if (code === 'ENOTEMPTY') return { action: 'same' }
  return { action: 'keep', reason: 'failed', error: code ?? message }
}
