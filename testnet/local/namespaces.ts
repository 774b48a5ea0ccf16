/** What this machine allows a testnet to do with network namespaces. */
import { statfsSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { canWriteOrCreate } from '../../node/core/disk/unwritable.ts'
import { TOOL_ENVIRONMENT } from '../../node/machine/privileged/host/command.ts'
import { NETNS_FOLDER } from '../../node/machine/privileged/names.ts'

/** The namespace of a node on loopback, which shares this machine's network. */
export const HOST_NAMESPACE = 'host'

export const NAMESPACES_NEED =
  'iproute2, nftables and root (`sudo env "PATH=$PATH" …`, or a container with --privileged)'

const NSFS_MAGIC = 0x6e736673
const PROBE_TIMEOUT_MS = 60_000
const BRIDGE_PROBE = ['ip link add type bridge', 'ip link add type veth']
const NAT_PROBE = [
  'echo 1 > /proc/sys/net/ipv4/ip_forward',
  "nft 'table ip probe { chain out { type nat hook postrouting priority 100; masquerade; }; }'"
]

export const namespacePath = (name: string): string => join(NETNS_FOLDER, name)

/**
 * Tries it, since the uid does not tell: root in a container usually may not. The trial leaves nothing behind.
 * @param withNat also tries what a home router does
 */
export async function canCreateNamespaces(withNat = false): Promise<boolean> {
  if (process.platform !== 'linux' || !canWriteOrCreate(NETNS_FOLDER)) return false
  const args = ['--net', '--mount', 'sh', '-ec', [...BRIDGE_PROBE, ...(withNat ? NAT_PROBE : [])].join('\n')]
  return !(await execa('unshare', args, { env: TOOL_ENVIRONMENT, reject: false, timeout: PROBE_TIMEOUT_MS })).failed
}

/** A reboot removes all namespaces. A restarted container keeps their names, as empty files. */
export function namespaceExists(name: string): boolean {
  try {
    return name === HOST_NAMESPACE || statfsSync(namespacePath(name)).type === NSFS_MAGIC
  } catch {
    return false
  }
}
