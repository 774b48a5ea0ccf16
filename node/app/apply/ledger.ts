/** For each project: which of its files jobs have written, and what the user has allowed their providers to write. */
import { globSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { stampOf, statOf } from '../../files/tree/disk.ts'
import { type Approval, approvalsOf, type Decision, type Question } from './plan.ts'
import { type JobRecord, projectPath, recordsFolder, rootOf } from './record.ts'

const WrittenSchema = z.object({
  job: z.string(),
  version: z.string(),
  stamp: z.string(),
  /** The version of an earlier job, which `--undo` brings back. */
  earlier: z.string().optional()
})

export type Written = z.infer<typeof WrittenSchema>

const FilesSchema = z.array(z.tuple([z.string(), WrittenSchema]))
const ApprovalsSchema = z.array(
  z.object({ question: z.custom<Question>(), path: z.string(), peers: z.array(z.string()) })
)

/** By absolute path. Empty if the ledger is damaged, which only causes questions. */
export function readWritten(dataDir: string, root: string): Map<string, Written> {
  return new Map(FilesSchema.safeParse(readJsonSync(projectPath(dataDir, 'written', root))).data)
}

/** The caller holds the lock of `withJournal`. */
export async function addWritten(dataDir: string, record: JobRecord, files: readonly Decision[]): Promise<void> {
  const written = new Map<string, Written>()
  for (const { path, version, action, local } of files) {
    if (action === 'add' || action === 'replace') {
      const earlier = local?.isReturned === true ? local.version : undefined
      written.set(path, { job: record.job, version, stamp: stampOf(statOf(path)), earlier })
    } else if (action === 'same' && local?.isReturned === true)
      written.set(path, { job: record.job, version, stamp: stampOf(statOf(path)) })
  }
  const others = [...readWritten(dataDir, rootOf(record))].filter(([path]) => !written.has(path))
  const existing = [
    ...others.filter(([path]) => statOf(path) !== undefined),
    ...[...written].filter(([, { stamp }]) => stamp !== '')
  ]
  await replaceFile(projectPath(dataDir, 'written', rootOf(record)), JSON.stringify(existing))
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

/** Returns how many projects had some. @param roots undefined for all projects */
export function forgetApprovals(dataDir: string, roots: readonly string[] | undefined): number {
  const all = globSync('approvals-*', { cwd: recordsFolder(dataDir) }).map((name) => join(recordsFolder(dataDir), name))
  const files = all.filter((file) => roots?.some((root) => file === projectPath(dataDir, 'approvals', root)) !== false)
  for (const file of files) rmSync(file, { force: true })
  return files.length
}

function storedApprovals(dataDir: string, root: string): z.infer<typeof ApprovalsSchema> {
  return ApprovalsSchema.safeParse(readJsonSync(projectPath(dataDir, 'approvals', root))).data ?? []
}
