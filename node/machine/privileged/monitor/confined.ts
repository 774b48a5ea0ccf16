/** What a confined node knows of its confinement. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** Set by the monitor. It is no setting, so it does not begin with SWARM_. */
export const CONFINED = 'CONFINED_OF_SWARM'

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

/** What root has found out for the node. */
export interface Handover {
  monitorPid: number
  dataDir: string
  /** The owner's temporary directory, which is not the node's. */
  ownersTmp: string
  /** The directory of the environments from `swarm setup`. */
  environments: string
  /** The descriptor of the API's socket, which is bound and does not listen yet. */
  apiFd: number
  ports: Array<LowPort & { fd: number }>
  /** Descriptors of the monitor's copies of files, by the path of the original. */
  fileFds: Record<string, number>
  /** The descriptor of /dev/kmsg, on a machine with NVIDIA's driver. */
  kernelLogFd?: number
  warnings?: string[]
  /** The development tool that has started the node, whose files the node cannot see. */
  tool?: string | undefined
  /** What `swarm start` passes on to itself. The monitor does not read it. */
  start: string
}

let known: Handover | undefined

/** Whether this is a confined node, or a program that one has started. */
export function isConfined(): boolean {
  return process.env[CONFINED] !== undefined
}

/** Undefined outside the confinement. */
export function handover(): Handover | undefined {
  if (isConfined()) known ??= JSON.parse(readFileSync(HANDOVER_FILE, 'utf8')) as Handover
  return known
}

/** Holds a confined node's `tmp`, its `cache`, and the `environments` that it builds. Root runs nothing from there. */
export function confinedFolder(dataDir: string): string {
  return join(dataDir, 'confined')
}

/** The directory in whose `environments` this process can build. Those in `shared` are read-only to a confined node. */
export function buildsIn(shared: string): string {
  const dataDir = handover()?.dataDir
  return dataDir === undefined ? shared : confinedFolder(dataDir)
}

/** The node has the devices that existed at its start, but sees drivers that are loaded later. */
export function lateDriverWarnings(exists: (path: string) => boolean = existsSync): string[] {
  return Object.entries({ '/proc/driver/nvidia': '/dev/nvidiactl', '/sys/class/kfd/kfd': '/dev/kfd' })
    .filter(([driver, device]) => exists(driver) && !exists(device))
    .map(([, device]) => `${device} did not exist when this confined node started; restart the node to use its GPUs`)
}
