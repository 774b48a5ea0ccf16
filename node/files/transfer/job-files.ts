/**
 * A requester's storage for its jobs: the user's request (section `jobs` of the store), the program's environment
 * variables (a file with mode 0600, deleted when the job ends), and its log. The store contains no secrets.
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
import { type Section, SYNCED, storedJson } from '../../core/store/database.ts'
import type { MemberUsage } from '../../core/usage/view.ts'
import { LiveLog } from '../logs/live-log.ts'
import { LogWriter, openSegments, segmentsOf } from '../logs/log-segments.ts'
import { replaceFile } from '../../core/disk/replace-file.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import type { Appends, LogPartSchema, ResultUploadSchema, WrittenOutside } from '../output-schema.ts'
import type { CachedModel } from '../../core/text/cached-model.ts'
import type { UnsharedFiles } from '../../core/text/unshared.ts'
import { JobInput } from './job-input.ts'
import type { ListedFile } from './unshared/listing.ts'

/**
 * The CLI invocation that submitted a job, without the values of environment variables. Stored so that `job again` can
 * repeat it.
 */
export interface JobRecipe {
  /** Flags of `swarm run`, keyed by commander's option names. Paths are absolute. */
  flags: Record<string, string | boolean | string[]>
  /** Absolute path of the job file, from which the environment variables are read again. */
  jobFile?: string | undefined
  /** The command as typed, if it begins with a runner such as `uv run` that determines the packages. */
  command?: string[] | undefined
  /** The command as it is shown to the user. See `JobView.typedCommand`. */
  typedCommand?: string[] | undefined
  /** Absolute paths that were excluded from the upload, such as env files. */
  without?: string[] | undefined
  /** Whether standard input was a file or a pipe, which a repeated job lacks. */
  hadInput?: boolean | undefined
}

/** A job's inputs other than its archive, datasets and image. */
export interface JobInputs {
  /** Keyed hashes of the environment variables' values, by variable name. */
  variables: Record<string, string>
  /** A keyed hash of the requested packages and their Python version. */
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
  /** '' if the output is missing, stays with its provider, or was uploaded directly to a bucket. */
  folder: string
  /** Digest of the archive. */
  sha256: string
  /** Size of the unpacked files, or of the archive if they are missing. */
  sizeBytes: number
  missing: boolean
  /** What is missing from the output, or why all of it is missing. Empty if it is complete. */
  reason: string
  /** Set if the result stays with its provider, even if `folder` has a copy of it. */
  kept?: KeptResult
  /** Set if the files are those of the provider's last backup, and none of them may be torn. */
  isBackup?: true
  /** Describes the files of the working directory that did not fit in the result. Absent if there are none. */
  leftBehind?: string
  writtenOutside?: WrittenOutside | undefined
  /** The uploaded files that the program has only added to. */
  appends?: Appends | undefined
}

/** The part of a job's log that one attempt wrote. */
export type LogPart = z.infer<typeof LogPartSchema>

/** The upload of a result to a bucket. */
export type ResultUpload = z.infer<typeof ResultUploadSchema>

/** A file that was restored half written, and was not written again. */
export interface TornFile {
  path: string
  /** Set for a log, and for text that ends with a whole line. */
  isHarmless: boolean
}

/** The data stored for a job in addition to the protocol's journal. */
export interface JobRecord {
  job: JobId
  /** Absolute path of the folder for the result. */
  output: string
  upload?: ResultUpload
  archive: Blob
  /**
   * For an incremental upload: the digests of the base archive and of the patch. The job owns these two blobs in the
   * blob store. It owns `archive` only once the complete archive has had to be assembled.
   */
  archiveParts?: { base: Digest; patch: Digest }
  /** The number of files in the archive. */
  files: number
  /**
   * The job's datasets, which are read in place.
   * @default none
   */
  data?: JobData[]
  /** The named datasets whose content the job contains or derives from. */
  datasets?: DatasetUse[]
  origin?: JobOrigin
  /** Set if the user has chosen `anyone` for it, as opposed to a network's default. */
  allowsAnyone?: true
  /** Set if it was submitted in a private network without a rule. Strangers stay out if the node leaves that. */
  isForMembers?: true
  /** The image in which its program runs. Absent if it needs none. */
  image?: JobImage
  /**
   * How long the provider stores the result for later jobs, and whether it is also downloaded (`comesToo`). Absent if
   * it is only downloaded.
   */
  keep?: { ms: number; comesToo: boolean }
  /** Names of the program's environment variables. */
  variables?: string[]
  /** With `--repository`: the git commit. */
  commit?: string
  /** Set if the job was submitted with wheels in place of its conda environment. */
  lostConda?: true
  /** Set if providers were sent the requirements that the project declares. */
  isDeclared?: true
  /** How the submitted packages differ from the project's. */
  packageChanges?: string[]
  /** How the packages differ from the user's own environment. */
  localChanges?: string[]
  /** How to resubmit the job. Absent if it was not submitted from the CLI. */
  recipe?: JobRecipe
  /** Absent without a recipe, or if they were not recorded. */
  inputs?: JobInputs
  /** For a job that waited for other jobs: why its submission was rejected once the wait was over. */
  refusal?: { code: string; message: string }
  /** Files missing from the results of the jobs that it depends on. */
  leftOut?: string[]
  /** What the jobs that it has waited for have written or deleted in its upload. `paths` has only the first ones. */
  inherited?: { count: number; paths: string[] }
  /** The attempt whose log is at the end of the log file. */
  logAttempt: number
  /**
   * The file offset where that log begins. The logs of earlier attempts precede it.
   * @default 0
   */
  logBase?: number
  /**
   * The start offset and the members of each attempt's part of the log.
   * @default none
   */
  logParts?: LogPart[]
  /**
   * The log file may have markers around stderr output. `logBase` counts them, and the offsets of `logParts` do not.
   */
  hasLogMarks?: true
  /**
   * Name of the log in `output`, which differs from `LOG_NAME` if that was taken. Absent until the log is copied there.
   */
  logName?: string
  unpacked: UnpackedOutput[]
  /** Outputs that are newer than the backup in `unpacked`. They count again once the lost provider is back. */
  setAside?: UnpackedOutput[]
  /** What has become of the files of lost providers. */
  dropped?: Array<Pick<UnpackedOutput, 'peer' | 'name' | 'reason'>>
  /** Set unless the job's field or the setting turned `strict` off. */
  strict?: true
  /** Set if lost files do not make the result incomplete. */
  acceptsLoss?: true
  /** Set if the job runs in place. */
  inPlace?: true
  /** Where the upload and the home directory lie on the user's machine. */
  localPaths?: { project: string; home: string }
  /** The directory below the upload in which the program starts. */
  subdir?: string
  /** Where rows of an earlier attempt may repeat: Ray Data's directories, which end in `/`, and files. */
  appendedTo?: string[]
  torn?: TornFile[]
  /**
   * Set if several members work together, so that their results are compared. `usesOutput` is a guess whether the
   * program writes to `$SWARM_OUTPUT`.
   */
  comparison?: { usesOutput: boolean; subdir?: string }
  /** What that comparison has found. */
  unshared?: UnsharedFiles | undefined
  cachedModels?: CachedModel[]
  /** Set if the job autoscales. */
  isRange?: true
  /** Resource usage of the last attempt's providers. Absent if none reported it. */
  usage?: MemberUsage[]
}

/** Whether a result needs no subdirectory for each provider. The layout of a range must not depend on its final size. */
export function isSingleOutput(record: JobRecord | undefined, outputs: readonly unknown[]): boolean {
  return outputs.length === 1 && record?.isRange !== true
}

/** Returns the bucket URL if the providers uploaded the result directly, so that no other copy exists. */
export function onlyInBucket(record: JobRecord | undefined): string | undefined {
  const { upload, unpacked = [] } = record ?? {}
  const isDirect = unpacked.some(({ folder, missing, kept }) => folder === '' && !missing && kept === undefined)
  return isDirect ? upload?.url : undefined
}

/** A job's files that may contain secrets: its environment variables and its notification targets. */
const ENV_FILE = 'env.json'
const NOTIFY_FILE = 'notify.json'
/** The directory with the submission of a job that waits for other jobs. */
const DEFERRED_DIR = 'deferred'
const INPUT_FILE = 'stdin'
const MAX_CACHED_MODELS = 20
const LISTINGS_DIR = 'listings'
const PLANS_ACCEPTED_FILE = 'plans-accepted'

/** The minimum space that a file or folder occupies on most disks. */
const BLOCK_BYTES = 4096

/** Name of the log in a job's result, unless the folder has a file with that name. */
export const LOG_NAME = 'log.txt'

/** Call `open` first. */
export class JobFiles {
  #dir: string
  #section: Section
  #records = new Map<JobId, JobRecord>()
  #logs = new Map<JobId, LiveLog>()
  #inputs = new Map<JobId, JobInput>()

  constructor(dir: string, section: Section) {
    this.#dir = dir
    this.#section = section
  }

  async open(): Promise<void> {
    for await (const [job, bytes] of this.#section.iterator()) this.#records.set(job, storedJson<JobRecord>(bytes))
  }

  /** Stores what the job's state machine does not know, before the job is submitted. */
  async create(record: JobRecord, env: Record<string, string>, notify?: readonly string[]): Promise<void> {
    await makeFolder(join(this.#dir, record.job), 0o700)
    await writeFile(this.logFile(record.job), '', { flag: 'a', mode: 0o600 })
    await replaceFile(this.#file(record.job, ENV_FILE), JSON.stringify(env))
    // Webhook URLs often contain a secret, so they are stored like the environment variables.
    if (notify !== undefined) await replaceFile(this.#file(record.job, NOTIFY_FILE), JSON.stringify(notify))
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

  /** The jobs that have not ended, as far as these files tell without the journal. */
  unfinished(): JobRecord[] {
    return [...this.#records.values()].filter(({ job }) => existsSync(this.#file(job, ENV_FILE)))
  }

  /** Reads the program's environment variables. Rejects once they are deleted. */
  async env(job: JobId): Promise<Record<string, string>> {
    return JSON.parse(await readFile(this.#file(job, ENV_FILE), 'utf8')) as Record<string, string>
  }

  /** Reads and deletes the job's notification targets. Returns undefined if it has none of its own. */
  async takeNotify(job: JobId): Promise<string[] | undefined> {
    const text = await readFile(this.#file(job, NOTIFY_FILE), 'utf8').catch(() => undefined)
    if (text === undefined) return undefined
    await rm(this.#file(job, NOTIFY_FILE), { force: true })
    return JSON.parse(text) as string[]
  }

  /** The program's standard input. All callers get the same object. */
  input(job: JobId): JobInput {
    const input = this.#inputs.get(job) ?? new JobInput(this.#file(job, INPUT_FILE))
    this.#inputs.set(job, input)
    return input
  }

  async #forgetInput(job: JobId): Promise<void> {
    await this.input(job).remove()
    this.#inputs.delete(job)
  }

  /** Deletes the program's environment variables and input, and any deferred submission, when the job ends. */
  async forgetEnv(job: JobId): Promise<void> {
    await this.#forgetInput(job)
    for (const name of [ENV_FILE, DEFERRED_DIR]) await rm(this.#file(job, name), { recursive: true, force: true })
  }

  /** Records that the user accepts any plan for the job. */
  async acceptPlans(job: JobId): Promise<void> {
    await replaceFile(this.#file(job, PLANS_ACCEPTED_FILE), '')
  }

  acceptsPlans(job: JobId): boolean {
    return existsSync(this.#file(job, PLANS_ACCEPTED_FILE))
  }

  /** Stores which files of an output are from the working directory, since the other outputs may arrive much later. */
  async saveListing(job: JobId, output: Digest, listing: readonly ListedFile[]): Promise<void> {
    const { comparison } = this.get(job) ?? {}
    if (comparison === undefined) return
    const inWork = listing.filter(({ area }) => (area === undefined ? !comparison.usesOutput : area === 'work'))
    try {
      await makeFolder(this.#file(job, LISTINGS_DIR), 0o700)
      await writeFile(this.#listingFile(job, output), JSON.stringify(inWork))
    } catch {
      // The output itself has arrived. The comparison reports the missing listing.
    }
  }

  async listing(job: JobId, output: Digest): Promise<ListedFile[]> {
    return JSON.parse(await readFile(this.#listingFile(job, output), 'utf8')) as ListedFile[]
  }

  /** Adds to the files that were removed from a download, so that later copies of its archive lack them too. */
  async saveSurplus(job: JobId, output: UnpackedOutput, paths: readonly string[]): Promise<void> {
    const all = new Set([...(await this.surplus(job, output)), ...paths])
    await makeFolder(this.#file(job, LISTINGS_DIR), 0o700)
    await replaceFile(this.#surplusFile(job, output), JSON.stringify([...all]))
  }

  async surplus(job: JobId, output: UnpackedOutput): Promise<string[]> {
    const file = this.#surplusFile(job, output)
    return existsSync(file) ? (JSON.parse(await readFile(file, 'utf8')) as string[]) : []
  }

  #surplusFile(job: JobId, { peer, sha256 }: UnpackedOutput): string {
    return this.#listingFile(job, `surplus-${peer}-${sha256}`)
  }

  /** Holds objects of a lost worker's backup while they are unpacked. */
  backupDir(job: JobId): string {
    return this.#file(job, 'backup')
  }

  #listingFile(job: JobId, output: Digest): string {
    return this.#file(job, join(LISTINGS_DIR, `${encodeURIComponent(output)}.json`))
  }

  deferredDir(job: JobId): string {
    return this.#file(job, DEFERRED_DIR)
  }

  async addCachedModel(job: JobId, model: CachedModel): Promise<void> {
    const record = this.get(job)
    const known = record?.cachedModels ?? []
    const isKnown = known.some(({ repository, commit }) => repository === model.repository && commit === model.commit)
    if (record !== undefined && !isKnown && known.length < MAX_CACHED_MODELS)
      await this.save({ ...record, cachedModels: [...known, model] })
  }

  /** The file that pins the commits of the models that the job has loaded by name. */
  pinsFile(job: JobId): string {
    return this.#file(job, 'hub-pins.json')
  }

  logFile(job: JobId): string {
    return this.#file(job, 'log')
  }

  /** The growing log. All callers get the same object. */
  log(job: JobId): LiveLog {
    const log = this.#logs.get(job) ?? new LiveLog(this.logFile(job), false, openSegments)
    this.#logs.set(job, log)
    return log
  }

  /** Records the start of an attempt's log, after those of earlier attempts. Resolves with its offset in the file. */
  async beginLog(job: JobId, attempt: number, members?: LogPart['members']): Promise<number> {
    const record = this.#records.get(job)
    if (record === undefined) return 0
    if (record.logAttempt === attempt) return record.logBase ?? 0
    const writer = await LogWriter.open(this.logFile(job))
    const logBase = writer.end
    const offset = record.hasLogMarks === true ? await writer.unmarkedEnd() : logBase
    const logParts = [...(record.logParts ?? []), ...(members === undefined ? [] : [{ offset, members }])]
    await this.save({ ...record, logAttempt: attempt, logBase, logParts })
    return logBase
  }

  /**
   * Call after these jobs have moved to the history. Deletes all files that may contain secrets; the logs stay until
   * `remove`.
   */
  async release(jobs: readonly JobId[]): Promise<void> {
    const secrets = jobs.flatMap((job) =>
      [ENV_FILE, NOTIFY_FILE, DEFERRED_DIR, LISTINGS_DIR].map((name) => this.#file(job, name))
    )
    await Promise.all(secrets.map(async (file) => await rm(file, { recursive: true, force: true })))
    await Promise.all(jobs.map(async (job) => await this.#forgetInput(job)))
    await this.#section.batch(jobs.map((key) => ({ type: 'del', key })))
    for (const job of jobs) this.#forget(job)
  }

  #forget(job: JobId): void {
    this.#records.delete(job)
    this.#logs.get(job)?.complete()
    this.#logs.delete(job)
  }

  /** The disk usage of a job's files, rounded up to whole blocks. */
  async diskBytes(job: JobId): Promise<number> {
    let size = 0
    for (const { path } of await segmentsOf(this.logFile(job)).catch(() => []))
      size += (await stat(path).catch(() => ({ size: 0 }))).size
    return (1 + Math.ceil(size / BLOCK_BYTES)) * BLOCK_BYTES
  }

  async remove(job: JobId): Promise<void> {
    this.#forget(job)
    await this.#forgetInput(job)
    await this.#section.del(job)
    await rm(join(this.#dir, job), { recursive: true, force: true })
  }

  #file(job: JobId, name: string): string {
    return join(this.#dir, job, name)
  }
}
