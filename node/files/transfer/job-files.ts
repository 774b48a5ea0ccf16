/**
 * What a requester stores of its jobs: what the user asked for (section `jobs` of the store), the program's variables
 * (a file with mode 0600 that is deleted at the job's end), and its log. The store contains no secrets.
 */
import type * as z from 'zod'
import { existsSync } from 'node:fs'
import { readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Blob, Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { DatasetUse, JobOrigin } from '../data/dataset-use.ts'
import type { KeptResult } from '../data/kept-result.ts'
import type { JobData } from '../data/own-sets.ts'
import type { JobImage } from '../images/own-images.ts'
import { type Section, SYNCED } from '../../core/store/database.ts'
import type { MemberUsage } from '../../core/usage/view.ts'
import { LiveLog } from './live-log.ts'
import { unmarkedSize } from './log-marks.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import type { LogPartSchema, ResultUploadSchema } from '../output-schema.ts'

/** How the command line was asked for a job, without the values of variables. It is kept, so that `job again` can repeat it. */
export interface JobRecipe {
  /** Flags of `swarm run`, by the names that commander gives them. Paths are absolute. */
  flags: Record<string, string | boolean | string[]>
  /** Absolute path of the job file, whose variables are read from it again. */
  jobFile?: string | undefined
  /** The command as typed, if it begins with a runner such as `uv run`, which decides about the packages. */
  command?: string[] | undefined
  /** For `JobView.typedCommand`. */
  typedCommand?: string[] | undefined
  /** Absolute paths that were kept out of the upload, such as env files. */
  without?: string[] | undefined
}

/** What a job ran with, beside its archive, datasets and image. */
export interface JobInputs {
  /** Keyed digests of the values, by name. */
  variables: Record<string, string>
  /** Keyed digest of the requested packages and their Python version. */
  packages: string
  /** The jobs of `--after`. */
  after: string[]
  /** The datasets that are results of jobs. */
  results: Array<{ name: string; job: JobId }>
}

/** One provider's output, and the folder that it was unpacked into. */
export interface UnpackedOutput {
  peer: PeerId
  name: string
  /** '' if it is missing, stays with its provider, or went from there to a bucket. */
  folder: string
  /** Digest of the archive. */
  sha256: string
  /** Size of the unpacked files, or of the archive if they are missing. */
  sizeBytes: number
  missing: boolean
  reason: string
  /** The result stays with its provider, also if `folder` has a copy of it. */
  kept?: KeptResult
  /** What the provider had no room for in the working directory. Absent if all of it is here. */
  leftBehind?: string
}

/** The part of a job's log that one attempt wrote. */
export type LogPart = z.infer<typeof LogPartSchema>

/** The upload of a result to a bucket. */
export type ResultUpload = z.infer<typeof ResultUploadSchema>

/** What is stored of a job beside the protocol's journal. */
export interface JobRecord {
  job: JobId
  /** Absolute path of the folder for the result. */
  output: string
  upload?: ResultUpload
  archive: Blob
  /** The job owns these two blobs, and `archive` only once somebody has needed it whole. */
  archiveParts?: { base: Digest; patch: Digest }
  files: number
  /**
   * Its data sets, which are read where they are.
   * @default none
   */
  data?: JobData[]
  /** The named datasets whose content it carries or derives from. */
  datasets?: DatasetUse[]
  origin?: JobOrigin
  /** The image in which its program runs. Absent if it needs none. */
  image?: JobImage
  /** For how long its provider keeps the result for later jobs, and whether it comes here too. Absent if it only comes here. */
  keep?: { ms: number; comesToo: boolean }
  /** Names of the program's variables. */
  variables?: string[]
  /** Providers are asked to install its working directory as a package. */
  installsProject?: true
  /** It was submitted with wheels in place of its conda environment. */
  lostConda?: true
  /** Providers were sent what the project declares. */
  isDeclared?: true
  /** How the packages that it was submitted with differ from those of its project. */
  packageChanges?: string[]
  /** How to ask for the same again. Absent if the job was not submitted by the command line. */
  recipe?: JobRecipe
  /** Absent without a recipe, and in jobs of 0.5.0 and older. */
  inputs?: JobInputs
  /** Why a job that waited for other jobs was refused afterwards. */
  refusal?: { code: string; message: string }
  /** What is missing from the results that it waited for. */
  leftOut?: string[]
  /** The attempt whose log is at the end of the log file. */
  logAttempt: number
  /**
   * Where that log begins in the file. Before it are the logs of earlier attempts.
   * @default 0
   */
  logBase?: number
  /** @default none */
  logParts?: LogPart[]
  /** The log file may have marks around stderr. `logBase` counts them, and the offsets of `logParts` do not. */
  hasLogMarks?: true
  /** Name of the log in `output`, which differs from `LOG_NAME` if that was taken. Absent until the log is there. */
  logName?: string
  unpacked: UnpackedOutput[]
  /** How busy the providers of the last attempt were. Absent if none of them said so. */
  usage?: MemberUsage[]
}

/** The URL of a result that its providers have uploaded directly, so that it is nowhere else. */
export function onlyInBucket(record: JobRecord | undefined): string | undefined {
  const { upload, unpacked = [] } = record ?? {}
  const isDirect = unpacked.some(({ folder, missing, kept }) => folder === '' && !missing && kept === undefined)
  return isDirect ? upload?.url : undefined
}

/** The files of a job that may have secrets: the program's variables, and who is told of its end. */
const ENV = 'env.json'
const NOTIFY = 'notify.json'
/** The directory with the submission of a job that waits for other jobs. */
const DEFERRED = 'deferred'
const ACCEPTED = 'plans-accepted'

/** The least that a file or folder takes on most disks. */
const BLOCK_BYTES = 4096

/** Name of the log in a job's result, unless the folder has a file with that name. */
export const LOG_NAME = 'log.txt'

/** Call `open` first. */
export class JobFiles {
  #dir: string
  #section: Section
  #records = new Map<JobId, JobRecord>()
  #logs = new Map<JobId, LiveLog>()

  constructor(dir: string, section: Section) {
    this.#dir = dir
    this.#section = section
  }

  async open(): Promise<void> {
    for await (const [job, bytes] of this.#section.iterator())
      this.#records.set(job, JSON.parse(Buffer.from(bytes).toString()) as JobRecord)
  }

  /** Stores what the job's state machine does not know, before the job is submitted. */
  async create(record: JobRecord, env: Record<string, string>, notify?: readonly string[]): Promise<void> {
    await makeFolder(join(this.#dir, record.job), 0o700)
    await writeFile(this.logFile(record.job), '', { flag: 'a', mode: 0o600 })
    await replaceFile(this.#file(record.job, ENV), JSON.stringify(env))
    // Web addresses often hold a secret, so they are kept as the variables are.
    if (notify !== undefined) await replaceFile(this.#file(record.job, NOTIFY), JSON.stringify(notify))
    await this.save(record)
  }

  async save(record: JobRecord): Promise<void> {
    this.#records.set(record.job, record)
    await this.#section.put(record.job, Buffer.from(JSON.stringify(record)), SYNCED)
  }

  get(job: JobId): JobRecord | undefined {
    return this.#records.get(job)
  }

  jobs(): JobId[] {
    return [...this.#records.keys()]
  }

  /** The program's variables. Rejects once they are deleted. */
  async env(job: JobId): Promise<Record<string, string>> {
    return JSON.parse(await readFile(this.#file(job, ENV), 'utf8')) as Record<string, string>
  }

  /** Who is told of the job's end, once. Undefined if the job has nobody of its own. */
  async takeNotify(job: JobId): Promise<string[] | undefined> {
    const text = await readFile(this.#file(job, NOTIFY), 'utf8').catch(() => undefined)
    if (text === undefined) return undefined
    await rm(this.#file(job, NOTIFY), { force: true })
    return JSON.parse(text) as string[]
  }

  /** Deletes the program's variables, and a deferred submission, when the job is over. */
  async forgetEnv(job: JobId): Promise<void> {
    for (const name of [ENV, DEFERRED]) await rm(this.#file(job, name), { recursive: true, force: true })
  }

  /** Notes that the user accepts whatever plan the job gets. */
  async acceptPlans(job: JobId): Promise<void> {
    await replaceFile(this.#file(job, ACCEPTED), '')
  }

  acceptsPlans(job: JobId): boolean {
    return existsSync(this.#file(job, ACCEPTED))
  }

  deferredDir(job: JobId): string {
    return this.#file(job, DEFERRED)
  }

  /** The commits of the models that the job has loaded by name. */
  pinsFile(job: JobId): string {
    return this.#file(job, 'hub-pins.json')
  }

  logFile(job: JobId): string {
    return this.#file(job, 'log')
  }

  /** The growing log. All callers get the same object. */
  log(job: JobId): LiveLog {
    const log = this.#logs.get(job) ?? new LiveLog(this.logFile(job))
    this.#logs.set(job, log)
    return log
  }

  /** Notes that the log of an attempt begins, behind those of earlier ones. Resolves with its offset in the file. */
  async beginLog(job: JobId, attempt: number, members?: LogPart['members']): Promise<number> {
    const record = this.#records.get(job)
    if (record === undefined) return 0
    if (record.logAttempt === attempt) return record.logBase ?? 0
    const { size: logBase } = await stat(this.logFile(job))
    const offset = record.hasLogMarks === true ? await unmarkedSize(this.logFile(job)) : logBase
    const logParts = [...(record.logParts ?? []), ...(members === undefined ? [] : [{ offset, members }])]
    await this.save({ ...record, logAttempt: attempt, logBase, logParts })
    return logBase
  }

  /** The history has these jobs now. Their logs stay until `remove`, and nothing that may be secret does. */
  async release(jobs: readonly JobId[]): Promise<void> {
    const secrets = jobs.flatMap((job) => [ENV, NOTIFY, DEFERRED].map((name) => this.#file(job, name)))
    await Promise.all(secrets.map(async (file) => await rm(file, { recursive: true, force: true })))
    await this.#section.batch(jobs.map((key) => ({ type: 'del', key })))
    for (const job of jobs) this.#forget(job)
  }

  #forget(job: JobId): void {
    this.#records.delete(job)
    this.#logs.get(job)?.complete()
    this.#logs.delete(job)
  }

  /** How much disk the files of a job take, in whole blocks. */
  async diskBytes(job: JobId): Promise<number> {
    const { size } = await stat(this.logFile(job)).catch(() => ({ size: 0 }))
    return (1 + Math.ceil(size / BLOCK_BYTES)) * BLOCK_BYTES
  }

  async remove(job: JobId): Promise<void> {
    this.#forget(job)
    await this.#section.del(job)
    await rm(join(this.#dir, job), { recursive: true, force: true })
  }

  #file(job: JobId, name: string): string {
    return join(this.#dir, job, name)
  }
}
