/**
 * What `swarm run` records about a submission, so that its result can be applied later. Neither a result nor a node
 * may choose where this machine writes, so the records lie where a confined node cannot reach them.
 */
import { hash } from 'node:crypto'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import * as z from 'zod'
import { cliFilePath } from '../../core/config/root-settings.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { dataDirs } from '../../core/disk/node-written.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { namesIn, statOf } from '../../files/tree/disk.ts'
import { readJsonSync } from '../../core/text/json.ts'

/** A short job, such as an evaluation, must not hide the training before it. */
const MAX_RECENT_JOBS = 5
const MAX_PACKING_MS = 10 * 60_000
/** Replaced files can be checkpoints of many gigabytes. */
export const UNDO_DAYS = 30
export const UNDO_MS = UNDO_DAYS * 86_400_000

const JobId = z.string().regex(/^[\w-]+$/)
const RealPath = z.string().startsWith('/')

const RecordSchema = z.object({
  job: JobId,
  name: z.string().optional(),
  /** This machine's time before the files were packed. */
  submittedAt: z.number(),
  /** The uploaded directory. */
  project: RealPath,
  /** Below `project` with `--repository`, and otherwise the same. */
  workingDir: RealPath,
  home: RealPath,
  tmp: RealPath,
  output: RealPath,
  /** The variable PATH, which may be another when the result is applied. */
  searchPath: z.string(),
  /** The root of its git repository, or the working directory. */
  root: RealPath.optional(),
  /** As `branchOf` gives it. */
  branch: z.string().optional(),
  /** Who could get the job, and so may get its files again. */
  audience: z.object({ host: z.string(), network: z.string(), names: z.array(z.string()) }).optional(),
  isInPlace: z.boolean(),
  /** The jobs whose files it got from the node, because it waited for them. */
  continues: z.array(JobId).optional(),
  /** Set until a result that is applied without `swarm job apply` has been applied, or left apart. */
  pending: z.object({ isYes: z.boolean(), isStrict: z.boolean() }).optional(),
  /** When the result was last applied, undone or left apart. */
  settledAt: z.number().optional(),
  /** Whether the project lacks changes of a settled result. Undefined if that is no failure of the job. */
  isPartial: z.boolean().optional(),
  /** The host of `--on`, or empty. */
  host: z.string()
})

export type JobRecord = z.infer<typeof RecordSchema>

export function recordsFolder(dataDir: string): string {
  return cliFilePath(dataDir, 'submissions')
}

/** A file or directory that belongs to one project. */
export function projectPath(dataDir: string, kind: string, project: string): string {
  return join(recordsFolder(dataDir), `${kind}-${hash('sha256', project).slice(0, 32)}`)
}

/** Whether the project's jobs get a GPU if they install a CUDA build and name none. */
export function gpuAnswerFile(dataDir: string, root: string): string {
  return projectPath(dataDir, 'gpu', root)
}

export function rootOf({ root, project }: JobRecord): string {
  return root ?? project
}

export async function writeRecord(dataDir: string, record: JobRecord): Promise<void> {
  await saveRecord(dataDir, record)
  const jobs = [record.job, ...recentJobs(dataDir, record.project)].slice(0, MAX_RECENT_JOBS)
  await replaceFile(recentFile(dataDir, record.project), JSON.stringify(jobs), { isDurable: false })
}

export async function markSettled(dataDir: string, record: JobRecord): Promise<void> {
  await saveRecord(dataDir, { ...record, pending: undefined, settledAt: Date.now() })
}

/** After an apply or an undo. `swarm job wait` then fails for a strict job whose changes are not all in the project. */
export async function markApplied(dataDir: string, record: JobRecord, isComplete: boolean): Promise<void> {
  const isStrict = record.pending?.isStrict ?? record.isPartial !== undefined
  await markSettled(dataDir, { ...record, isPartial: isStrict ? !isComplete : undefined })
}

async function saveRecord(dataDir: string, record: JobRecord): Promise<void> {
  // A file for each job needs no lock, although a sweep may submit many at once.
  const open = projectPath(dataDir, 'open', rootOf(record))
  await makeFolder(open, 0o700)
  await replaceFile(recordFile(dataDir, record.job), JSON.stringify(record))
  const marker = join(open, record.job)
  const isOpen = record.pending !== undefined || record.settledAt !== undefined
  if (isOpen && statOf(marker) === undefined) await replaceFile(marker, '')
}

/** A project's pending jobs, and the settled ones that overlapped with them, the oldest first. Forgets the others. */
export function openRecords(dataDir: string, root: string): JobRecord[] {
  const open = projectPath(dataDir, 'open', root)
  const jobs = statOf(open) === undefined ? [] : readdirSync(open)
  const records = jobs.flatMap((job) => readRecord(dataDir, job) ?? []).sort((a, b) => a.submittedAt - b.submittedAt)
  // A command that is still packing has no record yet.
  const since = Math.min(records.find(({ pending }) => pending)?.submittedAt ?? Infinity, Date.now() - MAX_PACKING_MS)
  const isOver = ({ settledAt = Infinity }: JobRecord): boolean => settledAt < since
  for (const { job } of records.filter(isOver)) rmSync(join(open, job), { force: true })
  return records.filter((record) => !isOver(record))
}

/** Undefined if there is none, or if it is damaged. */
export function readRecord(dataDir: string, job: string): JobRecord | undefined {
  if (!JobId.safeParse(job).success) return undefined
  return RecordSchema.safeParse(readJsonSync(recordFile(dataDir, job))).data
}

/** The last jobs that uploaded this directory to the node that this command talks to, the newest first. */
export function recentRecords(project: string): JobRecord[] {
  return [...new Set(dataDirs.values())].flatMap((dataDir) =>
    recentJobs(dataDir, project).flatMap((job) => readRecord(dataDir, job) ?? [])
  )
}

/** Removes what other jobs have had in this directory for longer than `UNDO_DAYS`. */
export function removeExpired(folder: string, currentJob: string): void {
  for (const job of statOf(folder) === undefined ? [] : namesIn(folder)) {
    const ageMs = Date.now() - (statOf(join(folder, job))?.mtimeMs ?? Date.now())
    if (job !== currentJob && ageMs > UNDO_MS) rmSync(join(folder, job), { recursive: true, force: true })
  }
}

export function hasResultHere({ output }: JobRecord): boolean {
  const names = statOf(output)?.isDirectory() === true ? namesIn(output) : []
  return names.some((name) => statOf(join(output, name))?.isDirectory())
}

export function applyCommand({ job, host }: Pick<JobRecord, 'job' | 'host'>): string {
  // The command finds the work of `@deputy` by itself, and no ssh host begins with `@`.
  return `swarm ${host === '' || host.startsWith('@') ? '' : `--on ${host} `}job apply ${job}`
}

export function recentJobs(dataDir: string, project: string): string[] {
  return z.array(JobId).safeParse(readJsonSync(recentFile(dataDir, project))).data ?? []
}

function recordFile(dataDir: string, job: string): string {
  return join(recordsFolder(dataDir), `${JobId.parse(job)}.json`)
}

function recentFile(dataDir: string, project: string): string {
  return `${projectPath(dataDir, 'project', project)}.json`
}
