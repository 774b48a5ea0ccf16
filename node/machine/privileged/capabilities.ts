/** Probes which sandbox features this host supports, and explains how to install the missing ones. */
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import { type CgroupLayout, detectLayout, memoryVersion } from './host/cgroup-layout.ts'
import { attachProblem, mountProblem } from './mounts/attach.ts'
import { findTool, lastLines, missingTools, runUnchecked } from './host/command.ts'
import { FULL_ISOLATION } from './isolation.ts'
import { sharingProblem } from './mounts/fuse.ts'
import { gateProblem } from './mounts/gate.ts'
import { type DeviceKind, hasKernelWireguard } from './network/device.ts'
import { isContainer, trialAdvice } from './trial-advice.ts'
import { tryJob } from './trial.ts'
import type { Capabilities } from './verbs.ts'

/** The Linux capabilities that privileged operations need, by bit number: CAP_SETUID, CAP_NET_ADMIN, CAP_SYS_ADMIN. */
const NEEDED_BITS = [7n, 12n, 21n]

/**
 * Probes the host. Never rejects. In the result, each `...Missing` field is the reason why a feature is unavailable.
 * The gate is the feature that blocks reads of dataset files until they are downloaded.
 * @param stateDir the parent of job directories. Without it, image support is not probed.
 * @param device the kind of WireGuard device. With `none`, WireGuard is not needed, and jobs connect over libp2p
 * streams.
 */
export async function probe(layout: CgroupLayout, stateDir?: string, device?: DeviceKind): Promise<Capabilities> {
  const root = hasPrivilege()
  const [prerequisites, attachMissing, gateMissing, sharingMissing, imagesMissing, libc] = await Promise.all([
    findPrerequisites(layout, device !== 'none').then(testPrerequisites),
    root ? attachProblem() : undefined,
    root ? gateProblem() : undefined,
    root ? sharingProblem() : undefined,
    root && stateDir !== undefined ? mountProblem('image', stateDir).catch(({ message }: Error) => message) : undefined,
    root && stateDir !== undefined ? libcForPackages(stateDir).catch(() => undefined) : undefined
  ])
  const isolation = device === 'none' && { isolation: { ...FULL_ISOLATION, network: 'streams' as const } }
  return { root, ...prerequisites, ...isolation, attachMissing, gateMissing, sharingMissing, imagesMissing, libc }
}

type CoreCapabilities = Pick<
  Capabilities,
  'wireguard' | 'nftables' | 'bubblewrap' | 'cgroup' | 'limitsCpu' | 'missing' | 'streamsMissing'
>

/** The state of the prerequisites that every job needs, and the kinds of WireGuard device that the host can create. */
type Prerequisites = CoreCapabilities & { devices: DeviceKind[] }

/** Checks for the tools and privileges that every job needs, without running a test job. */
export async function findPrerequisites(
  layout: CgroupLayout = detectLayout(),
  needsWireguard = true
): Promise<Prerequisites> {
  const root = hasPrivilege()
  const [devices, nftMissing] = await Promise.all([
    needsWireguard ? deviceKinds(root) : ['none' as const],
    nftablesProblem(root)
  ])
  const [wireguard = 'none'] = devices
  const bubblewrap = findTool('bwrap') !== undefined
  const cgroup = memoryVersion(layout)
  const tunAdvice = isContainer() ? 'start the container with --device /dev/net/tun' : 'modprobe tun'
  const checks: Array<[isMissing: boolean, line: string]> = [
    [!root, 'root: run as root, or give CAP_NET_ADMIN and CAP_SYS_ADMIN to the container'],
    [devices.length === 0, 'WireGuard: apt-get install wireguard-tools wireguard-go'],
    [root && wireguard === 'wireguard-go' && !hasTun(), `/dev/net/tun: ${tunAdvice}`],
    [!bubblewrap, 'bubblewrap: apt-get install bubblewrap'],
    [cgroup === 'none', 'cgroups: mount cgroup2 at /sys/fs/cgroup with its memory controller']
  ]
  const missing = [
    ...checks.flatMap(([isMissing, line]) => (isMissing ? [line] : [])),
    ...nftMissing,
    ...missingTools('ip', 'nsenter', 'setpriv', 'python3')
  ]
  const limitsCpu = layout.controllers.cpu !== undefined
  return { wireguard, nftables: nftMissing.length === 0, bubblewrap, cgroup, limitsCpu, missing, devices }
}

/** If no prerequisite is missing, runs a test job with each kind of device until one creates a tunnel. */
async function testPrerequisites({ devices, ...found }: Prerequisites): Promise<CoreCapabilities> {
  if (found.missing.length > 0) return found
  for (const device of devices) {
    const failure = await tryJob(device)
    if (failure?.step === 'tunnel' && device !== devices.at(-1)) continue
    if (failure?.step === 'streams')
      return { ...found, wireguard: device, streamsMissing: trialAdvice(failure, device) }
    return { ...found, wireguard: device, missing: failure === undefined ? [] : [trialAdvice(failure, device)] }
  }
  return found
}

/** The library directory of Debian-based systems, keyed by `process.arch`. */
const DEBIAN_LIB_DIRS: Readonly<Record<string, string>> = {
  x64: '/usr/lib/x86_64-linux-gnu',
  arm64: '/usr/lib/aarch64-linux-gnu'
}

/**
 * Returns the glibc version, or undefined if Debian packages cannot be mounted here or would not find their libraries.
 */
export async function libcForPackages(stateDir: string): Promise<string | undefined> {
  if (!existsSync(DEBIAN_LIB_DIRS[process.arch] ?? '') || (await mountProblem('packages', stateDir)) !== undefined)
    return undefined
  const { stdout } = await runUnchecked(['getconf', 'GNU_LIBC_VERSION'])
  return /^glibc (\d+\.\d+)/.exec(stdout)?.[1]
}

/** The available WireGuard implementations, fastest first. */
async function deviceKinds(root: boolean): Promise<DeviceKind[]> {
  const hasTools = findTool('ip') !== undefined && findTool('wg') !== undefined
  const kinds: DeviceKind[] = root && hasTools && (await hasKernelWireguard()) ? ['kernel'] : []
  return findTool('wireguard-go') === undefined ? kinds : [...kinds, 'wireguard-go']
}

async function nftablesProblem(root: boolean): Promise<string[]> {
  if (findTool('nft') === undefined) return ['nftables: apt-get install nftables']
  if (!root) return []
  const { code, stderr } = await runUnchecked(['nft', 'list', 'tables'])
  return code === 0 ? [] : [`nftables in the kernel: modprobe nf_tables (${lastLines(stderr)})`]
}

function hasTun(): boolean {
  try {
    closeSync(openSync('/dev/net/tun', 'r+'))
    return true
  } catch {
    return false
  }
}

export function hasPrivilege(): boolean {
  if (process.getuid?.() !== 0) return false
  try {
    const match = /^CapEff:\t([0-9a-f]+)$/m.exec(readFileSync('/proc/self/status', 'latin1'))
    const effectiveCaps = BigInt(`0x${match?.[1] ?? '0'}`)
    return NEEDED_BITS.every((bit) => ((effectiveCaps >> bit) & 1n) === 1n)
  } catch {
    return false
  }
}
