/** Finds in a job's backup what a lost Ray worker had written. Ray does not rerun the tasks that had finished there. */
import { createReadStream } from 'node:fs'
import { lstat } from 'node:fs/promises'
import { crc32 } from 'node:zlib'
import * as z from 'zod'
import type { Output } from '../../../../protocol/messages/messages.ts'
import { isOriginal, isReturned } from '../../../../protocol/messages/roster.ts'
import type { Gang, GangMember } from '../../../../protocol/requester/job.ts'
import { formerOutputName } from '../../../../protocol/requester/losses.ts'
import { pathIn } from '../../../files/archive/byte-names.ts'
import {
  type BackupObjects,
  byResultPath,
  FIRST_ADDED,
  isStored,
  MemberList,
  readObject,
  resultPathOf,
  type SavedFile,
  totalBytes,
  versionOf
} from '../../../files/storage/backup-list.ts'
import type { Provider } from '../../../files/transfer/output-folder.ts'
import { mayHaveWorked, owesOutput } from '../../member-view.ts'
import { isRayDataFile } from './findings.ts'
import type { MissingFile, ResultFolder } from './folder.ts'

/** A file of each kind that the worker was adding to, and whether that file itself was changing. */
const Activity = z.record(z.string(), z.boolean())

export interface LostWorker extends Provider {
  /** Its number in the backup. */
  number: number
}

/** The workers without an output, including earlier stays of those that joined again. */
export function lostWorkers(gang: Gang, outputs: readonly Output[]): LostWorker[] {
  const workerOf = (member: GangMember, name = member.name): LostWorker => ({
    peer: member.peer,
    name,
    number: isOriginal(member) ? gang.members.findIndex(({ peer }) => peer === member.peer) : FIRST_ADDED + member.index
  })
  const current = gang.members
    .filter(
      (member) => gang.lost?.[member.peer] !== undefined && member.peer !== gang.driver && owesOutput(gang, member)
    )
    .filter((member) => !outputs.some(({ peer }) => peer === member.peer))
    .map((member) => workerOf(member))
  const former = (gang.former ?? [])
    .filter(({ member, loss }) => mayHaveWorked(member, loss) && !isReturned(loss))
    .map(({ member }) => workerOf(member, formerOutputName(member)))
    .filter((worker) => !outputs.some(({ name }) => name === worker.name))
  return [...current, ...former]
}

export interface WorkerBackup {
  /** The files that no other member has returned, by their paths in a result. */
  files: Map<string, SavedFile>
  replaced: string[]
  /** What the backup lacks, or where it lacks the newest files. */
  missing: MissingFile[]
}

export async function readWorkerBackup(
  objects: BackupObjects,
  attempt: number,
  { number }: LostWorker,
  folders: readonly ResultFolder[]
): Promise<WorkerBackup> {
  const {
    files = {},
    replaced = [],
    leftOut = {}
  } = (await readObject(objects, `index/${attempt}/${number}`, MemberList)) ?? {}
  const notes = folders.flatMap((folder) => folder.notes)
  const settled = new Set(notes.flatMap((note) => [...Object.values(note.unchanged), ...note.replaced]))
  const isReturnedByOthers = (path: string): boolean => folders.some(({ paths }) => paths.has(resultPathOf(path)))
  const own: Record<string, SavedFile> = {}
  const missing = Object.keys(leftOut)
  for (const [path, file] of Object.entries(files)) {
    if (settled.has(versionOf(path, file))) continue
    const isTorn = file.open === 'torn'
    const isUsable = isStored(objects, file) && !(isTorn && isReturnedByOthers(path))
    if (isTorn || !isUsable) missing.push(path)
    if (isUsable && !(await hasCopy(folders, resultPathOf(path), totalBytes(objects, [file]), file.crc)))
      own[path] = file
  }
  const ownTops = new Set(Object.keys(own).map(topOf))
  // If the others have all the same files, each member has downloaded them.
  const active = Object.entries((await readObject(objects, `activity/${attempt}/${number}`, Activity)) ?? {})
    .filter(([path, isChanging]) => isChanging || ownTops.has(topOf(path)) || !isReturnedByOthers(path))
    .map(([path]) => path)
  const lost = [...missing.filter((path) => !isReturnedByOthers(path)), ...active]
  return { files: byResultPath(own), replaced, missing: lost.map((path) => ({ path, directory: topOf(path) })) }
}

/** The area and top-level directory of a saved file. */
function topOf(path: string): string {
  return path.split('/').slice(0, -1).slice(0, 2).join('/')
}

/** Whether another member has returned the same file, as after a retried task. */
async function hasCopy(
  folders: readonly ResultFolder[],
  path: string,
  sizeBytes: number,
  crc?: number
): Promise<boolean> {
  for (const { folder } of folders.filter(({ paths }) => paths.has(path))) {
    if (isRayDataFile(path)) return true
    const info = await lstat(pathIn(folder, path))
    if (!info.isFile() || info.size !== sizeBytes) continue
    const found: number = await createReadStream(pathIn(folder, path)).reduce(
      (sum: number, chunk: Buffer) => crc32(chunk, sum),
      0
    )
    if (found === (crc ?? found)) return true
  }
  return false
}
