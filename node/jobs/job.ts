/**
 * Jobs and their receipts as the HTTP API, the command line and the testnet see them. Times whose names end in `At` are
 * milliseconds of the wall clock, those in `Ms` are durations.
 */
import type * as z from 'zod'
import type { Duplex } from 'node:stream'
import type { Declarations } from '../lease/environment/check/declarations.ts'
import type { CondaSpec } from '../lease/environment/conda/spec.ts'
import type { Digest, JobId, Requirements } from '../../protocol/messages/messages.ts'
import type { PriceRange } from '../../protocol/payment/prices.ts'
import type { JobTimes } from '../../protocol/job-spec.ts'
import type { DatasetUse, JobOrigin } from '../files/data/dataset-use.ts'
import type { JobInputs, JobRecipe } from '../files/transfer/job-files.ts'
import type { Parent } from './parent.ts'
import type { PartOf } from './fields/parts.ts'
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

export { JobPhase } from './phase.ts'

/** A job as a user submits it, with fields of `fields/table.ts`. The node fills in the sizes and digests in `needs`. */
export interface JobSubmission extends PartOf<'job'> {
  /** Shown to providers. Default: the program's name. */
  name: string
  needs: Omit<Requirements, 'archiveBytes' | 'requirements' | 'dataBytes' | 'image'>
  command: string[]
  /**
   * The working directory to pack, or a `.tar.zst` that is packed already. `without` names paths in the directory that stay
   * here because they hold secrets, and `alsoFrom` folders whose files are packed too, as if they lay at the top of the
   * directory. All paths are absolute, and '' stands for no files at all.
   */
  source: { dir: string; without?: string[]; alsoFrom?: string[] } | { archive: string }
  /** For the program alone: never journalled or logged, and kept in a file of mode 0600 until the program has started. */
  env: Record<string, string>
  /** Absolute folder that receives `log.txt` and a folder for each provider when the job ends. */
  output: string
  /** The bucket to which the result is uploaded from there. */
  uploadTo?: Location | undefined
  /** Ends once it is known which providers would take it. */
  dryRun?: boolean | undefined
  /** Waits with the plan for `SwarmNode.confirm`. */
  confirm?: boolean | undefined
  /** Absolute path of the requirements file. Default: the program needs nothing beyond Ray and numpy. */
  requirements?: string | undefined
  /** Its text at the submission, with the files that it includes. Default: it is read now. */
  requirementsText?: string | undefined
  /**
   * Packages that were found in the working directory, as the text of a requirements file, and the Python that they are made
   * for. If no provider has that Python, the `otherPythons` are tried, and then any. An empty text is the same as none.
   */
  packages?:
    | {
        text: string
        python?: string | undefined
        otherPythons?: string[] | undefined
        conda?: CondaSpec | undefined
        /** The project has a conda environment, which these packages replace. */
        lostConda?: boolean | undefined
        /** Set if the program does not need Ray: the providers' own packages that it may import. */
        raylessImports?: string[] | undefined
        /** The job runs without these packages if they cannot be installed. */
        isOptional?: boolean | undefined
        /** How they differ from what the project declares, for the job's summary. */
        changes?: string[] | undefined
      }
    | undefined
  /** What the project declares. Providers compare it with what is installed. */
  declared?: Declarations | undefined
  /** Folders of the working directory in which Python looks for modules, after those of the variable PYTHONPATH. */
  modulesIn?: string[] | undefined
  /** Makes providers install the working directory, in editable mode. `version` is for backends that would ask git. */
  project?: { version?: string | undefined } | undefined
  /** Whether providers mark the program's stderr in its log, for readers that ask for the marks. */
  marksStderr?: boolean | undefined
  /**
   * Data sets by name (1 to 32 letters, digits, dots, dashes or underscores), with the absolute path of a file or folder.
   * Without a path, the node looks for a data set that it knows by this name. `hub` is the address of the hub that has it,
   * if the user named one. With `isResult`, a map has written the folder, so no file of it is left out. Default: none.
   */
  data?: Array<Omit<RequestedData, 'from' | 'kept'>>
  /** The named datasets whose content it carries or derives from. Their rules restrict it. */
  datasets?: DatasetUse[] | undefined
  /** Set by workloads, so that the node finds those datasets. */
  origin?: JobOrigin | undefined
  /** Names or ids of jobs that have to succeed before this one is offered. Default: none */
  after?: string[] | undefined
  /** These three are described in `JobSpec`. Engines and workloads set them. */
  split?: Split | undefined
  earlierStages?: Stage[] | undefined
  trustsMembers?: boolean | undefined
  /**
   * The prices that its user has seen, which `pinPrices` sets. Empty: those that the job's first search finds. Absent: it
   * has no ceiling, as in workloads that 0.5.0 stored.
   */
  prices?: PriceRange[] | undefined
  /** The cost limit of its workload replaces the price ceiling. */
  hasWorkloadLimit?: boolean | undefined
  times?: JobTimes
  recipe?: JobRecipe | undefined
  /**
   * Who is told when the job has ended.
   * @default those of the setting `notify`
   */
  notify?: string[] | undefined
}

/** What is said of one job alone, and not of a program that is started again and again, as by studies and services. */
export const OF_ONE_JOB = [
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
export type OfOneJob = (typeof OF_ONE_JOB)[number]

/** What all jobs of a program have in common that is started again and again. A deadline would soon be over. */
export function programJob<Job extends object>(job: Job): Omit<Job, OfOneJob | 'doneBy'> {
  const left: readonly string[] = [...OF_ONE_JOB, 'doneBy']
  return Object.fromEntries(Object.entries(job).filter(([name]) => !left.includes(name))) as Job
}

/** What is left of a submission: enough to submit the same again. */
export interface EarlierSubmission extends JobRecipe {
  job: JobId
  command: string[]
  /** Names of the program's variables. Their values are not kept. */
  variables: string[]
  /** Digest of the working directory as it was sent. */
  archive: Digest
  /** Nodes up to 0.5.0 report neither this nor the following fields. */
  data?: Array<{ name: string; sha256: Digest }> | undefined
  /** Its container image, or else its Debian packages. */
  image?: { name: string; sha256: Digest } | undefined
  /** Present if the node can compare the values of the job's variables. */
  inputs?: Omit<JobInputs, 'variables'> | undefined
}

/** A job that somebody thinks of. */
export interface IntendedRun {
  command: readonly string[]
  /** Such as `rtx4090`, or `cpu`. */
  gpu: string
  /** GPUs of each machine. */
  gpus: number
  nodes: number
  /** What has to be sent to its providers. */
  bytes: number
}

export type Forecast = z.infer<typeof ForecastSchema>

/** What a job was pinned to when it was submitted. */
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

/** A job in a list, with the workload that has started it. */
export type ListedJob = JobView & { parent?: Parent | undefined }

/** Selects jobs. Everything that is given has to fit. */
export interface JobQuery {
  /** At most this many, the newest first. Default: those that `SwarmNode.listJobs` says. */
  limit?: number | undefined
  /** Only jobs that were submitted before this one: the `next` of the page before. */
  before?: JobId | undefined
  /** Phases, causes of an end, `active` (not ended) or `failed` (any bad end). One of them has to fit. */
  states?: readonly string[] | undefined
  /** Only jobs submitted at this time or later. */
  sinceAt?: number | undefined
  /** Only jobs submitted at this time or earlier. */
  untilAt?: number | undefined
  name?: string | undefined
  /** The name or the `parentKey` of their workload. */
  parent?: string | undefined
  /** Part of the name or of the command, in upper or lower case. */
  text?: string | undefined
  /** False leaves out dry runs, and plans that were declined or never confirmed. */
  plans?: boolean | undefined
  /** The first characters of the id. */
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

/** The paths between the members of a multi-node job, as each reported them. */
export type JobNetwork = z.infer<typeof JobNetworkSchema>

/** Everything that is known of a job: its events on this node, the steps of all members, receipts and data sets. */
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

/** A piece of a job's log that starts `offset` bytes into it. */
export interface LogChunk {
  offset: number
  bytes: Uint8Array
}

/**
 * A way to the job's Ray dashboard: each call of `connect` opens one TCP connection to it, through the member that runs Ray's
 * head. `headers` have to go with every request (Ray's token: `authorization`), unless that member adds them itself.
 */
export interface DashboardTunnel {
  connect: () => Promise<Duplex>
  close: () => Promise<void>
  headers?: Record<string, string>
}

/** What to open in a running job. */
export interface AttachTarget {
  /** A new shell or program (see `node/files/transfer/shell-frames.ts`), or the SSH server. */
  program: 'shell' | 'ssh'
  /** As in `PortTarget`. */
  rank?: number | undefined
  /** Ends the wait for the connection. */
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
  /** Place of the provider among the job's members (`SWARM_NODE_RANK`). Default: the one that runs the program */
  rank?: number | undefined
  /** Ends the wait for a connection. A connection that is open stays. */
  signal?: AbortSignal | undefined
  /** How long to wait for a job that starts again or a provider that cannot be reached. Default: 20 s */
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
  /** The `timeKey` of the last receipt that the caller has. Those that follow it are listed. */
  after?: string | undefined
}

/** Whether a receipt is valid, and what is wrong with it. `receipt` is undefined if it could not be read. */
export interface ReceiptVerdict {
  valid: boolean
  problems: string[]
  receipt: ReceiptView | undefined
}
