/** Finds out what this host can do, by trying it, and how to get what is missing. */
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import { attachProblem, mountProblem } from './mounts/attach.ts'
import { type CgroupLayout, memoryVersion } from './cgroup.ts'
import { findTool, lastLines, missingTools, runAny, tool } from './host/command.ts'
import { gateProblem } from './mounts/gate.ts'
import { hasKernelWireguard } from './network/device.ts'
import type { Capabilities } from './verbs.ts'

/** Linux capabilities that the verbs need, by bit number: CAP_SETUID, CAP_NET_ADMIN, CAP_SYS_ADMIN. */
const NEEDED_BITS = [7n, 12n, 21n]

/**
 * Probes the host. Never rejects.
 * @param stateDir where the folders of jobs will be. Without it, images are not tried.
 */
export async function probe(layout: CgroupLayout, stateDir?: string): Promise<Capabilities> {
  const root = hasPrivilege()
  const [wireguard, attachMissing, gateMissing, imagesMissing, libc] = await Promise.all([
    probeWireguard(root),
    root ? attachProblem() : undefined,
    root ? gateProblem() : undefined,
    root && stateDir !== undefined ? mountProblem('image', stateDir).catch(({ message }: Error) => message) : undefined,
    root && stateDir !== undefined ? libcForPackages(stateDir).catch(() => undefined) : undefined
  ])
  const nftables = findTool('nft') !== undefined && (!root || (await runAny(['nft', 'list', 'tables'])).code === 0)
  const bubblewrap = findTool('bwrap') !== undefined
  const cgroup = memoryVersion(layout)
  const needs: Array<[isMissing: boolean, line: string]> = [
    [!root, 'root: run as root, or give CAP_NET_ADMIN and CAP_SYS_ADMIN to the container'],
    [wireguard === 'none', 'WireGuard: apt-get install wireguard-tools wireguard-go'],
    [root && wireguard === 'wireguard-go' && !hasTun(), '/dev/net/tun: start the container with --device /dev/net/tun'],
    [!nftables, 'nftables: apt-get install nftables'],
    [!bubblewrap, 'bubblewrap: apt-get install bubblewrap'],
    [cgroup === 'none', 'cgroups: mount cgroup2 at /sys/fs/cgroup with its memory controller']
  ]
  const missing = [
    ...needs.flatMap(([isMissing, line]) => (isMissing ? [line] : [])),
    ...missingTools('ip', 'nsenter', 'setpriv', 'python3'),
    ...(root && bubblewrap ? await sandboxProblem() : [])
  ]
  return { root, wireguard, nftables, bubblewrap, cgroup, missing, attachMissing, gateMissing, imagesMissing, libc }
}

/** Where Debian and its relatives look for libraries, by the processor's name in Node. */
const LIBRARIES: Readonly<Record<string, string>> = {
  x64: '/usr/lib/x86_64-linux-gnu',
  arm64: '/usr/lib/aarch64-linux-gnu'
}

/** The version of the C library, or undefined where packages of Debian cannot be added or would find no libraries. */
export async function libcForPackages(stateDir: string): Promise<string | undefined> {
  if (!existsSync(LIBRARIES[process.arch] ?? '') || (await mountProblem('packages', stateDir)) !== undefined)
    return undefined
  const { stdout } = await runAny(['getconf', 'GNU_LIBC_VERSION'])
  return /^glibc (\d+\.\d+)/.exec(stdout)?.[1]
}

async function probeWireguard(root: boolean): Promise<Capabilities['wireguard']> {
  const hasTools = findTool('ip') !== undefined && findTool('wg') !== undefined
  if (root && hasTools && (await hasKernelWireguard())) return 'kernel'
  return findTool('wireguard-go') === undefined ? 'none' : 'wireguard-go'
}

/** Many rented containers have root and all tools, and still may not mount anything. */
async function sandboxProblem(): Promise<string[]> {
  const sandbox = ['--unshare-pid', '--ro-bind', '/', '/', '--proc', '/proc', '--', tool('true')]
  const { code, stderr } = await runAny(['bwrap', ...sandbox])
  if (code === 0) return []
  return [`permission to create sandboxes: start the container with --privileged (${lastLines(stderr)})`]
}

function hasTun(): boolean {
  try {
    closeSync(openSync('/dev/net/tun', 'r+'))
    return true
  } catch {
    return false
  }
}

function hasPrivilege(): boolean {
  if (process.getuid?.() !== 0) return false
  try {
    const match = /^CapEff:\t([0-9a-f]+)$/m.exec(readFileSync('/proc/self/status', 'latin1'))
    const held = BigInt(`0x${match?.[1] ?? '0'}`)
    return NEEDED_BITS.every((bit) => ((held >> bit) & 1n) === 1n)
  } catch {
    return false
  }
}
