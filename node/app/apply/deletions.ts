/** What a job has deleted, and the directories that must stay because they hold more than it got. */
import { basename, dirname, join, resolve } from 'node:path'
import { readDeleted, REMADE_MARK } from '../../files/transfer/result-notes.ts'
import { type EntryType, hasLinkAbove, namesIn, parentsOf, statOf, typeOf } from '../../files/tree/disk.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import type { Baseline } from './baseline.ts'
import { LITTER } from './folders.ts'
import type { Journal } from './journal.ts'
import type { Written } from './ledger.ts'
import { type Facts, pathsByType, type Returned } from './plan.ts'
import type { JobRecord } from './record.ts'

/** Absolute paths of the upload. */
export interface Removals {
  deleted: Set<string>
  /** The directories that the job has moved or removed, and then made anew. */
  remade: Set<string>
  /** Deleted files that are here, but were not recorded, because they changed or the command was killed meanwhile. */
  unrecorded: Set<string>
}

/** A job can delete only what it has got. */
export async function readRemovals(
  folders: readonly string[],
  { workingDir, project, submittedAt }: JobRecord,
  baseline: Baseline
): Promise<Removals> {
  const removals: Removals = { deleted: new Set(), remade: new Set(), unrecorded: new Set() }
  const mayBeSent = (path: string): boolean => {
    const info = isWithin(path, project) && !isWithin(path, join(project, '.git')) ? statOf(path) : undefined
    return info?.isDirectory() === false && !hasLinkAbove(path) && (baseline.size === 0 || info.ctimeMs > submittedAt)
  }
  for (const folder of folders)
    for (const name of await readDeleted(folder)) {
      const path = resolve(workingDir, name)
      if (baseline.has(path)) removals.deleted.add(path)
      else if (basename(path) === REMADE_MARK && baseline.get(dirname(path))?.version === 'folder')
        removals.remade.add(dirname(path))
      else if (mayBeSent(path)) removals.unrecorded.add(path)
    }
  return removals
}

/** Behind a link, the same path is another file. */
export function deletionsOf(
  deleted: ReadonlySet<string>,
  { job, settledAt }: JobRecord,
  baseline: Baseline,
  ledger: ReadonlyMap<string, Written>
): Returned[] {
  return [...deleted].flatMap((path) => {
    const info = hasLinkAbove(path) ? undefined : statOf(path)
    const wasFolder = baseline.get(path)?.version === 'folder'
    const entry = ledger.get(path)
    // Two jobs may have taken the same file from a directory of tasks, so it counts even if the user has deleted it.
    const isNews = entry?.version === '' ? entry.job !== job : settledAt === undefined && !hasLinkAbove(path)
    if (info === undefined && !wasFolder && isNews) return deletionOf(path, 'file')
    // An earlier apply has already changed its type.
    return info?.isDirectory() === wasFolder ? deletionOf(path, typeOf(info)) : []
  })
}

/** What the job's backup has added to the project, and the job has deleted or renamed afterwards. */
export function deletedSinceBackup(
  returned: readonly Returned[],
  journal: Journal,
  { project }: JobRecord
): Returned[] {
  const { files, folders } = pathsByType(returned)
  return journal.changes.flatMap(({ path, before }) => {
    const info = before === '' && isWithin(path, project) && !hasLinkAbove(path) ? statOf(path) : undefined
    return info === undefined || (info.isDirectory() ? folders : files).has(path) ? [] : deletionOf(path, typeOf(info))
  })
}

export function deletionOf(path: string, type: EntryType): Returned {
  return { path, from: '', type, version: '', mode: 0, mtimeMs: 0 }
}

/**
 * The directories that the job has moved or removed, and that have entries here which the result does not account for.
 * Also the removed directories above them, since a directory moves as a whole. Each has the entries that are its own.
 */
export function occupiedOf(
  returned: readonly Returned[],
  remade: ReadonlySet<string>,
  { record, baseline, origins }: { record: JobRecord; baseline: Baseline } & Pick<Facts, 'origins'>
): Map<string, string[]> {
  const deleted = new Set(returned.flatMap(({ path, from, type }) => (from === '' && type === 'folder' ? path : [])))
  const gone = new Set([
    ...deleted,
    ...[...remade].filter((path) => statOf(path)?.isDirectory() && !hasLinkAbove(path))
  ])
  if (gone.size === 0) return new Map()
  const { files, folders } = pathsByType(returned)
  const moved = new Set(Array.from(origins.values(), ({ path }) => path))
  const unknownAt = (path: string): string[] => {
    const info = statOf(path)
    if (info === undefined || LITTER.includes(basename(path)) || gone.has(path)) return []
    if (info.isDirectory()) return folders.has(path) || baseline.has(path) ? unknownIn(path) : [path]
    if (baseline.has(path)) return []
    // The job may write its own version of an unsent file, but the old one would have moved with its directory.
    const wouldHaveMoved = info.ctimeMs <= record.submittedAt && parentsOf(path).some((each) => moved.has(each))
    return files.has(path) && !wouldHaveMoved ? [] : [path]
  }
  const unknownIn = (folder: string): string[] => namesIn(folder).flatMap((name) => unknownAt(join(folder, name)))
  const occupied = new Map<string, string[]>()
  for (const folder of gone) {
    const unknown = unknownIn(folder)
    if (unknown.length === 0) continue
    occupied.set(folder, unknown)
    for (const parent of parentsOf(folder)) if (gone.has(parent) && !occupied.has(parent)) occupied.set(parent, [])
  }
  return occupied
}
