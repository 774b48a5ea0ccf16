/**
 * The interface to everything on a host that needs root: namespaces, WireGuard, nftables, cgroups and bubblewrap. It is
 * a small, closed set of operations, called verbs, with typed, serialisable arguments. This folder imports no npm
 * package, so that it can run as a separate process, while everything that parses untrusted input runs unprivileged.
 * The full sandbox therefore trusts no argument: `signatures.ts` checks their types, and `arguments/` checks paths and
 * ports against the node's `Policy`.
 *
 * Every verb is idempotent where possible, and every resource is recorded in `stateDir` before it is created. All names
 * on the host derive from `JobName`, so a sweep (the cleanup of leftovers at startup) touches only its own node's
 * resources.
 */
import type { Duplex, Readable, Writable } from 'node:stream'
import type { Server, Socket } from 'node:net'
import type { HostNames } from './hosts.ts'
import type { Isolation, LevelName } from './isolation.ts'
import type { JobName } from './names.ts'
import type { JobActivity } from './host/activity.ts'
import type { JobUsage } from './usage.ts'

/** What this host can do. */
export interface Capabilities {
  root: boolean
  wireguard: 'kernel' | 'wireguard-go' | 'none'
  nftables: boolean
  bubblewrap: boolean
  cgroup: 'v2' | 'v1' | 'none'
  /** Whether a cgroup limits each job's CPU time. */
  limitsCpu?: boolean
  /** Where jobs have their folders, if not in the node's data directory. */
  scratch?: string | undefined
  /**
   * How jobs are isolated on this host. Defaults to the best protection of the sandbox level (`atBest` in
   * `isolation.ts`).
   */
  isolation?: Isolation
  /** Why a job's connections cannot be routed over libp2p streams, the alternative to WireGuard. Absent if they can. */
  streamsMissing?: string
  /** Why no folder can be attached to a running sandbox, which building environments needs. Absent if it works. */
  attachMissing?: string
  /** Why file gates, which block a program from opening an incomplete file, do not work. Absent if they do. */
  gateMissing?: string
  /** Why no job can run in a container image. Absent if it can. */
  imagesMissing?: string
  /** Why jobs cannot share directories with other providers. Absent if they can. */
  sharingMissing?: string
  /** The version of the host's C library, if Debian packages can be added to its system files. */
  libc?: string
  /** One line for each missing part, with the command that installs it. Empty if nothing is missing. */
  missing: string[]
}

/**
 * The network of a job: a namespace with a WireGuard device that has a key and a port. Addresses and peers come later,
 * with `assignAddresses` and `setPeers`.
 */
export interface NetworkSpec {
  name: JobName
  /** Raw X25519 private key, 32 bytes. Never in argv, environment or log. */
  privateKey: Uint8Array
  /** UDP port of the WireGuard socket, which stays in the host's namespace. */
  listenPort: number
}

/** One peer of a job's device. The caller computes the allowed IPs itself and never takes them from the wire. */
export interface TunnelPeer {
  publicKey: Uint8Array
  presharedKey?: Uint8Array
  /**
   * A real address, for peers without path probes and for IPv6. Only the initiator of a pair has it. The responder learns
   * the endpoint from the first handshake.
   */
  endpoint?: { address: string; port: number }
  /**
   * In place of `endpoint`: the device gets a fixed virtual endpoint for the peer, and nftables sends its datagrams on
   * this path. Both sides of a pair have one.
   */
  path?: TunnelPath
  /**
   * With `path`: this side starts the handshake as soon as the peer is set, and again whenever this number changes,
   * because WireGuard itself retries only after 5 s. If absent, this side waits for the peer's handshake. Set on one
   * side of each pair.
   */
  handshake?: number
  /** CIDRs such as `100.64.0.2/32` and `fd…/128`. The member with Ray's head also has `100.64.255.1/32`. */
  allowedIps: string[]
}

/** The network path to a peer, over IPv4 or IPv6. */
export interface TunnelPath {
  /** The destination of datagrams to the peer. */
  to: { address: string; port: number }
  /**
   * The peer's allowed source addresses, besides `to`. If all of the job's peers have paths, datagrams from other
   * addresses are dropped, so list an address before the peer uses it for the tunnel. Both sides should choose the same
   * address family. Until the peer has switched too, WireGuard replies in the peer's family, to the first candidate of
   * that family: list the previous path first.
   */
  candidates: Array<{ address: string; port: number }>
}

/** Opens a stream to a port of another member. Rejects if nothing listens there. */
export type OpenStream = (address: string, port: number) => Promise<Duplex>

/** Two IPv4 addresses between which this host relays datagrams. */
export interface RelayPair {
  /** 1 to 32 lower-case letters or digits. */
  id: string
  sides: [RelaySide, RelaySide]
  /** Limit for both directions together. Excess traffic is dropped. */
  bytesPerSecond: number
  /** The pair expires after this time, even if its node has died by then. */
  ttlMs: number
}

/** Datagrams that arrive at `port` from `peer` leave from the other side's port to the other side's peer. */
export interface RelaySide {
  /** Several pairs can share a port, since the peer's address tells them apart. */
  port: number
  peer: { address: string; port: number }
}

/** Counters of one peer as the device reports them. */
export interface PeerStats {
  publicKey: Uint8Array
  rxBytes: number
  txBytes: number
  lastHandshakeUnixSeconds: number
}

/** Limits of a lease, enforced by cgroups, tmpfs sizes and rlimits. */
export interface Limits {
  memoryMib: number
  cpus: number
  pids: number
  shmMib: number
  tmpMib: number
  /**
   * For a job that shares a unit with others: its own cores and suggested thread count. The other limits are then those
   * of the whole unit.
   */
  slot?: { cpus: number; threads: number }
}

/** The memory reserved for a job that shares a unit, and the unit's total memory. */
export interface MemoryReservation {
  reservedMib: number
  unitMib: number
  /** Called once, before the job's largest process is killed. */
  onEvicted: (usedMib: number) => void
}

/** A GPU that the lease owns, as device nodes. */
export interface GpuDevice {
  uuid: string
  /**
   * The number of its device node, which is `/dev/nvidia<minor>`, or `/dev/dri/renderD<minor>` with the driver `amd`. It
   * means nothing with `wsl`.
   */
  minor: number
  migCapabilityPaths?: string[]
  /**
   * The kernel driver, by default `nvidia`. `amd` is ROCm with `/dev/kfd`. `wsl` is Windows' `/dev/dxg`, which all GPUs
   * of the machine share: a job can use all of them, so they have to be leased together.
   */
  driver?: 'nvidia' | 'amd' | 'wsl'
}

/** A GPU's maximum power draw. `gpu` is the UUID of the GPU, not of a MIG slice. */
export interface PowerLimit {
  gpu: string
  watts: number
}

/**
 * A bubblewrap sandbox in the job's network and PID namespace, as the lease's own unprivileged user, with an empty
 * environment.
 */
export interface SandboxSpec {
  name: JobName
  limits: Limits
  gpus: GpuDevice[]
  /** Host paths bound read-only at their own path (managed Python environment, its base prefix, the launcher). */
  readOnly: string[]
  /** Host folders bound writable at their own path. A `Policy` allows none. */
  writable?: string[]
  /**
   * Host folders bound read-only at another path inside. That path must be a top-level folder, such as `/swarm` or
   * `/data`.
   */
  binds?: Array<{ hostDir: string; inside: string }>
  /**
   * The entry of `readOnly` that `attachVenv` makes writable. `/env` links to it, and `/runtime` shows its original
   * files.
   */
  venv?: string
  /**
   * Host folder with the job's files, bound read-only at `/sent`. Owned by the node, never writable by the job. It may be
   * filled until `attachWork` is called, and must not change from then on.
   */
  workDir: string
  /**
   * Whether a sweep leaves what the job wrote. The next sandbox with this name then has those files, and only `destroy`
   * removes them. Default false.
   */
  keepsFiles?: boolean | undefined
  /** The first program inside, by absolute path. It can write to `/ray`; the job's output folder is `/ray/output`. */
  argv: string[]
  /** The whole environment of that program. It holds no secrets: those go over stdin. */
  env: Record<string, string>
  /** Host file, opened append-only by the node and inherited as stdout and stderr. */
  logFile: string
}

/**
 * A program that produces files for later jobs. It runs in the host's network as its own user, and sees the host's
 * system files and one folder.
 */
export interface BuildSpec {
  /** 10 random hex characters, in the format of a job's name. `destroy` stops the build and cleans up after it. */
  name: JobName
  limits: Limits
  /** Whether it has no network at all. Default false. */
  isOffline?: boolean
  /** Whether it sees only as much of /etc as a job does. Default false. */
  hasJobEtc?: boolean
  /** Host paths bound read-only at their own path. */
  readOnly: string[]
  /** The host folder that the build may write to, at `/build` inside. It is chowned to the build's user. */
  folder: string
  argv: string[]
  env: Record<string, string>
  /** Host file for stderr, append-only. Stdout is a pipe. */
  logFile: string
}

/** An additional program in a running sandbox (the job's main program, the output archiver, the dashboard). */
export interface ExecSpec {
  argv: string[]
  env: Record<string, string>
  cwd: string
  /** Whether its root folder is that of the job's image. Default false. */
  inImage?: boolean
  /**
   * `beneath` runs the program without the mounts of shared directories, so that it sees this member's own disk.
   * `find` only looks it up: exit code 0, 126 if it cannot be executed, 127 if
   * it is missing. With `serve`, `argv` is a managed Python followed by Swarm's `image_shell.py`, or by its `ssh.py`
   * and the folder of the SSH package. These are loaded outside the image, so the image needs no Python.
   */
  task?: 'beneath' | 'find' | 'serve'
  /**
   * With 'ignore' it reads /dev/null. By default it reads a socket, which cannot be opened as /dev/stdin. A 'pipe' can,
   * and stays open for the program's children until the caller closes it.
   */
  stdin?: 'ignore' | 'pipe'
  /**
   * Host file for stdout and stderr, append-only; or 'pipe' to read stdout, in which case the caller must limit its
   * size.
   */
  stdout: string | 'pipe'
  stderr?: string
}

/** The root folder of an image. */
export interface ImageSpec {
  /** Host folder with the unpacked layers, which belong to root. */
  store: string
  /** The layers' folder names in `store`, lowest first. */
  layers: readonly string[]
  /** Contents of files in /etc, keyed by path. `UID_PLACEHOLDER` in them is replaced with the job's uid. */
  files: Readonly<Record<string, string>>
  /**
   * Sandbox folders that collide with files of the image, each mapped to its real path in the image. The image's files
   * are kept, and the sandbox folder's current entries are mounted next to them.
   */
  kept?: Readonly<Record<string, string>>
  /**
   * Real paths of image folders that become lower overlay layers of `/work`, topmost first. Uploaded files hide their
   * files.
   */
  belowWork?: readonly string[]
}

/** Packages to add to a sandbox's system files: one layer in a store, as in `ImageSpec`. */
export interface PackagesSpec {
  store: string
  layer: string
}

/** Packages for the venv of a sandbox. */
export interface VenvLayer {
  /** Host folder with the layout of a venv. The sandbox also has it at `/layer`, read-only. */
  path: string
  /** Paths below the venv whose own files the layer replaces. */
  replaced: readonly string[]
}

/** A process in a sandbox. */
export interface SandboxProcess {
  /** Pid of `enter.py` or bwrap as the host sees it. */
  readonly pid: number
  readonly stdin: Writable
  /** Present only if stdout is 'pipe'. */
  readonly stdout?: Readable
  /** `oomKilled` comes from the cgroup, since the parent of a process sees an OOM kill only as exit code 137. */
  readonly exited: Promise<{ code: number | null; signal: NodeJS.Signals | null; oomKilled: boolean }>
  kill(signal: NodeJS.Signals): void
}

/**
 * The verbs that every sandbox level supports; `abilities.ts` has the optional ones. All of them fail with a
 * `PrivilegedError`.
 */
export interface Privileged {
  readonly level: LevelName
  capabilities(): Promise<Capabilities>

  createNetwork(spec: NetworkSpec): Promise<void>
  /**
   * Keeps a warm pool of `count` networks (a provider keeps 1), so that `createNetwork` takes 1-3 ms instead of 50-100.
   * They belong to no job, and a sweep removes those of an earlier process. Also pre-starts the helper that `attach`
   * needs. With 0, when the node stops, all are removed.
   */
  keepReady(count: number): Promise<void>
  /**
   * Gives the device its addresses in the job as CIDRs, such as `100.64.0.1/16`. The member with Ray's head adds
   * `100.64.255.1/32`.
   */
  assignAddresses(name: JobName, cidrs: string[]): Promise<void>
  /**
   * Routes the job's TCP connections to these IPv4 mesh addresses through `open`, including those from `connect`.
   * Replaces the earlier list.
   */
  routeStreams(name: JobName, addresses: readonly string[], open: OpenStream): Promise<void>

  /**
   * Creates a GPU's missing device nodes, and loads the driver's unified memory module. `createSandbox` does the same.
   * Returns why sandboxes cannot use this GPU, as the end of the sentence "GPU 0 is not offered: …".
   */
  prepareGpu(gpu: GpuDevice): Promise<string | undefined>
  /** Why a GPU cannot have this power limit, as the end of the same sentence. Undefined if it can. Changes nothing. */
  powerProblem(limit: PowerLimit): Promise<string | undefined>
  createSandbox(spec: SandboxSpec): Promise<SandboxProcess>
  exec(name: JobName, spec: ExecSpec): Promise<SandboxProcess>
  /**
   * Opens a TCP connection inside the job's network namespace, to 127.0.0.1 or a member's mesh address. The socket is
   * paused. Rejects with `connect-failed`.
   * @param from the mesh address that the listener sees as its peer; one of those of `routeStreams`
   */
  connect(name: JobName, port: number, host?: string, from?: string): Promise<Socket>
  /**
   * Listens on an address inside the job's network namespace: loopback, or this member's mesh address once it is
   * assigned. The caller has to handle `connection` events at once. `destroy` closes the listener and its connections.
   * Rejects with `listen-failed`.
   */
  listen(name: JobName, host: string, port: number): Promise<Server>

  /**
   * Mounts a host folder, read-only, in a running sandbox. `inside` must be `/layer`, which is empty until then.
   * Programs that are already running see the folder too. It disappears with the sandbox.
   */
  attach(name: JobName, hostDir: string, inside: string): Promise<void>
  /**
   * Makes the sandbox's `venv` writable for the job, once, before any of the job's code runs. The host's files stay
   * unchanged: changes go to the job's folder, and `/env-changes` shows them if the host has overlays. Without
   * overlays, it links each file, which takes about 0.3 s, or rejects if `onlyOverlay` is set.
   */
  attachVenv(name: JobName, layer?: VenvLayer, onlyOverlay?: boolean): Promise<void>
  /**
   * Fills `/work`, which is empty and root-owned until then, with the files of `workDir`. The job can change and delete
   * them all. Programs that were started with `exec` before this do not see them.
   */
  attachWork(name: JobName): Promise<void>
  /** Starts a build. Unlike `exec` it needs no network and no sandbox. */
  build(spec: BuildSpec): Promise<SandboxProcess>

  /** Writes the names of the job's members, the sandbox's own included, to its /etc/hosts. */
  nameHosts(name: JobName, hosts: HostNames[]): Promise<void>
  /**
   * The number of the job's processes that the kernel has OOM-killed. Exit codes do not show this: a parent can hide
   * the death of its child.
   */
  oomKills(name: JobName): Promise<number>

  /** The job's CPU time and memory usage. */
  usage(name: JobName): Promise<JobUsage>
  /** The job's process group and TCP sockets at this moment. */
  activity(name: JobName): Promise<JobActivity>
  /** Whether a process waits for data from the pipe of the job's last `exec` with `stdin: 'pipe'`. */
  awaitsInput(name: JobName): Promise<boolean>

  /**
   * MiB that the job's own folders (`/ray`) take on the host's disk. Deleted files that are still open do not count.
   */
  diskUsageMib(name: JobName): Promise<number>
  /** Kills every process of the job, waits until none is left, and removes all its resources. Idempotent. */
  destroy(name: JobName): Promise<void>
  /**
   * Destroys every job of this owner that left resources on the host and is not in `keep`. Called when a node starts.
   * Spares the files of sandboxes with `keepsFiles`. Returns the names.
   */
  sweep(keep: JobName[]): Promise<JobName[]>
}
