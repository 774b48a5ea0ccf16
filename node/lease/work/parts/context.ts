/**
 * The context shared by all parts (components) of a lease. Commit, Started and LeaseGrant are protocol messages. With
 * the Commit, the requester confirms the lease and sends the job's details.
 */
import type { Effect } from '../../../../protocol/effects.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import type { Blob, Dataset, GpuRequest, PeerId, Versions } from '../../../../protocol/messages/messages.ts'
import type { Clock } from '../../../core/clock.ts'
import type { JobName } from '../../../machine/privileged/names.ts'
import type { Gpus } from '../../environment/packages/cuda.ts'
import type { SyncRole } from '../rank-variables.ts'
import type { LeaseReports } from './reports.ts'

/** The lease's lifecycle, as `LeaseWork` exposes it to its parts. */
export interface LeaseSignals {
  /** Aborted when the lease begins to stop. */
  signal: AbortSignal
  /** Aborted when the grace period of stopped programs ends. */
  over: AbortSignal
  /** Aborted when no program of the lease runs any more. */
  ended: AbortSignal
  /** Resolves once the sandbox exists. */
  sandbox: () => Promise<void>
  /** Resolves once the working directory is in the sandbox. Programs that started before do not see it. */
  work: () => Promise<void>
  /** Whether the program may start before Ray is up. */
  isAheadOfRay: () => boolean
  /** Set in every process of the job, to correlate its output with this run. */
  jobIdEnv: { SWARM_JOB: string; SWARM_TRACE: string }
}

type PrepareWork = Extract<Effect, { type: 'prepareWork' }>

/** The storage settings from the attempt's Commit message. */
export interface StorageInfo {
  requester: PeerId
  head: PeerId
  retentionMs: number
  /** The peers that may have the files of earlier attempts, best first. */
  holders: readonly PeerId[]
  /** Set on a replacement member. */
  discardsWrites?: boolean
  /** Set if no other member keeps a replica, and no later attempt reads the storage. */
  isForRequester?: boolean
}

/** Lease state that its parts need, and that the state machine's effects do not carry. */
export interface LeaseInfo {
  /** Whether all members can build source packages. */
  buildsSources?: boolean | undefined
  /** Whether all members can mount shared directories. */
  canShare?: boolean | undefined
  requester: PeerId
  /** Whether the requester is neither the owner, a friend, nor a member of this private network. */
  isStranger?: boolean
  /** The job's lead. */
  driver: PeerId | undefined
  /** All members, this one included. Undefined before the Commit. */
  members?: readonly PeerId[] | undefined
  /** The architecture of each member, such as `x64`. */
  architectures?: readonly string[] | undefined
  /** Whether the job can continue with fewer members. */
  isElastic?: boolean
  /** Whether the members wait minutes for a silent one. */
  ridesOutOutages?: boolean
  /** Whether every member runs the job's command (`--per-node`). */
  isPerNode?: boolean
  /** With `--total-gpus`: the members' numbers of GPUs. */
  gpusByRank?: readonly number[] | undefined
  /** This member's role in a job with `--sync`. */
  sync?: SyncRole | undefined
  /** Whether this member joined a running attempt with `--sync`. Its writes are discarded. */
  isReplacement?: boolean
  /** Whether Ray workers may join the running attempt. Known before the Commit. */
  addsWorkers?: boolean
  /** Set if this member is such a worker: its index, which is new each time that it joins. */
  addedIndex?: number | undefined
  /** Set if the job autoscales. */
  range?: { minNodes: number; maxNodes: number } | undefined
  /** The members that the requester has listed as lost or returned. */
  absent?: readonly PeerId[] | undefined
  /** The owner has set `--no-attach`. */
  refusesAttach?: boolean
  /** Whether the lease is past Started, and so billed. */
  isRunning?: boolean
  hasSetup?: boolean
  /** Whether the job allows Ray to start on demand. Known before the Commit. */
  defersRay?: boolean
  /** The lease's time limit, counted from the Started message. */
  termMs?: number | undefined
  /** Whether the job has `--forget`. */
  forgets?: boolean
  /** A similarity sketch of the uploaded archive, for incremental uploads. */
  archiveSketch?: string | undefined
  /** The versions in this provider's LeaseGrant. */
  versions?: Versions
  /** The job's command. Undefined before the Commit. */
  command?: string[] | undefined
  /** How long the members may take to get ready. Undefined before the Commit. */
  startMs?: number | undefined
  /** The storage settings from the Commit. */
  storage?: StorageInfo | undefined
  /** The job's datasets. Undefined before the Commit. */
  data?: readonly Dataset[] | undefined
  /** Set if a model is split: the layers by rank, and the name of its dataset. */
  split?: { layers: readonly number[]; data: string } | undefined
  /** The name of the dataset of which this member fetches only its own layers. */
  partialData?: string | undefined
  /** The container image in which the program runs. Undefined if it needs none, and before the Commit. */
  image?: Dataset | undefined
  /** Whether the job has an image. Known before the Commit. */
  wantsImage?: boolean
  /** Debian packages to add to the host's. Undefined if it needs none, and before the Commit. */
  packages?: Dataset | undefined
  /** The largest result that the requester accepts. Undefined before the Commit. */
  resultBytes?: number | undefined
  /** The job's requirements file. Undefined if it has none, and before the Commit. */
  requirements?: Blob | undefined
  /** The package indexes that this file chooses. */
  indexes?: IndexNeeds
  /** A summary of the job's packages, for estimating the environment build. */
  packageSketch?: string | undefined
  features?: string[] | undefined
  /** The GPUs that the job requests. `gpuVersions` describes those that it got. */
  gpus?: GpuRequest | undefined
  gpuVersions?: Gpus
}

/** The context that every part receives. */
export interface LeaseContext
  extends LeaseSignals,
    Pick<PrepareWork, 'lease' | 'epoch' | 'job' | 'attempt' | 'requester'>,
    Pick<LeaseReports, 'emit' | 'timeStep'> {
  self: PeerId
  name: JobName
  clock: Clock
  effect: PrepareWork
  info: () => LeaseInfo | undefined
  /** The lease's own folder on this host. */
  folder: string
  /** The prefix of paths in the sandbox; see `rootOf`. */
  root: string
  /** Reports a progress line to the user. Call it every few seconds to extend the attempt's deadline. */
  onPreparing: (line: string) => void
}
