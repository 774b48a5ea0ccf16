/**
 * Creates a job's network in two steps. The first is job-independent: it creates the namespace and its device, and
 * takes 50-100 ms, mostly waiting for the kernel. The second sets the job's key and port, and takes 1-2 ms. Nothing in
 * the namespace is named after the job, so the second step does not have to spawn a process.
 */
import { mkdir } from 'node:fs/promises'
import { run } from '../host/command.ts'
import { configureDevice, type DeviceKind } from './device.ts'
import { createKernelDevice } from './kernel-wireguard.ts'
import { type Names, TUNNEL_LINK } from '../names.ts'
import { NetShell } from './net-shell.ts'
import { hexKey } from './peers.ts'
import type { ProcessId } from '../host/process-table.ts'
import type { NetworkSpec } from '../verbs.ts'
import { startDaemon } from './wireguard-go.ts'

/**
 * MTU of a new tunnel, the smallest that IPv6 allows. WireGuard adds up to 80 bytes, and some uplinks have an MTU below
 * 1500: there the handshake would succeed, but larger packets would be lost.
 */
export const MTU = 1280

/**
 * Commands for `ip -batch` that create a blackhole interface, for jobs without WireGuard. It is a veth pair, because
 * more kernels support those than dummy links.
 */
export const BLACKHOLE_LINK_COMMANDS = [
  `link add ${TUNNEL_LINK} type veth peer name void0`,
  `link set ${TUNNEL_LINK} arp off addrgenmode none`,
  'link set void0 arp off addrgenmode none',
  'link set void0 up'
]

/**
 * The first step: creates a namespace with a device that is up and has no key, address or peer. Returns a shell that
 * runs inside it. `onSpawn` records the wireguard-go process.
 */
export async function buildNetwork(
  kind: DeviceKind,
  names: Names,
  onSpawn: (id: ProcessId) => Promise<void>
): Promise<NetShell> {
  const daemon = kind === 'wireguard-go' ? startDaemon(names, onSpawn) : undefined
  await Promise.all([daemon, run(['ip', 'netns', 'add', names.namespace])])
  // Moving a device into a namespace takes 20-30 ms, all of it waiting for the kernel, and leaves the device down.
  if (kind === 'wireguard-go') await run(['ip', 'link', 'set', names.link, 'netns', names.namespace])
  if (kind === 'kernel') await createKernelDevice(names)
  return await bringLinksUp(kind, names)
}

/** Brings up the links of a new namespace. Returns a shell that runs inside it. */
export async function bringLinksUp(kind: DeviceKind, names: Names): Promise<NetShell> {
  const shell = new NetShell(names.namespacePath, names.userNamespaces)
  const deviceCommands = {
    kernel: [],
    'wireguard-go': [`link set ${names.link} name ${TUNNEL_LINK}`],
    none: BLACKHOLE_LINK_COMMANDS
  }[kind]
  const lines = [...deviceCommands, 'link set lo up', `link set ${TUNNEL_LINK} mtu ${MTU} up`]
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
  await configureDevice(kind, names, [`private_key=${'0'.repeat(64)}`, 'listen_port=0'])
}

/**
 * The second step: sets the job's key and port. A device from the warm pool keeps its original UAPI socket path, which
 * `names` must contain.
 */
export async function assignNetwork(kind: DeviceKind, names: Names, spec: NetworkSpec): Promise<void> {
  await mkdir(names.folder, { recursive: true, mode: 0o700 })
  await configureDevice(kind, names, [`private_key=${hexKey(spec.privateKey)}`, `listen_port=${spec.listenPort}`])
}
