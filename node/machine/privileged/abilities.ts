/**
 * The privileged operations that only some sandbox levels support, grouped into abilities. A level is a sandbox
 * implementation, chosen by the privileges that the host grants (see `LEVELS`). `Privileged` does not declare these
 * operations, so a caller has to use `hasAbility` or `requireAbility`.
 */
import type { EgressLink, EgressUsage } from './egress/egress.ts'
import { PrivilegedError } from './error.ts'
import { type Ability, levelHas, type LevelName, type LEVELS } from './isolation.ts'
import type { FileGate, GateEvents } from './mounts/gate.ts'
import type { LocalMountsAndLogin } from './mounts/local-paths.ts'
import type { JobName } from './names.ts'
import type {
  ImageSpec,
  MemoryReservation,
  PackagesSpec,
  PeerStats,
  PowerLimit,
  Privileged,
  RelayPair,
  TunnelPath,
  TunnelPeer
} from './verbs.ts'

/**
 * WireGuard tunnels between members, and relaying for other nodes. Without this ability, a job's connections use libp2p
 * streams.
 */
export interface Tunnels {
  /** Replaces the device's peers. Packets from an address that is not the peer's own are dropped. */
  setPeers(name: JobName, peers: TunnelPeer[]): Promise<void>
  peerStats(name: JobName): Promise<PeerStats[]>
  /**
   * Shares the tunnel's UDP port with path probes, which test network paths to a peer. Non-WireGuard datagrams that
   * arrive there are redirected to `probePort` on this host, and datagrams sent from `probePort` leave from the
   * tunnel's port. Call it after `createNetwork`.
   */
  openPaths(name: JobName, probePort: number): Promise<void>
  /**
   * Switches a running tunnel to another path to the peer, or accepts its datagrams from more addresses. Only packets
   * in flight can be lost. Each side switches its own direction. Rejects with `path-blocked` if the path needs a
   * default IPv6 route and this host has none.
   */
  switchPath(name: JobName, publicKey: Uint8Array, path: TunnelPath): Promise<void>
  /** Sets the tunnel's MTU, which is initially 1280. */
  setMtu(name: JobName, mtu: number): Promise<void>
  /**
   * Forwards datagrams between two addresses, in the kernel. Replaces any pair with the same ID, keeping its byte
   * counter. Datagrams that begin with `RELAY_BIND` (`relay.ts`) are delivered locally. Rejects with `path-blocked` if
   * a side has no route or is this host itself.
   * @param totalBytesPerSecond the combined rate limit of all this node's pairs; the latest value applies
   */
  relay(pair: RelayPair, totalBytesPerSecond: number): Promise<void>
  /** Bytes that all pairs have exchanged so far, IP headers included. */
  relayedBytes(): Promise<number>
  /** Stops relaying for a pair. Idempotent. */
  closeRelay(id: string): Promise<void>
}

/** Internet access for jobs that have a network of their own. */
interface Egress {
  /** Why this host cannot connect jobs to the internet now, or undefined if it can. Cheap while nothing changes. */
  egressMissing(): Promise<string | undefined>
  /**
   * Connects a job to the internet through this host, and to nothing else (see `egress.ts`). Call it after
   * `createNetwork` and before `createSandbox`. The sandbox then sends DNS queries to `host` on port 53, which the host
   * redirects to `DNS_FORWARDER_PORT`, where the caller must listen. Without root there is no link: the job joins the
   * host's network, and can reach everything that the host can.
   */
  openEgress(name: JobName): Promise<EgressLink | undefined>
}

/** Rules and counters on the link that `openEgress` returns. */
interface EgressFilter {
  /** Blocks more IPv4 addresses for a job with internet access. The host's own networks are always blocked. */
  forbidAddresses(name: JobName, addresses: string[]): Promise<void>
  /** Bytes that the job has exchanged with the internet so far. */
  egressUsage(name: JobName): Promise<EgressUsage>
}

/** Images, system packages, volumes and shared directories. */
interface Mounts {
  /**
   * Mounts an image's root file system in a sandbox. Call it after `attachWork`. Programs started with `inImage` then
   * run in it. The job owns all its files, and its writes are copy-on-write. Rejects with `attach-failed`.
   */
  attachImage(name: JobName, image: ImageSpec): Promise<void>
  /**
   * Adds packages to a sandbox's system files. If both have a file, the host's wins. Programs that are already running
   * see them too. Rejects with `attach-failed`.
   */
  attachPackages(name: JobName, packages: PackagesSpec): Promise<void>
  /**
   * Mounts a host directory, writable, at a path in the sandbox or its image. Several jobs can mount it at once.
   * Rejects with `attach-failed`, with `bad mount point: REASON` in the message if the path is the cause.
   */
  attachVolume(name: JobName, hostDir: string, path: string): Promise<void>
  /**
   * Covers a directory of the job with a FUSE mount that only the job's user can access, except for the mounts in it. The program that listens at
   * `FUSE_SOCKET` gets its descriptor, and has to serve it. Rejects with `attach-failed`.
   */
  attachShared(name: JobName, path: string): Promise<void>
  /**
   * Shows the job's files at `project`, and `/ray/home` at `home`, in the sandbox or its image. With a `home`, the files
   * move there and `/work` becomes a link to them. Without one, they are mounted a second time. Call it after
   * `attachWork` and `attachImage`. Later volumes below either path of the project appear below both. Nothing is hidden,
   * except an image's files if there is a `home`. Rejects like `attachVolume`.
   */
  attachLocalPaths(name: JobName, mounts: LocalMountsAndLogin): Promise<void>
  /** Speeds up reads from shared directories, if the host allows it. Call it once they are served, which resets the value. */
  raiseReadahead(name: JobName): Promise<void>
}

/** Without a mount namespace, a sandbox's folders are at other paths, and can be copies of the host's. */
interface Copies {
  /**
   * The prefix of the sandbox's directories, such as `/work`. Paths in `argv`, `env` and `cwd` must start with it. It
   * is known before the sandbox is created.
   */
  sandboxRoot(name: JobName): string
  /**
   * If a sandbox's `readOnly` paths are copied rather than mounted, copies a managed Python environment in advance so
   * that no job waits for it. The copy lasts until `keepReady(0)` empties the warm pool.
   */
  prepareVenv(path: string): Promise<void>
  /**
   * If a sandbox's `binds` are copied rather than mounted, copies the files that were added to the host directory since
   * the last copy.
   * @param inside the bind's path in the sandbox
   */
  refreshBind(name: JobName, inside: string): Promise<void>
  /**
   * A running build's directory may be moved out of `below`, and replaced by a symlink until `destroy`. Returns the
   * actual locations of such directories.
   */
  movedFolders(below: string): string[]
}

/**
 * Blocks reads of dataset files until they are downloaded. Without this ability, a program starts only once its
 * datasets are complete.
 */
export interface Gate {
  /**
   * Makes a sandbox's programs block when they open files that the caller names. Rejects with `gate-failed` if the
   * kernel does not support that.
   * @param sandbox resolves once the sandbox exists, so that setup can begin earlier
   */
  makeGate(name: JobName, sandbox: Promise<void>, events: GateEvents): Promise<FileGate>
}

/** GPU power limits. Without this ability, `powerProblem` must reject every limit. */
interface Power {
  /** Limits the power of GPUs until the job is destroyed, which restores the previous limits. */
  limitPower(name: JobName, limits: readonly PowerLimit[]): Promise<void>
}

/**
 * Memory eviction for jobs that share a unit. A provider accepts such jobs only if its sandbox reports `limitsMemory`.
 */
interface Eviction {
  /** Until the job is destroyed, evicts it if it exceeds its reservation while the unit has no memory left. */
  guardMemory(name: JobName, reservation: MemoryReservation): void
}

interface Abilities {
  tunnels: Tunnels
  egress: Egress
  egressFilter: EgressFilter
  mounts: Mounts
  copies: Copies
  gate: Gate
  power: Power
  eviction: Eviction
}

type OperationsOf<List> = List extends readonly [infer First extends Ability, ...infer Rest]
  ? Abilities[First] & OperationsOf<Rest>
  : unknown

/** What a level implements: the common operations, and those of each ability in its row of `LEVELS`. */
export type PrivilegedAt<L extends LevelName> = Privileged & { level: L } & OperationsOf<
    (typeof LEVELS)[L]['abilities']
  >

type WithLevel = Pick<Privileged, 'level'>

/** Whether the sandbox level has an ability. For callers that have a fallback, or their own error message. */
export function hasAbility<P extends WithLevel, A extends Ability>(
  privileged: P | undefined,
  ability: A
): privileged is P & Abilities[A] {
  return privileged !== undefined && levelHas(privileged.level, ability)
}

/** @throws PrivilegedError `missing-ability` */
export function requireAbility<A extends Ability>(privileged: WithLevel, ability: A): Abilities[A] {
  if (hasAbility(privileged, ability)) return privileged
  throw new PrivilegedError('missing-ability', `the ${privileged.level} sandbox does not support ${ability}`)
}
