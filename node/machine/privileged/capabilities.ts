/** Finds out what this host can do, by trying it, and how to get what is missing. */
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs'
import { type CgroupLayout, detectLayout, memoryVersion } from './host/cgroup-layout.ts'
import { attachProblem, mountProblem } from './mounts/attach.ts'
import { findTool, lastLines, missingTools, runAny } from './host/command.ts'
import { FULL_ISOLATION } from './isolation.ts'
import { gateProblem } from './mounts/gate.ts'
import { type DeviceKind, hasKernelWireguard } from './network/device.ts'
import { isContainer, trialAdvice } from './trial-advice.ts'
import { tryJob } from './trial.ts'
import type { Capabilities } from './verbs.ts'

/** Linux capabilities that the verbs need, by bit number: CAP_SETUID, CAP_NET_ADMIN, CAP_SYS_ADMIN. */
const NEEDED_BITS = [7n, 12n, 21n]

/**
 * Probes the host. Never rejects.
 * @param stateDir where the folders of jobs will be. Without it, images are not tried.
 * @param device with `none`, WireGuard is not needed
 */
export async function probe(layout: CgroupLayout, stateDir?: string, device?: DeviceKind): Promise<Capabilities> {
  const root = hasPrivilege()
  const [needs, attachMissing, gateMissing, imagesMissing, libc] = await Promise.all([
    findParts(layout, device !== 'none').then(tryParts),
    root ? attachProblem() : undefined,
    root ? gateProblem() : undefined,
    root && stateDir !== undefined ? mountProblem('image', stateDir).catch(({ message }: Error) => message) : undefined,
    root && stateDir !== undefined ? libcForPackages(stateDir).catch(() => undefined) : undefined
  ])
  const isolation = device === 'none' && { isolation: { ...FULL_ISOLATION, network: 'streams' as const } }
  return { root, ...needs, ...isolation, attachMissing, gateMissing, imagesMissing, libc }
}

type Needs = Pick<
  Capabilities,
  'wireguard' | 'nftables' | 'bubblewrap' | 'cgroup' | 'limitsCpu' | 'missing' | 'streamsMissing'
>

/** What the host has of the parts that every job needs, and the kinds of WireGuard device that it can make. */
type Parts = Needs & { devices: DeviceKind[] }

/** Looks for the tools and rights that every job needs, without trying a job. */
export async function findParts(layout: CgroupLayout = detectLayout(), needsWireguard = true): Promise<Parts> {
  const root = hasPrivilege()
  const [devices, nftMissing] = await Promise.all([
    needsWireguard ? deviceKinds(root) : ['none' as const],
    nftablesProblem(root)
  ])
  const [wireguard = 'none'] = devices
  const bubblewrap = findTool('bwrap') !== undefined
  const cgroup = memoryVersion(layout)
  const getTun = isContainer() ? 'start the container with --device /dev/net/tun' : 'modprobe tun'
  const needs: Array<[isMissing: boolean, line: string]> = [
    [!root, 'root: run as root, or give CAP_NET_ADMIN and CAP_SYS_ADMIN to the container'],
    [devices.length === 0, 'WireGuard: apt-get install wireguard-tools wireguard-go'],
    [root && wireguard === 'wireguard-go' && !hasTun(), `/dev/net/tun: ${getTun}`],
    [!bubblewrap, 'bubblewrap: apt-get install bubblewrap'],
    [cgroup === 'none', 'cgroups: mount cgroup2 at /sys/fs/cgroup with its memory controller']
  ]
  const missing = [
    ...needs.flatMap(([isMissing, line]) => (isMissing ? [line] : [])),
    ...nftMissing,
    ...missingTools('ip', 'nsenter', 'setpriv', 'python3')
  ]
  const limitsCpu = layout.controllers.cpu !== undefined
  return { wireguard, nftables: nftMissing.length === 0, bubblewrap, cgroup, limitsCpu, missing, devices }
}

/** If no part is missing, tries a job with each kind of device until one makes a tunnel. */
async function tryParts({ devices, ...found }: Parts): Promise<Needs> {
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

/** What can make WireGuard devices here, the faster one first. */
async function deviceKinds(root: boolean): Promise<DeviceKind[]> {
  const hasTools = findTool('ip') !== undefined && findTool('wg') !== undefined
  const kinds: DeviceKind[] = root && hasTools && (await hasKernelWireguard()) ? ['kernel'] : []
  return findTool('wireguard-go') === undefined ? kinds : [...kinds, 'wireguard-go']
}

async function nftablesProblem(root: boolean): Promise<string[]> {
  if (findTool('nft') === undefined) return ['nftables: apt-get install nftables']
  if (!root) return []
  const { code, stderr } = await runAny(['nft', 'list', 'tables'])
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
