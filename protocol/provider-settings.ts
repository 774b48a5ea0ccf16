import type { ReusableEnvironment } from './fit/package-sketch.ts'
import type { Egress, PeerId, UdpReach, UnitId, UnitOffer, Versions } from './messages/messages.ts'
import type { PoolPolicy } from './pool/types.ts'
import type { ChargeSettings } from './payment/policy.ts'

/**
 * What this node offers and to whom. `allow` has peer ids, or `*` for everybody. `runtimeMissing` says why no job can
 * run here, or is empty.
 */
export interface ProviderSettings extends ChargeSettings {
  offering: boolean
  units: UnitOffer[]
  /**
   * How many packed jobs (those that accept a share of the CPU unit) may run on it at once. Default: every job gets the
   * whole unit.
   */
  maxSlots?: number
  region: string
  name: string
  priceMicroPerGpuHour: number
  allow: string[]
  /** Peers whose owner is a friend. Their jobs run here too. Default: none. */
  friends?: PeerId[]
  /**
   * The friend who owns each machine, so that a friend's machines share one position in the round robin. Default: each
   * machine has its own.
   */
  friendNames?: Readonly<Record<PeerId, string>>
  /** In a managed network, the person of each machine and project runner. She has one share. Default: none. */
  memberNames?: Readonly<Record<PeerId, string>>
  /** The user's machine for each deputy. A deputy uses her share, and cannot be charged money. Default: none. */
  deputyUsers?: Readonly<Record<PeerId, PeerId>>
  /** The owner's other machines, which never pay a price in a currency. Default: none. */
  owners?: PeerId[]
  /** Peers whose jobs never run here, whatever else allows them. Default: none. */
  banned?: PeerId[]
  /** The fraction of time that strangers get while other requesters are queued. Default: 0.03. */
  strangersPart?: number
  /** The longest lease. It may be the network's limit, from which `maxTermOf` exempts the owner. */
  maxTermMs: number
  /** What the admins of a managed network have set. Default: no limits. */
  limits?: NetworkLimits
  /** Caps how long a job keeps its units while its requester is offline. 0 or absent: no cap. */
  maxOrphanMs?: number
  maxArchiveBytes: number
  /** Whether requesters may open a shell or a connection into their running jobs. Default: true. */
  attach?: boolean
  /** Whether the jobs of strangers may have shared directories too. Default: false. */
  sharesWithAnyone?: boolean
  /** The GPU power limit during jobs, as the owner typed it. Default: the setting at startup. */
  powerLimit?: string
  diskMib: number
  versions: Versions
  addrs: string[]
  runtimeMissing: string
  notes: Record<string, string>
  /** Space for jobs' datasets: the cache limit, or the available disk space if that is less. Default: `diskMib`. */
  dataMib?: number
  /** What jobs may reach outside their sandbox if they ask for it. Default: nothing. */
  egress?: Egress
  /** Whether this provider builds the environment that a job's requirements file describes. Default: false. */
  builds?: boolean
  /** Whether its package index needs the owner's login. It then builds no environments for strangers. Default: false. */
  hasPrivateIndex?: boolean
  /** Package indexes that jobs may choose (`protocol/fit/indexes.ts`). Default: none. */
  indexes?: string[]
  /** Digests of requirements files whose environment is already built here. Default: none. */
  environments?: string[]
  /** The versions in `versions.pythons` that are installed, each with its own `environments`. Default: none. */
  installedPythons?: Record<string, string[]>
  /** The expected time to build an environment, based on earlier builds. Default: a minute. */
  buildMs?: number
  /** Existing environments whose packages a build can reuse. Default: none. */
  reusable?: ReusableEnvironment[]
  /** The allowed image registries, or `on` for all and `off` for none (`protocol/fit/image.ts`). Default: on. */
  images?: string[]
  /** Space for unpacked images: the store's limit, or the available disk space if that is less. Default: `diskMib`. */
  imageMib?: number
  /** The manifest digests of images that are fully unpacked here. Default: none. */
  heldImages?: string[]
  /** The volumes that are not empty, by requester. */
  heldVolumes?: Record<PeerId, Array<{ name: string; sizeBytes: number }>>
  /** This node's UDP reachability (NAT type). Absent or empty until it is known. */
  udp?: UdpReach | ''
  /** How many relays for tunnels this provider can use. Default: 0. */
  relays?: number
  /** When the owner's schedule requires all leases to end (wall clock), if ever. */
  leasesEndAt?: number
  /** When the node exits, if it runs only for a set time. */
  exitsAt?: number
  /**
   * Whether running jobs should migrate if they can, because the owner has paused or drained the machine. Default:
   * false.
   */
  leaving?: boolean
  /** When a machine that is not offered now will be offered again (wall clock). Default: not known. */
  offeredAgainAt?: number
  /** Set if a pause or the schedule is why the machine is not offered. */
  closedBy?: 'pause' | 'hours'
  /** The coming periods in which jobs may run, in order. Default: none. */
  windows?: OfferWindow[]
  /** GPUs that this machine has and does not offer now. Default: none. */
  withheld?: WithheldUnit[]
  /**
   * Units that are running a self-test, which takes seconds. An offer that needs them gets no response, so that the
   * requester retries; a refusal would fail the job. Default: none.
   */
  testing?: UnitId[]
  /** GPUs that are leased all together or not at all, because NCCL cannot start on a subset of them. Default: none. */
  together?: UnitId[]
  /** GPUs on which NCCL cannot start at all. They serve only jobs with one GPU in total. Default: none. */
  withoutNccl?: UnitId[]
  /** Makes this node a pool. The other settings then describe one of the providers that it can start. */
  pool?: PoolPolicy
  /** Why the pool cannot start providers, if the cause is outside the cluster, such as a revoked join token. */
  poolProblem?: string
}

export interface NetworkLimits {
  /** How many GPUs one user may hold at a time, at all providers together. */
  gpus?: number
  /** The users with another limit, as `memberNames` has them. */
  gpusByUser?: Readonly<Record<string, number | 'none'>>
  /** Set if the provider's `maxTermMs` is the network's: the longest lease of its owner's jobs. */
  ownersMaxTermMs?: number
  /** The nodes of this machine's owner, which have no limits here. */
  exempt: readonly PeerId[]
}

/** The longest lease that a requester gets here. */
export function maxTermOf({ maxTermMs, limits }: ProviderSettings, requester: PeerId): number {
  return limits?.exempt.includes(requester) === true ? (limits.ownersMaxTermMs ?? maxTermMs) : maxTermMs
}

/** Whether `maxTermOf` is the network's limit, and not the owner's. */
export function hasNetworkTerm({ limits }: ProviderSettings, requester: PeerId): boolean {
  return limits?.ownersMaxTermMs !== undefined && !limits.exempt.includes(requester)
}

export function limitsGpus({ limits }: ProviderSettings): boolean {
  return limits?.gpus !== undefined || Object.values(limits?.gpusByUser ?? {}).some((gpus) => gpus !== 'none')
}

/** A period in which jobs may run (wall clock). Without `endsAt`, it has no end. */
export interface OfferWindow {
  opensAt: number
  endsAt?: number
}

/** A GPU that is not offered. `reason` is the end of a sentence such as "the rtx4090 is not offered: …". */
export interface WithheldUnit {
  unit: UnitId
  model: string
  reason: string
  /** Set while the owner uses the GPU: what runs on it and how that affects jobs. Never sent to other peers. */
  ownUse?: string
}
