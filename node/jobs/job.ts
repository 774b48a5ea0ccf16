/**
 * Jobs and their receipts as seen by the HTTP API, the CLI and the testnet. Fields ending in `At` are wall-clock
 * timestamps in ms, and fields ending in `Ms` are durations.
 */
import type * as z from 'zod'
import type { Duplex } from 'node:stream'
import type { EnvironmentAliases } from '../lease/environment/aliases.ts'
import type { Declarations } from '../lease/environment/check/declarations.ts'
import type { CondaSpec } from '../lease/environment/conda/spec.ts'
import type { Digest, JobId, Requirements } from '../../protocol/messages/messages.ts'
import type { PriceRange } from '../../protocol/payment/prices.ts'
import type { JobTimes } from '../../protocol/job-spec.ts'
import type { DatasetUse, JobOrigin } from '../files/data/dataset-use.ts'
import type { JobInputs, JobRecipe } from '../files/transfer/job-files.ts'
import type { Parent } from './parent.ts'
import type { PartOf } from './fields/parts.ts'
import type { LocalPlaces } from '../files/transfer/result-places.ts'
import type { InputKind } from '../files/transfer/job-input.ts'
import type { Location } from '../files/buckets/logins.ts'
import type { RequestedData } from '../files/data/own-sets.ts'
import type {
  PackedSourceSchema,
  SubmittedImageSchema,
  SubmittedPackagesSchema,
  SubmittedSchema
} from './submitted-schema.ts'
import type {
  ForecastSchema,
  FunnelSchema,
  JobNetworkSchema,
  JobSchema,
  MemberSchema,
  ProgressSchema,
  ReceiptSchema,
  ResultSchema,
  SpanSchema,
  TimelineSchema
} from './job-schema.ts'
import type { Split, Stage } from '../../protocol/fit/split.ts'
import type { Repository } from '../files/archive/upload-root.ts'

export { JobPhase } from './phase.ts'

/** Absolute paths without links. `project` is the directory that becomes `/work`. */
export interface LocalPaths {
  project: string
  home: string
}

/** A job as a user submits it, with fields of `fields/table.ts`. The node fills in the sizes and digests in `needs`. */
export interface JobSubmission extends PartOf<'job'> {
  /** Shown to providers. Default: the program's name. */
  name: string
  needs: Omit<Requirements, 'archiveBytes' | 'requirements' | 'dataBytes' | 'image'>
  command: string[]
  /**
   * The working directory to pack, or an existing `.tar.zst`. `without` lists paths in the directory that are not
   * uploaded because they hold secrets. `alsoFrom` lists folders whose files are added at the top level of the archive.
   * All paths are absolute, and '' means no files.
   */
  source: { dir: string; without?: string[]; alsoFrom?: string[] } | { archive: string }
  /**
   * The program's environment variables. Never journalled or logged, and kept in a file of mode 0600 until the program
   * has started.
   */
  env: Record<string, string>
  /** Absolute folder that receives `log.txt` and a folder for each provider when the job ends. */
  output: string
  /** The bucket to which the result is uploaded from `output`. */
  uploadTo?: Location | undefined
  /** Stop once it is known which providers would take the job. */
  dryRun?: boolean | undefined
  /** After planning, wait for `SwarmNode.confirm`. */
  confirm?: boolean | undefined
  /** Absolute path of the requirements file. Default: the program needs nothing beyond Ray and numpy. */
  requirements?: string | undefined
  /** The content of the requirements file at submission, with the files that it includes. Default: read it now. */
  requirementsText?: string | undefined
  /**
   * Packages detected in the working directory, in requirements file format, and the Python version they target. If no
   * provider has that version, the `otherPythons` are tried, and then any. An empty text means no packages.
   */
  packages?:
    | {
        text: string
        python?: string | undefined
        otherPythons?: string[] | undefined
        conda?: CondaSpec | undefined
        /** The project has a conda environment, which these packages replace. */
        lostConda?: boolean | undefined
        /** Set if the program does not need Ray. Lists the providers' preinstalled packages that it may import. */
        raylessImports?: string[] | undefined
        /** The job runs without these packages if they cannot be installed. */
        isOptional?: boolean | undefined
        /** How the packages differ from what the project declares, for the job's summary. */
        changes?: string[] | undefined
      }
    | undefined
  /** The project's declared requirements. Providers compare them with what is installed. */
  declared?: Declarations | undefined
  /**
   * The user's own environment. `changes` go into the summary, but do not fail a strict job. `withPypiTorch` replaces
   * `packages.text` if no provider can take the user's build of torch.
   */
  local?:
    | { changes?: string[] | undefined; aliases?: EnvironmentAliases | undefined; withPypiTorch?: string | undefined }
    | undefined
  /** Uploads the repository around the working directory. */
  repository?: Repository | undefined
  /** Where the upload and the home directory lie on the user's machine, which with `--on` is not this node's. */
  localPaths?: LocalPaths | undefined
  /** The user's time zone, which is the default for the variable TZ. */
  timeZone?: string | undefined
  /** The user's name, which a job gets with her home directory. */
  login?: string | undefined
  /** The shell's values of `LIBRARY_VARIABLES`, which are defaults for the job's. */
  libraryVariables?: Record<string, string> | undefined
  /** Set if the job runs at `/work` only because it cannot run in place. */
  isDisplaced?: boolean | undefined
  /** Folders of the working directory in which Python looks for modules, after those of the variable PYTHONPATH. */
  modulesIn?: string[] | undefined
  /**
   * Makes providers install the working directory, in editable mode. `version` is for build backends that would get it
   * from git.
   */
  project?: { version?: string | undefined } | undefined
  /** Whether providers mark the program's stderr in its log, for readers that request the markers. */
  marksStderr?: boolean | undefined
  /** Set if the submitter has standard input for the program, which it sends with `attach`. */
  stdin?: InputKind | undefined
  /**
   * Datasets by name (1 to 32 letters, digits, dots, dashes or underscores), with the absolute path of a file or
   * folder. Without a path, the node looks up a registered dataset by that name. `hub` is the URL of its model hub, if
   * the user specified one. `isResult` means that the folder is the output of a map workload, so none of its files are
   * excluded. Default: none.
   */
  data?: Array<Omit<RequestedData, 'from' | 'kept'>>
  /**
   * The named datasets whose content the job contains or derives from. Their access rules limit which providers may run
   * the job.
   */
  datasets?: DatasetUse[] | undefined
  /** Set by workloads, so that the node can determine `datasets`. */
  origin?: JobOrigin | undefined
  /** Names or ids of jobs that have to succeed before this one is offered. Default: none */
  after?: string[] | undefined
  /** The project's jobs whose results it lacks so far. This job gets the files of those that it waits for. */
  unapplied?: { root: string; jobs: UnappliedJob[] } | undefined
  /**
   * Set by engines and workloads; see `JobSpec`. `split` allows splitting a model across providers, `earlierStages` is
   * the layer assignment of the job that this one replaces, and `trustsMembers` means that members can run code in each
   * other's sandboxes.
   */
  split?: Split | undefined
  earlierStages?: Stage[] | undefined
  trustsMembers?: boolean | undefined
  /**
   * The prices shown to the user, which become the job's price ceiling. Set by `pinPrices`. If empty, the prices from
   * the job's first search are used. If absent, there is no price ceiling.
   */
  prices?: PriceRange[] | undefined
  /** The job's workload has a cost limit, which replaces the price ceiling. */
  hasWorkloadLimit?: boolean | undefined
  times?: JobTimes
  recipe?: JobRecipe | undefined
  /**
   * Notification targets for the end of the job.
   * @default the `notify` setting
   */
  notify?: string[] | undefined
}

/** Fields that apply only to a single job, not to a program that is started repeatedly, as by studies and services. */
export const SINGLE_JOB_FIELDS = [
  'name',
  'source',
  'env',
  'output',
  'uploadTo',
  'waitMs',
  'dryRun',
  'confirm',
  'recipe',
  'notify',
  'replaceSlow',
  'maxCostMicro',
  'after',
  'result'
] as const
export type SingleJobField = (typeof SINGLE_JOB_FIELDS)[number]

/**
 * The fields shared by all jobs of a repeatedly started program. The deadline is dropped too, since it would soon pass.
 */
export function withoutSingleJobFields<Job extends object>(job: Job): Omit<Job, SingleJobField | 'doneBy'> {
  const omittedFields: readonly string[] = [...SINGLE_JOB_FIELDS, 'doneBy']
  return Object.fromEntries(Object.entries(job).filter(([name]) => !omittedFields.includes(name))) as Job
}

/** The stored part of a submission: enough to resubmit it. */
export interface EarlierSubmission extends JobRecipe {
  job: JobId
  command: string[]
  /** Names of the program's environment variables. Their values are not stored. */
  variables: string[]
  /** Digest of the working directory as it was sent. */
  archive: Digest
  /** The digests of its datasets. */
  data?: Array<{ name: string; sha256: Digest }> | undefined
  /** Its container image, or else its Debian packages. */
  image?: { name: string; sha256: Digest } | undefined
  /** Present if the node can compare the values of the job's environment variables with those of a new submission. */
  inputs?: Omit<JobInputs, 'variables'> | undefined
}

/** A hypothetical job, for a forecast. */
export interface IntendedRun {
  command: readonly string[]
  /** Such as `rtx4090`, or `cpu`. */
  gpu: string
  /** GPUs per machine. */
  gpus: number
  nodes: number
  /** Bytes to upload to its providers. */
  bytes: number
}

export type Forecast = z.infer<typeof ForecastSchema>

/** The inputs that a job was pinned to at submission. */
export type SubmittedJob = z.infer<typeof SubmittedSchema>

/** The Debian packages of a job. */
export type SubmittedPackages = z.infer<typeof SubmittedPackagesSchema>

/** The container image of a job, which all its members get. */
export type SubmittedImage = z.infer<typeof SubmittedImageSchema>

/** The part of a working directory that is uploaded. */
export type PackedSource = z.infer<typeof PackedSourceSchema>

/** One provider in a job's plan or gang. */
export type JobMember = z.infer<typeof MemberSchema>

/** How many providers were left after each step of the search. */
export type JobFunnel = z.infer<typeof FunnelSchema>

/** The program's newest report (`swarm.report`). It is the job's own claim, and is forgotten when this node restarts. */
export type ProgressView = z.infer<typeof ProgressSchema>

/** One row of `swarm job list`. */
export type JobView = z.infer<typeof JobSchema>

/** A job in a list, with the workload that started it. */
export type ListedJob = JobView & { parent?: Parent | undefined }

/** Job filters. A job must match all that are given. */
export interface JobQuery {
  /** At most this many, newest first. Default: see `SwarmNode.listJobs`. */
  limit?: number | undefined
  /** Pagination cursor: only jobs submitted before this one. Pass the previous page's `next`. */
  before?: JobId | undefined
  /** Phases, end causes, `active` (not ended) or `failed` (any unsuccessful end). A job must match one of them. */
  states?: readonly string[] | undefined
  /** Only jobs submitted at this time or later. */
  sinceAt?: number | undefined
  /** Only jobs submitted at this time or earlier. */
  untilAt?: number | undefined
  name?: string | undefined
  /** The name or `parentKey` of the jobs' workload. */
  parent?: string | undefined
  /** A case-insensitive substring of the name or command. */
  text?: string | undefined
  /** If false, excludes dry runs, and plans that were declined or never confirmed. */
  plans?: boolean | undefined
  /** A prefix of the job ID. */
  id?: string | undefined
}

/** A page of jobs, newest first. */
export interface JobPage {
  jobs: ListedJob[]
  /** Set if older jobs match too. */
  next?: string | undefined
}

/** A step of a run and how long it took. protocol/README.md, section 12, lists the steps. */
export type Span = z.infer<typeof SpanSchema>

/** The network paths between the members of a multi-node job, as each member reported them. */
export type JobNetwork = z.infer<typeof JobNetworkSchema>

/** A job's full history: its events on this node, the step timings of all members, receipts and datasets. */
export interface JobEventHistory extends z.infer<typeof TimelineSchema> {
  receipts: ReceiptView[]
}

/** The result of a finished job. */
export type JobResult = z.infer<typeof ResultSchema>

export interface ResultOptions {
  output?: string
  /** The caller's current directory, whose later uploads must not contain `output`. */
  folder?: string
  /** A bucket to upload the result to. */
  uploadTo?: Location | undefined
  /** A pipeline step has yet to read the provider's copy, so this download does not allow its deletion. */
  isStillNeeded?: boolean
}

/** A chunk of a job's log that starts at byte `offset`. */
export interface LogChunk {
  offset: number
  bytes: Uint8Array
}

/**
 * A tunnel to the job's Ray dashboard: each call of `connect` opens one TCP connection to it, through the member that
 * runs Ray's head. Send `headers` (Ray's `authorization` token) with every request, unless that member adds them
 * itself.
 */
export interface DashboardTunnel {
  connect: () => Promise<Duplex>
  close: () => Promise<void>
  headers?: Record<string, string>
}

/** What to open in a running job. */
export interface AttachTarget {
  /** A new shell or program (see `node/files/transfer/shell-frames.ts`), the SSH server, or the job's input. */
  program: 'shell' | 'ssh' | 'stdin'
  /** As in `PortTarget`. */
  rank?: number | undefined
  /** Aborts the connection attempt. */
  signal?: AbortSignal | undefined
}

/** An open connection into a job, and the name of the provider at its other end. */
export interface Attachment {
  connection: Duplex
  provider: string
}

/** A port inside a running job. */
export interface PortTarget {
  port: number
  /** The provider's rank in the job (`SWARM_NODE_RANK`). Default: the provider that runs the program. */
  rank?: number | undefined
  /** Aborts the connection attempt. An open connection is not affected. */
  signal?: AbortSignal | undefined
  /** How long to wait for a restarting job or an unreachable provider. Default: 20 s */
  waitMs?: number | undefined
}

/** A receipt as this node keeps it, and who signed it. */
export interface ReceiptView extends Omit<z.infer<typeof ReceiptSchema>, 'envelope'> {
  /** The signed messages as received, for `swarm receipts verify FILE`. */
  bytes: Uint8Array
}

/** Selects receipts: those of leases that ended at `sinceAt` or later, and those of one job. */
export interface ReceiptQuery {
  sinceAt?: number | undefined
  job?: JobId | undefined
  /** By default, the newest come first. */
  oldestFirst?: boolean | undefined
  limit?: number | undefined
  /** Pagination cursor: the `timeKey` of the last receipt that the caller has. */
  after?: string | undefined
}

/** Whether a receipt is valid, and what is wrong with it. `receipt` is undefined if it could not be read. */
export interface ReceiptVerdict {
  valid: boolean
  problems: string[]
  receipt: ReceiptView | undefined
}

/** The fields that decide which providers may run a job. */
export type Placement = Partial<Pick<JobSubmission, 'needs' | 'only' | 'data' | 'datasets' | 'origin'>>

export interface UnappliedJob extends Pick<LocalPlaces, 'project' | 'workingDir' | 'isInPlace'> {
  job: string
  /** Why the new job must not get its files. */
  refusal?: string | undefined
}

/** The fields of a job that refer to servers. */
export interface JobSources {
  unapplied?: JobSubmission['unapplied']
  data?: ReadonlyArray<Pick<RequestedData, 'path' | 'hub' | 'endpoint' | 'copy' | 'except' | 'placeIn'>> | undefined
  image?: string | undefined
  /** The jobs that it waits for, which may write what it reads. */
  after?: readonly string[] | undefined
  uploadTo?: { url: string } | undefined
}
