/** What every part of a lease knows about that lease. */
import type { Effect } from '../../../../protocol/effects.ts'
import type { IndexNeeds } from '../../../../protocol/fit/indexes.ts'
import type { Blob, Dataset, GpuRequest, PeerId, Versions } from '../../../../protocol/messages/messages.ts'
import type { Clock } from '../../../core/clock.ts'
import type { JobName } from '../../../machine/privileged/names.ts'
import type { Gpus } from '../../environment/packages/cuda.ts'
import type { SyncPlace } from '../rank-variables.ts'
import type { LeaseReports } from './reports.ts'

/** What `LeaseWork` tells its parts. */
export interface LeaseSignals {
  /** Aborted when the lease begins to stop. */
  signal: AbortSignal
  /** Aborted when stopped programs get no more time to save their work. */
  over: AbortSignal
  /** Aborted when no program of the lease runs any more. */
  ended: AbortSignal
  /** Resolves once the sandbox exists. */
  sandbox: () => Promise<void>
  /** Resolves once the working directory is in the sandbox. Programs that started before do not see it. */
  work: () => Promise<void>
  /** Whether the program may start before Ray is up. */
  isAheadOfRay: () => boolean
  /** Variables for every process of the job, by which its output can be assigned to this run. */
  identity: { SWARM_JOB: string; SWARM_TRACE: string }
}

type PrepareWork = Extract<Effect, { type: 'prepareWork' }>

/** What the attempt's Commit says about the storage. */
export interface StorageInfo {
  requester: PeerId
  head: PeerId
  retentionMs: number
  /** The peers that may have the files of earlier attempts, best first. */
  holders: readonly PeerId[]
  /** Set at a replacement. */
  discardsWrites?: boolean
}

/** What the work of a lease needs to know from the peer's state, because no effect contains it. */
export interface LeaseInfo {
  /** Whether all members can build source packages. */
  buildsSources?: boolean
  requester: PeerId
  driver: PeerId | undefined
  /** All members, this one included. Undefined before the Commit. */
  members?: readonly PeerId[] | undefined
  /** The architecture of each member, such as `x64`. */
  architectures?: readonly string[] | undefined
  /** Whether the job can go on with fewer members. */
  isElastic?: boolean
  /** Whether every member runs the job's command (`--per-node`). */
  isPerNode?: boolean
  sync?: SyncPlace | undefined
  /** Whether this member joined a running attempt. Nothing that it writes counts. */
  isReplacement?: boolean
  /** The owner has set `--no-attach`. */
  refusesAttach?: boolean
  /** Whether all members set the variables that make one training of their programs. Older versions do not. */
  joinsTrainings?: boolean
  /** Whether the lease is past Started, and so billed. */
  isRunning?: boolean
  hasSetup?: boolean
  /** The time limit, from Started on. */
  termMs?: number | undefined
  /** Whether the job has `--forget`. */
  forgets?: boolean
  archiveSketch?: string | undefined
  /** What this provider has granted. */
  versions?: Versions
  /** The job's command. Undefined before the Commit. */
  command?: string[] | undefined
  /** How long the members may take to get ready. Undefined before the Commit. */
  startMs?: number | undefined
  /** What the Commit says about the run's storage. */
  storage?: StorageInfo | undefined
  /** The job's data sets. Undefined before the Commit. */
  data?: readonly Dataset[] | undefined
  /** The container image in which the program runs. Undefined if it needs none, and before the Commit. */
  image?: Dataset | undefined
  /** Whether there will be one. */
  wantsImage?: boolean
  /** Packages of Debian that its programs find beside the host's own. Undefined if it needs none, and before the Commit. */
  packages?: Dataset | undefined
  /** The largest result that the requester takes. Undefined if it does not say so, as in older versions. */
  resultBytes?: number | undefined
  /** The job's requirements file. Undefined if it has none, and before the Commit. */
  requirements?: Blob | undefined
  /** The package indexes that this file chooses. */
  indexes?: IndexNeeds
  packageSketch?: string | undefined
  features?: string[] | undefined
  /** The GPUs that the job asks for, and those that it has. */
  gpus?: GpuRequest | undefined
  gpuVersions?: Gpus
}

/** What all parts can know and tell. */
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
  /** See `rootOf`. */
  root: string
  /** Called every few seconds while something is prepared, so that the attempt waits. @param line for people */
  onPreparing: (line: string) => void
}
