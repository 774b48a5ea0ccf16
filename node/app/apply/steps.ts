/** What applying and undoing share: a path is changed only if it is still as it was found, and no database is torn. */
import { dirname } from 'node:path'
import { parentsOf, stampOf, startsWith, statOf, versionOf } from '../../files/tree/disk.ts'
import { type Batch, LinkAboveError, type Write, writeTree } from '../../files/tree/writer.ts'
import { DATABASE_HEADER, databasePathOf, openDatabases } from './databases.ts'
import type { Journal } from './journal.ts'
import { isSameFile, type LargeFiles, type Moved } from './large-files.ts'
import type { KeepReason } from './plan.ts'

export const FOLDER = 'folder'
export const ABSENT = { version: '', stamp: '' }

export type Step = Write & {
  /** The version that the path gets. */
  version: string
  found: { version: string; stamp: string }
  /** Set if the file comes from a result that is to give it up. */
  moved?: Moved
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
  /** Runs for each file that is about to be replaced or removed. */
  save?: (step: Step, isInResult: boolean) => Promise<void>
  /** Runs after the last `save`. */
  onSaved?: () => Promise<void>
  signal?: AbortSignal | undefined
}

/** Returns the outcome of each step that was not made. @throws if the disk is full, or if `signal` aborts */
export async function carryOut(steps: readonly Step[], options: StepOptions): Promise<Map<Step, Outcome>> {
  const { journal, large, save, onSaved, signal } = options
  const moves = new Map<string, Moved>()
  const prepare = async (batch: Batch<Step>): Promise<void> => {
    await batch.forEach(async (step) => void (step.found.version !== '' && (await compare(step))))
    await keepDatabasesWhole(steps, batch)
    await batch.forEach(async (step) => {
      const before = step.found.version === '' ? undefined : statOf(step.path)
      const moved = large.movedTo(step.path)
      const isInResult = moved !== undefined && (await large.giveBack(step.path, step.found.version))
      if (isInResult) moves.set(step.path, moved)
      if (before?.isFile() !== true) return
      await save?.(step, isInResult)
      // A new hard link changes the ctime.
      const after = statOf(step.path)
      if (stampOf(before) === step.found.stamp && after?.ino === before.ino && after.mtimeMs === before.mtimeMs)
        step.found = { ...step.found, stamp: stampOf(after) }
    })
    await onSaved?.()
  }
  // After an interruption, no file may be both the project's and a result's.
  const unshare = async (error: unknown): Promise<never> => {
    const all = [...moves, ...steps.flatMap(({ path, moved }) => (moved === undefined ? [] : [[path, moved] as const]))]
    const shared = all.filter(([path, { from }]) => isSameFile(path, from))
    if (shared.length > 0) await large.leaveLinks(new Map(shared)).catch(() => {})
    throw error
  }
  const outcomes = new Map<Step, Outcome>()
  for (const batch of batchesOf(steps)) {
    const stagingPath = (path: string): string => journal.stagingPath(path)
    const errors = await writeTree(batch, { stagingPath, prepare, makeWay: compare, signal }).catch(unshare)
    for (const step of batch)
      if (errors.has(step)) outcomes.set(step, outcomeOf(errors.get(step)))
      else if (step.moved !== undefined) moves.set(step.path, step.moved)
      else moves.delete(step.path)
  }
  if (moves.size > 0) await large.leaveLinks(moves)
  return outcomes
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
async function compare(step: Step): Promise<void> {
  const info = statOf(step.path)
  if (stampOf(info) === step.found.stamp) return
  const version = await versionOf(step.path, info)
  if (version === step.version) throw new Skipped('same')
  if (version !== step.found.version) throw new Skipped('changed')
  step.found = { version, stamp: stampOf(info) }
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
