/** The verbs that only some levels have. `Privileged` does not declare them, so a caller has to use `has` or `need`. */
import type { EgressLink, EgressUsage } from './egress/egress.ts'
import { PrivilegedError } from './error.ts'
import { type Ability, levelHas, type LevelName, type LEVELS } from './isolation.ts'
import type { FileGate, GateEvents } from './mounts/gate.ts'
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

/** WireGuard between members, and relaying for others. Without it, streams carry the connections of a job. */
export interface Tunnels {
  /**
   * Makes these the peers of the device, and removes all others. Packets from an address that is not the peer's own are
   * dropped.
   */
  setPeers(name: JobName, peers: TunnelPeer[]): Promise<void>
  peerStats(name: JobName): Promise<PeerStats[]>
  /**
   * Gives the tunnel's port a second user, after `createNetwork`: datagrams that arrive there and are not WireGuard's go
   * to `probePort` on this host, and what is sent from `probePort` leaves from the tunnel's port.
   */
  openPaths(name: JobName, probePort: number): Promise<void>
  /**
   * Sends the datagrams to a peer over another path while the tunnel runs, or accepts them from further addresses. Only
   * packets that are under way can be lost. Each side switches its own direction. Rejects with `path-blocked` if this host
   * has no default route for IPv6 and the path needs one.
   */
  switchPath(name: JobName, publicKey: Uint8Array, path: TunnelPath): Promise<void>
  /** Sets the MTU of the tunnel, which is 1280 at first. */
  setMtu(name: JobName, mtu: number): Promise<void>
  /**
   * Passes datagrams on between two addresses, in the kernel. Replaces the pair with the same id, which keeps its
   * counter. Datagrams that begin with `RELAY_BIND` (`relay.ts`) stay on this host. Rejects with `path-blocked` if a side
   * has no route or is this host itself.
   * @param totalBytesPerSecond cap for all pairs of this node together; the last one given holds
   */
  relay(pair: RelayPair, totalBytesPerSecond: number): Promise<void>
  /** Bytes that all pairs have exchanged so far, IP headers included. */
  relayedBytes(): Promise<number>
  /** Ends a pair. Idempotent. */
  closeRelay(id: string): Promise<void>
}

/** Internet access for jobs that have a network of their own. */
interface Egress {
  /** Why this host cannot connect jobs to the internet now, or undefined if it can. Cheap while nothing changes. */
  egressMissing(): Promise<string | undefined>
  /**
   * Connects a job to the internet through this host, and to nothing else (see `egress.ts`). It comes after
   * `createNetwork` and before `createSandbox`. The sandbox then asks `host` at port 53 for names. The host redirects
   * these questions to its `NAMES_PORT`, where the caller has to listen. Without root there is no link: the job moves into
   * the host's network, and reaches all that the host does.
   */
  openEgress(name: JobName): Promise<EgressLink | undefined>
}

/** Rules and counters on the link that `openEgress` returns. */
interface EgressFilter {
  /** Blocks further IPv4 addresses for a job that is connected to the internet. The host's own networks always are. */
  forbidAddresses(name: JobName, addresses: string[]): Promise<void>
  /** Bytes that the job has exchanged with the internet so far. */
  egressUsage(name: JobName): Promise<EgressUsage>
}

/** Images, system packages and volumes. */
interface Mounts {
  /**
   * Gives a sandbox the root folder of an image, after `attachWork`. Programs that are started with `inImage` then run in it.
   * Everything in it belongs to the job, which changes only a copy. Rejects with `attach-failed`.
   */
  attachImage(name: JobName, image: ImageSpec): Promise<void>
  /**
   * Adds packages to the system files of a sandbox. Where both have a file, that of the host counts. Programs that run
   * already see them too. Rejects with `attach-failed`.
   */
  attachPackages(name: JobName, packages: PackagesSpec): Promise<void>
  /**
   * Mounts a host folder, writable, at a path of the sandbox or of its image. Several jobs can have it at once. Rejects with
   * `attach-failed`, and `bad mount point: REASON` in the message if the path is to blame.
   */
  attachVolume(name: JobName, hostDir: string, path: string): Promise<void>
}

/** Without a mount namespace, a sandbox's folders are at other paths, and can be copies of the host's. */
interface Copies {
  /**
   * Without a mount namespace, the folders of a sandbox, such as `/work`, are below this folder. Paths in `argv`, `env` and
   * `cwd` then have to begin with it. Known before anything is made.
   */
  sandboxRoot(name: JobName): string
  /** Where `readOnly` can be copies: makes that of a managed environment before a job waits for it, until `keepReady(0)`. */
  prepareVenv(path: string): Promise<void>
  /** Where `binds` can be copies: adds the files that the host folder has gained since. */
  refreshBind(name: JobName, inside: string): Promise<void>
  /** Where folders of running builds that belong below this one are. Until `destroy`, links take their places. */
  movedFolders(below: string): string[]
}

/** Without it, a program starts only once its datasets are complete. */
export interface Gate {
  /**
   * Makes programs of a sandbox wait when they open files that the caller names. Rejects with `gate-failed` where the
   * kernel cannot do that.
   * @param sandbox resolves once there is the sandbox, so that this can begin before
   */
  makeGate(name: JobName, sandbox: Promise<void>, events: GateEvents): Promise<FileGate>
}

/** Without it, `powerProblem` has to refuse every limit. */
interface Power {
  /** Limits the power of GPUs until the job is destroyed, which gives back the earlier limits. */
  limitPower(name: JobName, limits: readonly PowerLimit[]): Promise<void>
}

/** For packed jobs, which a provider accepts only if its sandbox reports `limitsMemory`. */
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

type VerbsOf<List> = List extends readonly [infer First extends Ability, ...infer Rest]
  ? Abilities[First] & VerbsOf<Rest>
  : unknown

/** What a level implements: the common verbs, and those of each ability in its row of `LEVELS`. */
export type PrivilegedAt<L extends LevelName> = Privileged & { level: L } & VerbsOf<(typeof LEVELS)[L]['abilities']>

type WithLevel = Pick<Privileged, 'level'>

/** For callers that have a fallback, or a refusal of their own. */
export function has<P extends WithLevel, A extends Ability>(
  privileged: P | undefined,
  ability: A
): privileged is P & Abilities[A] {
  return privileged !== undefined && levelHas(privileged.level, ability)
}

/** @throws PrivilegedError `missing-ability` */
export function need<A extends Ability>(privileged: WithLevel, ability: A): Abilities[A] {
  if (has(privileged, ability)) return privileged
  throw new PrivilegedError('missing-ability', `the ${privileged.level} sandbox does not support ${ability}`)
}
