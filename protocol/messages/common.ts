/** Basic message types: peer and job IDs, job requirements, and provider capabilities. */
import type { Payment } from './payment.ts'

/** A libp2p peer id as text (`12D3KooW…`). */
export type PeerId = string

/** `j-` and 16 lower-case hex digits, computed from the requester and the job's trace (`job-id.ts`). */
export type JobId = string

/** A SHA-256 digest as 64 hex digits. */
export type Digest = string

/** The UUID of a GPU, `claimed:n` for a declared GPU, or `cpu:0` for the CPU of a provider without GPUs. */
export type UnitId = string

/** The common fields of messages about one attempt of a job. */
export interface AttemptRef {
  job: JobId
  attempt: number
}

/**
 * The common fields of messages about a lease, or about the hold (a short reservation) before it. `epoch` is a fencing
 * token: it increases with each hold on a unit.
 */
export interface LeaseRef extends AttemptRef {
  epoch: number
}

/** A signed message. State machines see it only after the interpreter has verified the signature. */
export interface Signed<M> {
  from: PeerId
  /** Wall-clock milliseconds, like `expiresAt`. */
  issuedAt: number
  expiresAt: number
  body: M
  /**
   * The envelope as it was received or first encoded; it is never encoded again to be verified. Absent on a message
   * that this peer has not sent yet.
   */
  bytes?: Uint8Array
}

/**
 * The GPUs that each node needs. `models` are GPU classes in lower case; empty means any. Memory is the marketed size
 * in GB (10^9 bytes).
 */
export interface GpuRequest {
  models: string[]
  minMemoryGb: number
  maxMemoryGb: number
  count: number
  /** The minimum NVIDIA driver version, such as `580` or `580.65.06`. Absent or empty: any. */
  minDriver?: string
  /** The CUDA version that the driver has to support, such as `13.0`. Absent or empty: any. */
  minCuda?: string
  /** The minimum compute capability, such as `8.0`. Absent or empty: any. */
  minCompute?: string
  /**
   * Also accepts providers that do not report their driver. Set when `minDriver` is derived from the job's packages, so
   * that a guess excludes no provider.
   */
  driverIfKnown?: boolean
  /**
   * The job's packages have kernels for compute capabilities in [`codeFrom`, `codeBelow`). Absent or empty: no bound.
   * GPUs that report no capability match too.
   */
  codeFrom?: string
  codeBelow?: string
  /**
   * Driver branches such as `535,570` that are accepted despite `minCuda` on data center GPUs, because the job's image
   * has CUDA's forward compatibility libraries for them.
   */
  compatDrivers?: string
  /**
   * From this compute capability on, the job's packages have kernels only as PTX, which takes this driver to compile.
   * A large offer omits it, so the requester also checks adverts and bids.
   */
  ptx?: { compute: string; driver: string }
  /** Asks the provider to derive `ptx` from the lock, since the requester does not know all of the job's packages. */
  ptxFromLock?: boolean
}

/** A GPU or CPU that can be leased, as adverts and bids describe it. */
export interface UnitOffer {
  unit: UnitId
  model: string
  vramMib: number
  memoryGb: number
  /** Whether the GPU was declared in `SWARM_CLAIM_GPUS` instead of detected. */
  claimed: boolean
  cpus: number
  memoryMib: number
  /** The compute capability of an NVIDIA GPU, such as `8.6`. Absent or empty: not known. */
  compute?: string
}

export interface Blob {
  sha256: Digest
  sizeBytes: number
}

/**
 * What a provider must know about a job's container image before it bids. With `libc`, it instead describes Debian
 * packages that are layered over the provider's own system.
 */
export interface ImageNeed {
  /** The digest of the manifest that lists the layers. */
  list: Digest
  /** The download size of all layers. */
  sizeBytes: number
  /** The requester's estimate of the unpacked size. */
  diskBytes: number
  /** The registry to pull from, such as `docker.io`. Empty: only the requester has the layers. */
  host: string
  /** The CPU architecture that it was built for, as in `Versions.arch`. */
  arch: string
  /** The minimum glibc version for the Debian packages. Absent or empty for a container image, which brings its own. */
  libc?: string
}

export const SYNC_MODES = ['compressed', 'local'] as const
export type SyncMode = (typeof SYNC_MODES)[number]

/** What a job needs, for each of its nodes. Offers contain it, and queries for adverts use it as the filter. */
export interface Requirements {
  nodes: number
  /** Set if a Ray job may grow from `nodes` to this many members. */
  maxNodes?: number | undefined
  /** Set if the members together lease this many GPUs, in any counts (`protocol/fit/total.ts`). */
  totalGpus?: number | undefined
  gpus: GpuRequest | undefined
  cpus: number
  memoryMib: number
  /** Empty: any region. */
  region: string
  /** 0: no limit. */
  maxPriceMicroPerGpuHour: number
  /** Whether the job accepts GPUs that were declared instead of detected. */
  acceptClaimed: boolean
  archiveBytes: number
  /**
   * A similarity sketch of the archive, for incremental uploads. If absent, the archive is uploaded in full and not
   * cached.
   */
  archiveSketch?: string
  /** Expected run time. 0: unknown. */
  durationMs: number
  /** The longest time that the lease may last (`--max-time`). */
  termMs: number
  /** Matched by minor version. `none`: the program needs no Ray. Empty: any version, but the same on all members. */
  ray: string
  python: string
  /** Digest of the requirements file, which lists what the program needs besides Ray and numpy. Empty: nothing. */
  requirements: Digest
  /** Run the command once on every member instead of once on the lead. */
  perNode: boolean
  egress: Egress
  /** The size of all data sets together. */
  dataBytes: number
  /**
   * The minimum number of members with which a running job continues, or a later attempt starts. 0 means all `nodes`.
   */
  minNodes: number
  /** The package index that the requirements file names instead of the provider's. Absent or empty: none. */
  index?: string
  /** The requirements file's extra indexes. */
  extraIndexes?: string[]
  /** A sketch of the required packages, for estimating the build time. See `protocol/fit/package-sketch.ts`. */
  packageSketch?: string
  /** Whether providers have to fetch data sets from a model hub. */
  hub?: boolean
  /** Whether providers must delete all of the job's data afterwards. */
  forget?: boolean
  /**
   * Set if the job does not appear to use Ray, so providers may start Ray on demand.
   */
  rayOnDemand?: boolean
  /** `any`, `full`, or a comma-separated list of guarantees (`protocol/fit/isolation.ts`). Default: `any`. */
  isolation?: string | undefined
  /** The job may share a CPU unit with others. A provider without `packing` gives it the whole unit. */
  packed?: boolean | undefined
  /** The job is a worker of a map, which its requester returns for a `Rival`. */
  divisible?: boolean | undefined
  /** A service's replica. Another takes over at the end of its term, so no claim counts on its units. */
  isService?: boolean | undefined
  /** How the members' training processes synchronize. If absent, the program handles it. */
  sync?: SyncMode | undefined
  /** What providers must have, and options of the job. See `Feature`. */
  features?: string[]
  /** Identifies the program, so that the speeds of its runs can be compared. Absent or empty: not comparable. */
  family?: string
  /** Absent: the program runs in the provider's own system. */
  image?: ImageNeed | undefined
  /** The currency that the requester pays in, and its wallet's chain. If absent, it accepts no paid lease. */
  pays?: Payment
  /**
   * The denomination of the job's price limit or budget: a currency or `credits`. The job then accepts only bids in
   * that denomination, and free ones. Default: `credits` if there is a price limit.
   */
  limitUnit?: string
}

/** The requirements of a program that needs only Ray and numpy, all of its nodes, and no network. */
export const PLAIN_PROGRAM: Readonly<
  Pick<Requirements, 'requirements' | 'perNode' | 'egress' | 'dataBytes' | 'minNodes'>
> = Object.freeze({ requirements: '', perNode: false, egress: '', dataBytes: 0, minNodes: 0 })

/** Requirements that every provider meets. */
export const NO_REQUIREMENTS: Readonly<Requirements> = Object.freeze({
  nodes: 1,
  gpus: undefined,
  cpus: 0,
  memoryMib: 0,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: true,
  archiveBytes: 0,
  durationMs: 0,
  termMs: 0,
  ...PLAIN_PROGRAM,
  ray: '',
  python: ''
})

/** What a job's sandbox can reach: nothing, or the internet through the host, but never the host's own networks. */
export const Egress = { none: '', internet: 'internet' } as const

export type Egress = (typeof Egress)[keyof typeof Egress]

/** A data set that the program finds in `$SWARM_DATA/<name>`. Its manifest lists files and chunks. */
export interface Dataset {
  /** 1 to 32 letters, digits, dots, dashes or underscores, unique in the job. */
  name: string
  manifest: Blob
  sizeBytes: number
  /** Other peers that store it as the result of an earlier job. */
  keptBy?: DataHolder[]
}

/** A peer that has a data set, and where it can be reached. */
export interface DataHolder {
  peer: PeerId
  addrs: string[]
}

/** A provider's software versions and capabilities. */
export interface Versions {
  swarm: string
  ray: string
  /** In an advert, the provider's default Python. In a bid or grant, the version that this job gets. */
  python: string
  /**
   * Other minor versions of Python that the provider has or installs on request. Absent or empty in grants.
   */
  pythons?: string[]
  arch: string
  /** The NVIDIA driver, such as `580.65.06`. Absent or empty: there is none, or it is not known. */
  driver?: string
  /** The highest CUDA version that the driver supports, such as `13.0`. Absent or empty: not known. */
  cuda?: string
  /** Whether, as the lead, it writes a lock file that works across CPU architectures. */
  mixedArch?: boolean
  /** Whether it fetches data sets from a model hub. */
  hub?: boolean
  /** `full`, `userns` or `process`. Absent: the full sandbox with WireGuard. */
  sandbox?: string
  /**
   * A comma-separated list of the full sandbox's guarantees that this one lacks, plus `wireguard` if that is
   * unavailable.
   */
  lacks?: string
  /** The features that it supports. See `Feature`. */
  features?: string[]
  /** Whether it runs programs in container images. */
  images?: boolean
  /**
   * The system's glibc version, such as `2.36`. Absent or empty if Debian packages cannot be added.
   */
  libc?: string
  /**
   * How programs see a dataset that is still downloading: one of `DataFiles`.
   */
  dataFiles?: string
}

/**
 * - `waits`: all files are listed, and opening one blocks until it is downloaded
 * - `whole`: the program starts only after the whole dataset is downloaded
 */
export const DataFiles = { waits: 'waits', whole: 'whole' } as const

export interface Endpoint {
  address: string
  port: number
}

/**
 * A node's UDP reachability.
 * - `open`: it receives unsolicited datagrams
 * - `easy`: behind a stateful firewall, or a NAT with endpoint-independent mapping
 * - `hard`: behind a symmetric NAT, which maps each destination to an unpredictable port
 * - `none`: UDP is blocked
 */
export const UdpReach = { open: 'open', easy: 'easy', hard: 'hard', none: 'none' } as const

export type UdpReach = (typeof UdpReach)[keyof typeof UdpReach]

/** A public node that relays tunnel datagrams. */
export interface RelayPoint extends Endpoint {
  peer: PeerId
  /** The round-trip time from the member that lists this relay, in microseconds. 0: unknown. */
  rttUs: number
}

/**
 * Hints that help other members find a path to this one.
 */
export interface PathHints {
  /** Relays that this member can use, the nearest first. */
  relays?: RelayPoint[]
  /** The version of the path probes (`node/network/paths/`) that it responds to. 0 or absent: none. */
  paths?: number
  /** A `StreamUse` value. Absent if it does not support streams. */
  streams?: number
}

/**
 * When a member uses libp2p streams instead of WireGuard.
 * - `fallback`: if WireGuard finds no path
 * - `noUdp`: for all peers outside its local network
 * - `always`: for all peers
 */
export const StreamUse = { fallback: 1, noUdp: 2, always: 3 } as const
