/**
 * Jobs and their receipts as the HTTP API, the command line and the testnet see them. Times whose names end in `At` are
 * milliseconds of the wall clock, those in `Ms` are durations.
 */
import type { Duplex } from 'node:stream'
import type { CondaSpec } from '../lease/environment/conda/spec.ts'
import type {
  Digest,
  EndCause,
  JobId,
  Outcome,
  PeerId,
  Requirements,
  UnitOffer,
  UsageReceipt,
  SyncMode
} from '../../protocol/messages/messages.ts'
import type { Relation } from '../../protocol/contacts.ts'
import type { JobTimes } from '../../protocol/job-spec.ts'
import type { RunTime } from '../../protocol/market/run-time.ts'
import type { DatasetUse, JobOrigin } from '../files/data/dataset-use.ts'
import type { JobDataView } from '../files/data/progress.ts'
import type { LogPart } from '../files/transfer/job-files.ts'
import type { LogEvent } from '../core/events/events.ts'
import type { PairView } from '../network/paths/view.ts'
import type { JobRecipe, ResultUpload } from '../files/transfer/job-files.ts'
import type { PartOf } from './fields/parts.ts'
import type { Idle } from '../core/usage/idle.ts'
import type { MemberUsage } from '../core/usage/view.ts'
import type { LatestScalar } from '../../protocol/messages/scalars.ts'
import type { Location } from '../files/buckets/logins.ts'
import type { RequestedData } from '../files/data/own-sets.ts'
import type { WaitingForBusy } from '../core/text/waiting-for-busy.ts'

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
  /** Names or ids of jobs that have to end well before. The submission waits for them. Default: none */
  after?: string[] | undefined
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

export interface Forecast {
  /** Absent if no earlier run of the program has ended well. */
  run?: RunTime
  /** From the submission to the start of the program. Absent if this node has not started any job yet. */
  startMs?: number
}

/** What a job was fixed to when it was submitted. */
export interface SubmittedJob {
  job: JobId
  archive: PackedSource
  image?: SubmittedImage
  apt?: SubmittedPackages
  /** The rules that restrict its providers. */
  restrictedBy?: string[]
}

/** The packages of Debian that all members of a job get. */
export interface SubmittedPackages {
  /** Those that were named, with their versions. */
  name: string
  /** How many they are with what they need. */
  count: number
  sizeBytes: number
}

/** The container image of a job, which all its members get. */
export interface SubmittedImage {
  /** With its digest: `docker.io/library/python:3.12@sha256:…`. */
  name: string
  sizeBytes: number
  /** Only who has a login can read it at its registry. Providers get it from this node, and can read it too. */
  isPrivate?: true
}

/** The part of a working directory that goes to providers. `leftOut` has a sentence for each thing that does not. */
export interface PackedSource {
  sha256: Digest
  sizeBytes: number
  files: number
  leftOut: string[]
  /** About what the upload does contain, such as a password. */
  uploadWarnings?: string[] | undefined
}

export const JobPhase = {
  offered: 'offered',
  planned: 'planned',
  awarding: 'awarding',
  committing: 'committing',
  forming: 'forming',
  running: 'running',
  finishing: 'finishing',
  waiting: 'waiting',
  ended: 'ended'
} as const
export type JobPhase = (typeof JobPhase)[keyof typeof JobPhase]

/** One provider in a job's plan or gang. */
export interface JobMember {
  peer: PeerId
  name: string
  index: number
  region: string
  /** Whose machine it was when it was chosen. Absent in jobs of older versions. */
  relation?: Relation
  roles: Array<'head' | 'driver'>
  units: UnitOffer[]
  priceMicroPerGpuHour: number
  epoch: number
  /** Set if the provider was lost while the program ran and went on without it. `at` is when this node heard of the loss. */
  lost?: { at: number; cause: EndCause; detail: string }
  /** By when the job should go elsewhere if it can, because the provider's owner wants a break. */
  leavesAt?: number
  /** Why the provider could not keep what the program has written: its disk was full. */
  unkept?: string
  /** Set if the provider joined a running job: the rank that it took. It returns no files. */
  replaces?: number
  /** Set if `swarm job replace` needs no restart for this provider. */
  replaceableInPlace?: true
}

/** How many providers were left after each step of the search. */
export interface JobFunnel {
  seen: number
  matched: number
  asked: number
  answered: number
  bids: number
  refusals: Array<{ code: string; count: number; example: string }>
  /** Set if providers are busy and the job asks for a whole machine, because it states no memory. */
  couldShare?: boolean | undefined
  /** The pools that fit. `room`: how many more providers each could start. */
  pools?: Array<{ peer: PeerId; room: number; problem?: string | undefined }> | undefined
}

/** The program's newest report (`swarm.report`). It is the job's own claim, and is forgotten when this node restarts. */
export interface ProgressView {
  peer: PeerId
  step: number
  /** By name. Null stands for a number that is not finite, such as a loss that diverged. */
  metrics: Record<string, number | null>
  /** When the report reached this node. */
  at: number
}

/** One row of `swarm job list`. */
export interface JobView {
  job: JobId
  name: string
  attempt: number
  phase: JobPhase
  trace: string
  submittedAt: number
  startedAt: number | undefined
  endedAt: number | undefined
  nodes: number
  command: string[]
  /** The command as it was typed, such as `uv run train.py`. Absent if providers run it unchanged. */
  typedCommand?: string[] | undefined
  /** What it asks of each provider, with `gpus` as in `--gpus`. 0 means any amount. Absent in jobs of older versions. */
  requested?: { gpus?: string; cpus: number; memoryMib: number }
  dryRun?: true
  /** The container image in which it runs, with its digest. Absent if it needs none. */
  image?: string
  /** The packages of Debian that are added to the systems of its providers, with their versions. Absent if it needs none. */
  apt?: string
  /**
   * How its environment differs from its project's, such as `python 3.11 instead of 3.12`. `withPackageChanges` adds
   * what providers report.
   */
  packageChanges?: string[]
  /** The rules that limit its providers, such as `--only mine`. Absent if it may go to anyone. */
  restrictedBy?: string[]
  /** Names of the providers that still run it, although a later ban or change of friends excludes them. */
  noLongerAllowed?: string[]
  /** With `--sync`: whether the mode became active in the latest attempt, and the lines for its summary. */
  sync?: { mode: SyncMode; started: boolean; notes: string[] }
  output: string
  /** The planned, granted or leased providers, whichever is the latest. */
  members: JobMember[]
  /** Who wrote which part of the log, one for each attempt that ran. Absent in the first attempt. */
  logParts?: LogPart[]
  funnel: JobFunnel
  /** Set if the phase is `ended`, and sometimes already while it is `finishing`. */
  outcome: Outcome | undefined
  /** Absent until the program reports something. */
  progress?: ProgressView
  /** The latest scalars that a running program has logged with other libraries. Absent if it reports. */
  scalars?: LatestScalar[]
  /** What a provider last said that it prepares, such as packages or a model. Only until the program runs. */
  preparing?: string
  /** Set while the sandbox of a program that failed is kept, so that one can look into it. `untilAt` is when that ends. */
  held?: { outcome: Outcome; untilAt: number }
  /**
   * Set while all providers that fit are busy: how many there are, how many of them call this node when it is its turn, `why`
   * for people, and until when the job waits. Also set while it waits for `pools`.
   */
  waiting?: WaitingForBusy & { why: string; untilAt?: number }
}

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
  name?: string | undefined
  /** Part of the name or of the command, in upper or lower case. */
  text?: string | undefined
  /** False leaves out dry runs, and plans that were declined or never confirmed. */
  plans?: boolean | undefined
  /** The first characters of the id. */
  id?: string | undefined
}

/** Jobs, the newest first. `next` is there if older ones fit too: it is the `before` of the next page. */
export interface JobPage {
  jobs: JobView[]
  next?: JobId
}

/** A step of a run and how long it took. protocol/README.md, section 12, lists the steps. */
export interface Span {
  step: string
  node: string
  startMs: number
  ms: number
}

/** How the members of a job reached each other, as each of them said. Jobs on one provider have none of it. */
export interface JobNetwork {
  /** The way of member `peer` to member `pair.peer`. */
  paths: Array<{ attempt: number; peer: PeerId; pair: PairView }>
  /** Members that did not say. */
  untold: Array<{ attempt: number; peer: PeerId; reason: string }>
}

/** Everything that is known of a job: its events on this node, the steps of all members, receipts and data sets. */
export interface JobEventHistory {
  view: JobView
  events: LogEvent[]
  spans: Span[]
  receipts: ReceiptView[]
  /** The job's data sets, and how much of them each member has. */
  data: JobDataView[]
  /** Absent in nodes of version 0.1.0. */
  network?: JobNetwork
  /** How busy the providers of the last attempt are or were. Absent if none of them said so. */
  usage?: MemberUsage[]
  /** Set while the job's GPUs have done nothing for minutes. */
  idle?: Idle
}

/** What came back of a job. `missing` is true for a provider that had nothing to give or could not be reached. */
export interface JobResult {
  job: JobId
  outcome: Outcome
  output: string
  /** Set if the result belongs in a bucket. */
  upload?: ResultUpload | undefined
  /** Absolute path of the log. */
  log: string
  /** How the installed packages differ from those of the project, one entry for each. Absent if none does. */
  packageChanges?: string[]
  providers: Array<{
    peer: PeerId
    name: string
    folder: string
    sizeBytes: number
    missing: boolean
    reason: string
    /** What did not fit of the working directory. The result is complete without it. Absent if all of it came back. */
    leftBehind?: string
    /** Until when the provider keeps the result for later jobs, wall clock in ms. `folder` is empty if it did not come here. */
    keptUntilAt?: number
    /** With an empty `folder`: where the stored result was last downloaded. It may have been moved or edited since. */
    downloadedTo?: string
  }>
}

export interface ResultOptions {
  output?: string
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
export interface ReceiptView extends Omit<UsageReceipt, 'type' | 'unitTime'> {
  id: string
  role: 'requester' | 'provider' | 'both'
  signed: 'both' | 'provider'
  /** Why the requester did not sign. Empty if it signed or was not asked yet. */
  dispute: string
  /** How fast the requester saw its program run. Absent if that reported no steps. */
  speed?: { family: string; gpu: string; gpus: number; stepsPerSecond: number }
  /** The signed messages as they came, for `swarm receipts verify FILE`. */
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
