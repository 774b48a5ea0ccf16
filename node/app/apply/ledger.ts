/** For each project: which of its files jobs have written, and what the user has allowed their providers to write. */
import { globSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { stampOf, statOf } from '../../files/tree/disk.ts'
import type { Journal } from './journal.ts'
import { type Approval, approvalsOf, type Decision, isWrite, type Question } from './plan.ts'
import { gpuAnswerFile, type JobRecord, openRecords, projectPath, recordsFolder, rootOf } from './record.ts'

const WriterSchema = z.object({
  job: z.string(),
  appliedAt: z.number(),
  isAppend: z.boolean().optional()
})

const WrittenSchema = WriterSchema.extend({
  appliedAt: z.number().optional(),
  /** Empty if the job deleted the file. */
  version: z.string(),
  stamp: z.string(),
  /** The version of an earlier job, which `--undo` brings back. */
  earlier: z.string().optional(),
  /** The overlapping jobs that also appended to this version, or wrote the same. */
  others: z.array(WriterSchema).optional(),
  /** Set if the job deleted the file, wrote what the user had in it, or appended to an edit that it had not got. */
  isNotReturned: z.boolean().optional()
})
  // Release 0.9.0 stored only the stamp, which ends with the file's ctime.
  .transform((entry) => ({ ...entry, appliedAt: entry.appliedAt ?? Number(entry.stamp.split(' ').at(-1)) }))

export type Writer = z.infer<typeof WriterSchema>
export type Written = z.infer<typeof WrittenSchema>

const FilesSchema = z.array(z.tuple([z.string(), WrittenSchema]))
const ApprovalsSchema = z.array(
  z.object({ question: z.custom<Question>(), path: z.string(), peers: z.array(z.string()) })
)

/** By absolute path. Empty if the ledger is damaged, which only causes questions. */
export function readLedger(dataDir: string, root: string): Map<string, Written> {
  return new Map(FilesSchema.safeParse(readJsonSync(projectPath(dataDir, 'written', root))).data)
}

/** The entries of the files whose content comes from a job. */
export function readWritten(dataDir: string, root: string, ledger = readLedger(dataDir, root)): Map<string, Written> {
  return new Map([...ledger].filter(([, { isNotReturned }]) => isNotReturned !== true))
}

/** Differs after each apply in this project. */
export function ledgerStamp(dataDir: string, root: string): string {
  return stampOf(statOf(projectPath(dataDir, 'written', root)))
}

export function writersOf({ job, appliedAt, isAppend, others = [] }: Written): Writer[] {
  return [{ job, appliedAt, isAppend }, ...others]
}

/** The caller holds the lock of `withJournal`. */
export async function addWritten(
  dataDir: string,
  record: JobRecord,
  files: readonly Decision[],
  journal: Journal
): Promise<void> {
  const ledger = readLedger(dataDir, rootOf(record))
  const replaced = files.filter(isWrite).flatMap(({ path, local }): Array<[string, Written]> => {
    const known = ledger.get(path)
    return known !== undefined && known.job !== record.job && known.version === local?.version ? [[path, known]] : []
  })
  if (replaced.length > 0)
    await replaceFile(replacedFile(journal), JSON.stringify([...new Map([...readReplaced(journal), ...replaced])]))
  const open = new Set(openRecords(dataDir, rootOf(record)).map(({ job }) => job))
  const appliedAt = Date.now()
  for (const file of files) {
    const entry = entryFor(file, ledger.get(file.path), record, appliedAt)
    if (entry !== undefined) ledger.set(file.path, entry)
  }
  // A deletion matters only to the jobs that overlap with it.
  const isNeeded = ([path, entry]: [string, Written]): boolean =>
    entry.appliedAt === appliedAt || (entry.version === '' ? open.has(entry.job) : statOf(path) !== undefined)
  await replaceFile(projectPath(dataDir, 'written', rootOf(record)), JSON.stringify([...ledger].filter(isNeeded)))
}

/** The files that an undo has brought back are again those of the jobs that wrote them. The caller holds the lock. */
export async function restoreWritten(
  dataDir: string,
  record: JobRecord,
  paths: ReadonlySet<string>,
  journal: Journal
): Promise<void> {
  const restored = readReplaced(journal).filter(([path]) => paths.has(path))
  if (restored.length === 0) return
  const ledger = new Map([...readLedger(dataDir, rootOf(record)), ...restored])
  await replaceFile(projectPath(dataDir, 'written', rootOf(record)), JSON.stringify([...ledger]))
}

/** It has the ledger's entries for the files that the job has changed. */
function replacedFile({ folder }: Journal): string {
  return join(folder, 'replaced.json')
}

function readReplaced(journal: Journal): Array<[string, Written]> {
  return FilesSchema.safeParse(readJsonSync(replacedFile(journal))).data ?? []
}

function entryFor(
  { path, from, version, action, type, local, append }: Decision,
  known: Written | undefined,
  { job, submittedAt }: JobRecord,
  appliedAt: number
): Written | undefined {
  if (action === 'keep') return undefined
  const isFirstDeletion = from === '' && local === undefined && known?.version !== ''
  if (action === 'delete' || isFirstDeletion) return { job, appliedAt, version, stamp: '', isNotReturned: true }
  const stamp = stampOf(statOf(path))
  const earlier = local?.isReturned === true ? local.version : undefined
  if (action === 'add' || action === 'replace') return { job, appliedAt, version, stamp, earlier }
  const before = known?.version === local?.version ? known : undefined
  const writers = before === undefined ? [] : writersOf(before)
  const others = writers.filter((writer) => writer.job !== job && writer.appliedAt > submittedAt)
  if (action === 'append')
    return { job, appliedAt, isAppend: true, version, stamp, earlier, others, isNotReturned: local?.isEdited }
  if (before !== undefined && writers.some((writer) => writer.job === job)) return { ...before, stamp }
  if (local?.version !== version || append !== undefined || (type === 'folder' && !local.isReturned)) return undefined
  return { job, appliedAt, version, stamp, others, ...(!local.isReturned && { isNotReturned: true }) }
}

/** Those that hold for each of these providers. */
export function readApprovals(dataDir: string, record: JobRecord, providers: readonly string[]): Approval[] {
  const stored = storedApprovals(dataDir, rootOf(record))
  return stored.filter(({ peers }) => providers.length > 0 && providers.every((peer) => peers.includes(peer)))
}

/** The caller holds the lock of `withJournal`. */
export async function addApprovals(
  dataDir: string,
  record: JobRecord,
  files: readonly Decision[],
  providers: readonly string[]
): Promise<void> {
  const added = files.flatMap(approvalsOf).map((approval) => ({ ...approval, peers: providers }))
  if (added.length === 0) return
  const all = [...storedApprovals(dataDir, rootOf(record)), ...added]
  const merged = Array.from(Map.groupBy(all, ({ question, path }) => `${question} ${path}`).values(), (same) => ({
    ...same[0],
    peers: [...new Set(same.flatMap(({ peers }) => peers))]
  }))
  await replaceFile(projectPath(dataDir, 'approvals', rootOf(record)), JSON.stringify(merged))
}

/** Also forgets the answers about GPUs. Returns how many lists that were. @param roots undefined for all projects */
export function forgetApprovals(dataDir: string, roots: readonly string[] | undefined): number {
  const all = globSync('{approvals,gpu}-*', { cwd: recordsFolder(dataDir) }).map((name) =>
    join(recordsFolder(dataDir), name)
  )
  const files = all.filter(
    (file) =>
      roots?.some((root) => [projectPath(dataDir, 'approvals', root), gpuAnswerFile(dataDir, root)].includes(file)) !==
      false
  )
  for (const file of files) rmSync(file, { force: true })
  return files.length
}

function storedApprovals(dataDir: string, root: string): z.infer<typeof ApprovalsSchema> {
  return ApprovalsSchema.safeParse(readJsonSync(projectPath(dataDir, 'approvals', root))).data ?? []
}
