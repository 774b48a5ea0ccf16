/** What this machine allows a testnet to do with network namespaces. */
import { statfsSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { canWriteOrCreate } from '../../node/core/disk/unwritable.ts'

/** The namespace of a node on loopback, which shares this machine's network. */
export const HOST_NAMESPACE = 'host'

export const NAMESPACES_NEED = 'iproute2 and root: use sudo, or start the container with --privileged'

/** Where `ip netns` keeps the names of namespaces. */
const NAMES_DIR = '/run/netns'
const NSFS_MAGIC = 0x6e736673
const PROBE_TIMEOUT_MS = 60_000

export const namespacePath = (name: string): string => join(NAMES_DIR, name)

/** Tries it, since the uid does not tell: root in a container usually may not. The trial leaves nothing behind. */
export async function canCreateNamespaces(): Promise<boolean> {
  if (process.platform !== 'linux' || !canWriteOrCreate(NAMES_DIR)) return false
  const args = ['--net', '--mount', 'ip', 'link', 'add', 'br0', 'type', 'bridge']
  return !(await execa('unshare', args, { reject: false, timeout: PROBE_TIMEOUT_MS })).failed
}

/** A reboot removes all namespaces. A restarted container keeps their names, as empty files. */
export function namespaceExists(name: string): boolean {
  try {
    return name === HOST_NAMESPACE || statfsSync(namespacePath(name)).type === NSFS_MAGIC
  } catch {
    return false
  }
}
