/**
 * Makes a job's network in two steps. The first takes 50-100 ms, most of it waiting for the kernel, and needs to know
 * nothing of the job: it makes the namespace and the device in it. The second sets the job's key and port and takes 1-2
 * ms. Nothing in the namespace is named after the job, so the second step does not have to spawn a process.
 */
import { mkdir } from 'node:fs/promises'
import { run } from '../host/command.ts'
import { configure, type DeviceKind } from './device.ts'
import { createKernelDevice } from './kernel-wireguard.ts'
import { type Names, TUNNEL_LINK } from '../names.ts'
import { NetShell } from './net-shell.ts'
import { hexKey } from './peers.ts'
import type { ProcessId } from '../host/process-table.ts'
import type { NetworkSpec } from '../verbs.ts'
import { startDaemon } from './wireguard-go.ts'

/**
 * MTU of a new tunnel, the smallest that IPv6 allows. WireGuard adds up to 80 bytes, and some lines take less than 1500:
 * there a session would come up and larger packets never arrive.
 */
export const MTU = 1280

/** Lines for `ip -batch` that make a link to nowhere. More kernels have veth pairs than dummy links. */
export const DEAD_END = [
  `link add ${TUNNEL_LINK} type veth peer name void0`,
  `link set ${TUNNEL_LINK} arp off addrgenmode none`,
  'link set void0 arp off addrgenmode none',
  'link set void0 up'
]

/**
 * The first step: makes a namespace, and a device in it that is up and has no key, address or peer. Returns a shell
 * that waits inside. `onSpawn` records the daemon of wireguard-go.
 */
export async function buildNetwork(
  kind: DeviceKind,
  names: Names,
  onSpawn: (id: ProcessId) => Promise<void>
): Promise<NetShell> {
  const daemon = kind === 'wireguard-go' ? startDaemon(names, onSpawn) : undefined
  await Promise.all([daemon, run(['ip', 'netns', 'add', names.namespace])])
  // To move a device there takes 20-30 ms, all of it waiting for the kernel. It is down at first.
  if (kind === 'wireguard-go') await run(['ip', 'link', 'set', names.link, 'netns', names.namespace])
  if (kind === 'kernel') await createKernelDevice(names)
  return await raiseLinks(kind, names)
}

/** Brings up the links of a new namespace. Returns a shell that waits inside. */
export async function raiseLinks(kind: DeviceKind, names: Names): Promise<NetShell> {
  const shell = new NetShell(names.namespacePath, names.userNamespaces)
  const link = { kernel: [], 'wireguard-go': [`link set ${names.link} name ${TUNNEL_LINK}`], none: DEAD_END }[kind]
  const lines = [...link, 'link set lo up', `link set ${TUNNEL_LINK} mtu ${MTU} up`]
  try {
    await shell.run([{ argv: ['ip', '-batch', '-'], input: lines.join('\n') }])
  } catch (error) {
    await shell.close()
    throw error
  }
  return shell
}

/**
 * Undoes the second step for a network that no job has used. The device has no key then, and a port that the kernel
 * chooses.
 */
export async function clearNetwork(kind: DeviceKind, names: Names): Promise<void> {
  await configure(kind, names, [`private_key=${'0'.repeat(64)}`, 'listen_port=0'])
}

/**
 * The second step: sets the job's key and port. The UAPI socket of a device that was made ahead of time keeps its first
 * name, which `names` has to contain.
 */
export async function assignNetwork(kind: DeviceKind, names: Names, spec: NetworkSpec): Promise<void> {
  await mkdir(names.folder, { recursive: true, mode: 0o700 })
  await configure(kind, names, [`private_key=${hexKey(spec.privateKey)}`, `listen_port=${spec.listenPort}`])
}
