/**
 * What `swarm run` records about a submission, so that its result can be applied later. Neither a result nor a node
 * may choose where this machine writes, so the records lie where a confined node cannot reach them.
 */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import * as z from 'zod'
import { cliFilePath } from '../../core/config/root-settings.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { dataDirs } from '../../core/disk/node-written.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { readJsonSync } from '../../core/text/json.ts'

/** A short job, such as an evaluation, must not hide the training before it. */
const MAX_RECENT_JOBS = 5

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
  /** The paths and patterns of `--include`. */
  included: z.array(RealPath).optional(),
  isInPlace: z.boolean(),
  /** Whether the project has got all of its files from the result, or the user has undone that. */
  isSettled: z.boolean().optional(),
  /** The host of `--on`, or empty. */
  host: z.string()
})

export type JobRecord = z.infer<typeof RecordSchema>

export function recordsFolder(dataDir: string): string {
  return cliFilePath(dataDir, 'submissions')
}

export async function writeRecord(dataDir: string, record: JobRecord): Promise<void> {
  await makeFolder(recordsFolder(dataDir), 0o700)
  await replaceFile(recordFile(dataDir, record.job), JSON.stringify(record))
  const jobs = [record.job, ...recentJobs(dataDir, record.project)].slice(0, MAX_RECENT_JOBS)
  await replaceFile(projectFile(dataDir, record.project), JSON.stringify(jobs), { isDurable: false })
}

/** Never rejects, since this only decides about a warning. */
export async function markSettled(dataDir: string, record: JobRecord): Promise<void> {
  await replaceFile(recordFile(dataDir, record.job), JSON.stringify({ ...record, isSettled: true })).catch(() => {})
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

export function applyCommand({ job, host }: Pick<JobRecord, 'job' | 'host'>): string {
  // The command finds the work of `@deputy` by itself, and no ssh host begins with `@`.
  return `swarm ${host === '' || host.startsWith('@') ? '' : `--on ${host} `}job apply ${job}`
}

function recentJobs(dataDir: string, project: string): string[] {
  return z.array(JobId).safeParse(readJsonSync(projectFile(dataDir, project))).data ?? []
}

function recordFile(dataDir: string, job: string): string {
  return join(recordsFolder(dataDir), `${JobId.parse(job)}.json`)
}

function projectFile(dataDir: string, project: string): string {
  return join(recordsFolder(dataDir), `project-${hash('sha256', project).slice(0, 32)}.json`)
}
