/**
 * `mesh_over_wireguard`: TCP throughput through a job's mesh, divided by that of a plain WireGuard tunnel between the
 * same two hosts. Both tunnels stay up, but only one carries traffic at a time. They are measured alternately for a
 * third of a second each, in the order A B B A A B B A and then with A and B swapped, so that changing load on the
 * machine affects both.
 */
import { randomBytes } from 'node:crypto'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { PrivilegedAt } from '../../../node/machine/privileged/abilities.ts'
import {
  jobName,
  Member,
  ownerName,
  tempFolder,
  Underlay,
  unavailableReason
} from '../../../node/machine/privileged/_lab.ts'
import { hasKernelWireguard } from '../../../node/machine/privileged/network/device.ts'
import { namesOf } from '../../../node/machine/privileged/names.ts'
import { generateWireguardKeys } from '../../../node/network/wireguard/keys.ts'
import { allowedIps, JobMesh, type MeshPeer } from '../../../node/network/wireguard/mesh.ts'
import { type Bench, type Cleanup, runCleanup } from '../bench.ts'
import { makeBaselinePair, removeBaselinePair } from '../baseline-wireguard.ts'
import type { Timing, TrafficRequest, TrafficReply } from './mesh-traffic.ts'

const RUNS = 24
const MTU = 1420
const JOB_PORT = 51820
/** The port of the probe socket that a node opens next to a tunnel. The benchmark opens no such socket. */
const PROBE_PORT = 51900
const BASELINE_PORT = 51821
const REPLY_TIMEOUT_MS = 20_000

/** A path from one namespace to another, with a process at each end. */
export interface TrafficPath {
  receiver: ChildProcess
  sender: ChildProcess
  namespacePaths: [receiver: string, sender: string]
  address: string
  port: number
}

export const bench: Bench = {
  measurements: [{ name: 'mesh_over_wireguard', unit: 'ratio', goal: 0.97, better: 'more' }],
  missing: async () => (await unavailableReason()) || undefined,
  run: async (report) => {
    const cleanup: Cleanup = []
    try {
      const folder = tempFolder()
      cleanup.push(folder.remove)
      const underlay = await Underlay.create(2)
      cleanup.push(() => underlay.remove())
      const device = (await hasKernelWireguard()) ? 'kernel' : 'wireguard-go'
      const job = await openJobPath(underlay, { folder: folder.path, listenPort: JOB_PORT }, cleanup)
      const hosts = [0, 1].map((index) => ({
        namespace: underlay.hosts[index] ?? '',
        address: underlay.address(index)
      }))
      const pair = await makeBaselinePair({ hosts, device, mtu: MTU, listenPort: BASELINE_PORT, folder: folder.path })
      cleanup.push(() => removeBaselinePair(pair))
      const [to, from] = pair.map(({ namespace }) => `/run/netns/${namespace}`)
      const baseline = await openTrafficPath(to ?? '', from ?? '', pair[0]?.address ?? '', cleanup)
      report(`both tunnels ready (${device})`)
      return { mesh_over_wireguard: await comparePaths(job, baseline, RUNS, report) }
    } finally {
      await runCleanup(cleanup)
    }
  }
}

/** Measures two paths alternately, and returns the ratio of their throughputs for each pair of runs. */
export async function comparePaths(
  job: TrafficPath,
  baseline: TrafficPath,
  runs: number,
  report: (line: string) => void
): Promise<number[]> {
  const ratios: number[] = []
  for (let run = 0; run <= runs; run++) {
    const [firstPath, secondPath] = run % 2 === 0 ? [job, baseline] : [baseline, job]
    const sum = new Map<TrafficPath, number>()
    for (const path of [firstPath, secondPath, secondPath, firstPath, firstPath, secondPath, secondPath, firstPath])
      sum.set(path, (sum.get(path) ?? 0) + (await throughput(path)))
    const jobTotal = sum.get(job) ?? 0
    const baselineTotal = sum.get(baseline) ?? 0
    report(
      `${run === 0 ? 'warm-up' : `pair ${run} of ${runs}`}: ${(jobTotal / 4).toFixed(0)} vs. ${(baselineTotal / 4).toFixed(0)} Mbit/s`
    )
    if (run > 0) ratios.push(jobTotal / baselineTotal)
  }
  return ratios
}

/** The namespace paths and addresses of two hosts, looked up by index. */
export type Hosts = Pick<Underlay, 'path' | 'address'>

export interface JobPathOptions {
  folder: string
  listenPort: number
  /** Whether nftables rewrites the tunnel's datagrams, as it does for members that ping each other. */
  hasPathRules?: boolean
  timing?: Timing
}

/** Builds a two-member job mesh with the production code. Returns the path from the second member to the first. */
export async function openJobPath(underlay: Hosts, options: JobPathOptions, cleanup: Cleanup): Promise<TrafficPath> {
  const [a, b] = await Promise.all([0, 1].map((index) => createJobMember(underlay, options, index, cleanup)))
  if (a === undefined || b === undefined) throw new Error('expected a mesh with two members')
  const presharedKey = randomBytes(32)
  await a.mesh.open({ ...b.peer, presharedKey })
  await b.mesh.open({ ...a.peer, presharedKey, initiate: true })
  await Promise.all([a.up, b.up])
  if (options.hasPathRules === true) {
    await usePathRules(a, b.peer, presharedKey)
    await usePathRules(b, a.peer, presharedKey)
  }
  return await openTrafficPath(a.path, b.path, a.peer.ipv4, cleanup, options.timing)
}

interface JobMember {
  privileged: PrivilegedAt<'full'>
  name: string
  mesh: JobMesh
  peer: MeshPeer
  up: Promise<unknown>
  path: string
}

async function usePathRules({ privileged, name }: JobMember, peer: MeshPeer, presharedKey: Uint8Array): Promise<void> {
  const [to = { address: '', port: 0 }] = peer.endpoints
  await privileged.openPaths(name, PROBE_PORT)
  const { publicKey } = peer
  const path = { to, candidates: [to] }
  await privileged.setPeers(name, [{ publicKey, presharedKey, allowedIps: allowedIps(peer, peer.isHead), path }])
}

async function createJobMember(
  underlay: Hosts,
  { folder, listenPort }: JobPathOptions,
  index: number,
  cleanup: Cleanup
): Promise<JobMember> {
  const owner = ownerName(`${listenPort % 2 === 0 ? 'b' : 'c'}${index}`)
  const name = jobName()
  const stateDir = `${folder}/${listenPort}-${index}`
  const member = new Member({ owner, stateDir, namespacePath: underlay.path(index) })
  cleanup.push(() => member.end())
  const privileged = privilegedProxy(member)
  cleanup.push(() => privileged.destroy(name))
  const { publicKey, privateKey } = generateWireguardKeys()
  await privileged.createNetwork({ name, privateKey, listenPort })
  // On a link like this one, a real node's path MTU probes would raise the MTU to this value. The benchmark sends no
  // probes, so it sets the MTU directly.
  await privileged.setMtu(name, MTU)
  const up = Promise.withResolvers<number>()
  const mesh = new JobMesh({
    privileged,
    name,
    vetting: { allowLoopback: true, hasIpv6: false },
    onUp: (_, ms) => up.resolve(ms),
    onFailed: (_, error) => up.reject(error)
  })
  cleanup.push(() => mesh.stop())
  const peer: MeshPeer = {
    peer: `m${index}`,
    publicKey,
    endpoints: [{ address: underlay.address(index), port: listenPort }],
    initiate: false,
    isHead: index === 0,
    ipv4: `100.64.0.${index + 1}`,
    ipv6: `fd00:8::${index + 1}`
  }
  await mesh.join(peer, peer.isHead)
  return { privileged, name, mesh, peer, up: up.promise, path: namesOf(owner, name, stateDir).namespacePath }
}

/** A proxy that runs privileged operations in a process in the host's namespace. */
function privilegedProxy(member: Member): PrivilegedAt<'full'> {
  const call =
    (operation: string) =>
    (...args: unknown[]) =>
      member.call(operation, ...args)
  return new Proxy({}, { get: (_, key: string) => (key === 'level' ? 'full' : call(key)) }) as PrivilegedAt<'full'>
}

/** Starts a traffic process at each end of a path. */
export async function openTrafficPath(
  to: string,
  from: string,
  address: string,
  cleanup: Cleanup,
  timing?: Timing
): Promise<TrafficPath> {
  const [receiver, sender] = [to, from].map((path) => startEndpoint(path, cleanup)) as [ChildProcess, ChildProcess]
  sendRequest(receiver, { listen: address, timing })
  const { port = 0 } = await nextReply(receiver)
  return { receiver, sender, namespacePaths: [to, from], address, port }
}

function startEndpoint(namespacePath: string, cleanup: Cleanup): ChildProcess {
  const script = fileURLToPath(new URL('./mesh-traffic.ts', import.meta.url))
  const child = spawn('nsenter', [`--net=${namespacePath}`, process.execPath, script], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc']
  })
  const ended = once(child, 'exit')
  cleanup.push(async () => {
    child.kill('SIGKILL')
    await ended
  })
  return child
}

/** The rate of one stream in Mbit/s. */
export async function throughput({ receiver, sender, address, port }: TrafficPath): Promise<number> {
  const measured = nextReply(receiver)
  const closed = nextReply(sender)
  sendRequest(sender, { send: address, port })
  const { mbits } = await measured
  await closed
  if (mbits === undefined) throw new Error('a stream was not measured')
  return mbits
}

function sendRequest(endpoint: ChildProcess, request: TrafficRequest): void {
  endpoint.send(request)
}

/** Waits for an endpoint's next reply. Rejects on an error reply, or after `REPLY_TIMEOUT_MS`. */
async function nextReply(endpoint: ChildProcess): Promise<TrafficReply> {
  const [message] = (await once(endpoint, 'message', { signal: AbortSignal.timeout(REPLY_TIMEOUT_MS) })) as [
    TrafficReply
  ]
  if (message.error !== undefined) throw new Error(message.error)
  return message
}
