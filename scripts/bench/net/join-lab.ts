/**
 * Runs the nodes for `net/join.ts` in a separate network namespace. The task is the command-line argument, and each
 * result is sent as an IPC message.
 */
import { execFileSync, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { createP2p } from '../../../node/network/p2p/create-p2p.ts'
import type { P2pOptions } from '../../../node/network/p2p/options.ts'
import { createIdentity } from '../../../node/network/p2p/identity.ts'
import type { P2p } from '../../../node/network/p2p/p2p.ts'
import { createPeerStore } from '../../../node/network/p2p/peers/store.ts'
import type { PeerSource } from '../../../node/network/p2p/peer-source.ts'

export type JoinTask = 'junk' | 'month' | 'admission' | 'idle'

/** One measured value, and a line that describes it. */
export interface JoinReply {
  name: string
  value: number
  line: string
}

const PORT = 4101
const DAY_MS = 86_400_000
const CONNECT_TIMEOUT_MS = 30_000
/** The time for a network of dozens of new nodes to stabilize. */
const SETTLE_MS = 60_000
/** Long enough for ten new nodes to join, and for those redirected to other peers to disconnect. */
const ADMISSION_ROUND_MS = 20_000

/** A public IP address, in a different /16 subnet for each index. */
const hostAt = (at: number): string => `45.${at}.0.1`
const addressAt = (at: number, port = PORT): string => `/ip4/${hostAt(at)}/tcp/${port}`
/** An address that drops all packets, without even refusing the connection. */
const blackholeAddress = (at: number): string => `/ip4/46.${at % 250}.${Math.floor(at / 250)}.1/tcp/${PORT}`
const withRandomPeerId = (address: string): string => `${address}/p2p/${createIdentity().peer}`

function reportResult(name: string, value: number, line: string): void {
  process.send?.({ name, value, line } satisfies JoinReply)
}

async function start(options: Partial<P2pOptions> = {}): Promise<P2p> {
  const p2p = await createP2p({ network: 'bench', identity: createIdentity(), listen: [], ...options })
  await p2p.start()
  return p2p
}

const connectionCount = (p2p: P2p): number => p2p.peers().filter(({ connected }) => connected).length

async function startMembers(from: number, count: number, options: Partial<P2pOptions> = {}): Promise<P2p[]> {
  const members: P2p[] = []
  for (let at = from; at < from + count; at++) {
    const bootstrap = members.slice(0, 1).flatMap((first) => first.addrs())
    members.push(await start({ listen: [addressAt(at)], announce: [addressAt(at)], bootstrap, ...options }))
  }
  return members
}

/** The seconds from `sinceMs` until a node has `links` connections. */
async function secondsUntilConnected(p2p: P2p, links: number, sinceMs: number): Promise<number> {
  while (connectionCount(p2p) < links && performance.now() - sinceMs < CONNECT_TIMEOUT_MS) await sleep(5)
  return (performance.now() - sinceMs) / 1000
}

function shuffled<T>(values: readonly T[]): T[] {
  return values
    .map((value) => ({ value, place: Math.random() }))
    .sort((a, b) => a.place - b.place)
    .map(({ value }) => value)
}

/** A peer source that always returns the same addresses. */
function staticPeerSource(addresses: readonly string[]): PeerSource {
  return {
    name: 'a list',
    find: async (found) => {
      for (const address of addresses) found(multiaddr(address))
    }
  }
}

/** Times joining through a bootstrap list in which only 10 of 100 addresses lead to nodes of this network. */
async function joinThroughJunkList(): Promise<void> {
  const members = await startMembers(1, 10)
  const otherNetworkNodes = await startMembers(20, 5, { network: 'another' })
  for (let at = 30; at < 40; at++) createServer(() => {}).listen(PORT, hostAt(at))
  const entries = [
    ...members.map((_, at) => addressAt(at + 1)),
    ...otherNetworkNodes.map((_, at) => addressAt(at + 20)),
    ...Array.from({ length: 10 }, (_, at) => addressAt(at + 30)),
    ...Array.from({ length: 15 }, (_, at) => addressAt(at + 50)),
    ...Array.from({ length: 60 }, (_, at) => blackholeAddress(at))
  ]
  for (let run = 1; run <= 20; run++) {
    const sinceMs = performance.now()
    const node = await start({ sources: [staticPeerSource(shuffled(entries))] })
    const first = await secondsUntilConnected(node, 1, sinceMs)
    const third = await secondsUntilConnected(node, 3, sinceMs)
    reportResult('join_first_link_s', first, `run ${run}: first link after ${first.toFixed(2)} s`)
    reportResult('join_third_link_s', third, `run ${run}: third link after ${third.toFixed(2)} s`)
    await node.stop()
  }
}

/** Writes a peer store whose entries are `daysAgo` days old. */
async function storePeers(folder: string, addresses: readonly string[], daysAgo: number): Promise<void> {
  const store = createPeerStore(folder)
  await store.open()
  const { now } = Date
  Date.now = () => now() - daysAgo * DAY_MS
  const { peerStore } = await createLibp2p({ start: false, datastore: store.datastore })
  for (const address of addresses)
    await peerStore.merge(peerIdFromString(address.replace(/.*\/p2p\//, '')), { multiaddrs: [multiaddr(address)] })
  Date.now = now
  await store.close()
}

async function rejoinAfterMonth(): Promise<void> {
  const members = await startMembers(1, 32)
  for (let run = 1; run <= 10; run++) {
    const folder = mkdtempSync(join(tmpdir(), 'swarm-join-'))
    const deadPeers = members.map((_, at) => withRandomPeerId(blackholeAddress(at)))
    await storePeers(folder, [...deadPeers, ...members.map((p2p) => p2p.addrs()[0] ?? '')], 30)
    const sinceMs = performance.now()
    const node = await start({ datastore: folder })
    const first = await secondsUntilConnected(node, 1, sinceMs)
    reportResult('join_after_month_s', first, `run ${run}: first link after ${first.toFixed(2)} s`)
    await node.stop()
    rmSync(folder, { recursive: true })
  }
}

/** Runs a node in a child process, and returns a handle that queries its CPU time in ms. */
async function startNodeProcess(
  role: string
): Promise<{ cpuMs: () => Promise<number>; addrs: string[]; end: () => void }> {
  const child = fork(fileURLToPath(import.meta.url), [role])
  const [addrs] = (await once(child, 'message')) as [string[]]
  const cpuMs = async (): Promise<number> => {
    child.send('cpu')
    return ((await once(child, 'message')) as [number])[0]
  }
  return { cpuMs, addrs, end: () => void child.kill() }
}

/** The child process's side of `startNodeProcess`. */
async function serve(p2p: P2p): Promise<void> {
  process.on('message', () => {
    const { user, system } = process.cpuUsage()
    process.send?.((user + system) / 1000)
  })
  process.send?.(p2p.addrs())
  await once(process, 'disconnect')
}

/**
 * Measures the CPU cost of admitting new nodes. Most of the bootstrap node's connections are held by requester-only
 * nodes, and the new nodes are requester-only too, as most joining nodes are.
 */
async function measureAdmission(): Promise<void> {
  const bootstrapNode = await startNodeProcess('admission-node')
  const options = { sources: [staticPeerSource(bootstrapNode.addrs)], numbers: { wantedConnections: 3 } }
  await startMembers(2, 5, options)
  for (let at = 0; at < 33; at++) await start(options)
  await sleep(SETTLE_MS)
  const measureRoundCpuMs = async (): Promise<number> => {
    const from = await bootstrapNode.cpuMs()
    await sleep(ADMISSION_ROUND_MS)
    return (await bootstrapNode.cpuMs()) - from
  }
  let beforeMs = await measureRoundCpuMs()
  for (let round = 1; round <= 5; round++) {
    const newcomers: P2p[] = []
    const pendingCpuMs = measureRoundCpuMs()
    for (let at = 0; at < 10; at++) newcomers.push(await start(options))
    const busyMs = await pendingCpuMs
    const unconnectedCount = newcomers.filter((node) => connectionCount(node) === 0).length
    const afterMs = await measureRoundCpuMs()
    const cpuMsPerNewcomer = (busyMs - (beforeMs + afterMs) / 2) / newcomers.length
    beforeMs = afterMs
    reportResult(
      'join_door_cpu_ms',
      cpuMsPerNewcomer,
      `round ${round}: ${cpuMsPerNewcomer.toFixed(1)} ms of processor time for each newcomer`
    )
    reportResult(
      'join_door_outside',
      unconnectedCount,
      `round ${round}: ${unconnectedCount} of ${newcomers.length} are not in`
    )
  }
  bootstrapNode.end()
}

/** Compares the CPU usage of an idle node that keeps searching for peers with that of one that does not search. */
async function measureIdleCpu(): Promise<void> {
  await startMembers(1, 3)
  const nodes = [await startNodeProcess('idle-looking'), await startNodeProcess('idle-resting')] as const
  await sleep(SETTLE_MS)
  for (let round = 1; round <= 5; round++) {
    const before = await Promise.all(nodes.map(({ cpuMs }) => cpuMs()))
    const sinceMs = performance.now()
    await sleep(30_000)
    const after = await Promise.all(nodes.map(({ cpuMs }) => cpuMs()))
    const [searchingPct = 0, baselinePct = 0] = after.map(
      (ms, at) => ((ms - (before[at] ?? 0)) / (performance.now() - sinceMs)) * 100
    )
    const overheadPct = searchingPct - baselinePct
    reportResult(
      'join_idle_cpu_pct',
      overheadPct,
      `round ${round}: ${searchingPct.toFixed(2)} % instead of ${baselinePct.toFixed(2)} %`
    )
  }
  for (const { end } of nodes) end()
}

async function idleNode(wantedConnections: number): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-join-'))
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  const deadPeers = Array.from({ length: 500 }, (_, at) => withRandomPeerId(blackholeAddress(at)))
  await storePeers(folder, deadPeers, 1)
  const bootstrap = [1, 2, 3].map((at) => addressAt(at))
  await serve(await start({ datastore: folder, bootstrap, numbers: { wantedConnections } }))
}

const [, , task = ''] = process.argv
if (['junk', 'month', 'admission', 'idle'].includes(task)) {
  execFileSync('ip', ['link', 'set', 'lo', 'up'])
  execFileSync('ip', ['route', 'add', '46.0.0.0/8', 'dev', 'lo'])
  for (let at = 1; at < 70; at++) execFileSync('ip', ['address', 'add', `${hostAt(at)}/32`, 'dev', 'lo'])
}
const roles: Record<string, () => Promise<void>> = {
  junk: joinThroughJunkList,
  month: rejoinAfterMonth,
  admission: measureAdmission,
  idle: measureIdleCpu,
  'admission-node': async () =>
    await serve(await start({ listen: [addressAt(1)], announce: [addressAt(1)], maxConnections: 40 })),
  'idle-looking': async () => await idleNode(12),
  'idle-resting': async () => await idleNode(0)
}
await roles[task]?.()
process.exit()
