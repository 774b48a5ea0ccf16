/**
 * Information for a confined node: one that runs unprivileged in its own namespaces, under a root process called the
 * monitor.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** An environment variable that the monitor sets. It is not a setting, so it does not begin with SWARM_. */
export const CONFINED_VARIABLE = 'CONFINED_OF_SWARM'

/** Exists only in the node's mount namespace. */
export const HANDOVER_FILE = '/run/swarm-node.json'

/** The exit code with which a node asks its monitor for a restart: EX_TEMPFAIL. */
export const RESTART_CODE = 75

/** A port that only root may bind. An empty host means all addresses of IPv4 and IPv6. */
export interface LowPort {
  protocol: 'tcp' | 'udp'
  host: string
  port: number
}

/** The data that root passes to the node at startup. */
export interface Handover {
  monitorPid: number
  dataDir: string
  /** The machine owner's temporary directory. The node has a separate one. */
  ownersTmp: string
  /** The directory of the environments from `swarm setup`. */
  environments: string
  /** The descriptor of the API's socket, which is bound and does not listen yet. */
  apiFd: number
  ports: Array<LowPort & { fd: number }>
  /** Descriptors of the monitor's copies of files, keyed by the original's path. */
  fileFds: Record<string, number>
  /**
   * Descriptors of /proc/net/tcp and tcp6. They show uids as their opener sees them, and in the node's user namespace
   * all the machine's users look alike.
   */
  tcpTableFds: number[]
  /** The descriptor of /dev/kmsg, on a machine with NVIDIA's driver. */
  kernelLogFd?: number
  warnings?: string[]
  /** The development tool that started the node. The node cannot see that tool's files. */
  tool?: string | undefined
  /** Opaque state that `swarm start` passes to its confined process. The monitor does not read it. */
  start: string
}

let cachedHandover: Handover | undefined

/** Whether this is a confined node, or a program that one has started. */
export function isConfined(): boolean {
  return process.env[CONFINED_VARIABLE] !== undefined
}

/** Reads the handover data. Undefined if the node is not confined. */
export function handover(): Handover | undefined {
  if (isConfined()) cachedHandover ??= JSON.parse(readFileSync(HANDOVER_FILE, 'utf8')) as Handover
  return cachedHandover
}

/**
 * The folder that holds a confined node's `tmp` and `cache` folders, and the Python environments that it builds. Root
 * runs nothing from there.
 */
export function confinedFolder(dataDir: string): string {
  return join(dataDir, 'confined')
}

/**
 * The directory under which this process can build Python environments. It is `shared`, except for a confined node, to
 * which that is read-only.
 */
export function environmentBuildRoot(shared: string): string {
  const dataDir = handover()?.dataDir
  return dataDir === undefined ? shared : confinedFolder(dataDir)
}

/**
 * Warns about GPU drivers that were loaded after the node started: it sees the driver, but not its new device nodes.
 */
export function lateDriverWarnings(exists: (path: string) => boolean = existsSync): string[] {
  return Object.entries({ '/proc/driver/nvidia': '/dev/nvidiactl', '/sys/class/kfd/kfd': '/dev/kfd' })
    .filter(([driver, device]) => exists(driver) && !exists(device))
    .map(([, device]) => `${device} did not exist when this confined node started; restart the node to use its GPUs`)
}
