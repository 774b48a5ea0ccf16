/** Real libp2p nodes on loopback, for tests. */
import { performance } from 'node:perf_hooks'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { openEnvelope, sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { JobOffer, Message, ResourceAdvert } from '../../../protocol/messages/messages.ts'
import { advertBody, needs } from '../../../protocol/advert/_adverts.ts'
import { createAddressRules } from './addresses.ts'
import { createBans } from './peers/bans.ts'
import { swarmVersion } from '../../core/installation.ts'
import { createP2p } from './create-p2p.ts'
import type { P2pOptions } from './options.ts'
import { createIdentity, createVerify, type Identity } from './identity.ts'
import { composeLibp2p } from './libp2p.ts'
import type { SwarmLibp2p, TransportFactory } from './swarm-libp2p.ts'
import type { P2p } from './p2p.ts'
import { PROFILES } from './profile.ts'

/** Each test run has a network of its own, so that nodes of other runs on this host stay strangers. */
export const network = `test-${process.pid}`

/** A node, and what its envelope handler was given. */
export interface TestNode {
  p2p: P2p
  identity: Identity
  /** Envelopes with a valid signature. */
  heard: Array<{ envelope: Uint8Array; from: string; via: 'gossip' | 'direct' }>
  /** Times at which the handler checked a signature. */
  checkedAt: number[]
  seal: (body: Message, issuedAt?: number, ttlMs?: number) => Uint8Array
}

/** A node on loopback that accepts envelopes with a valid signature. It is not started. */
export async function makeNode(options: Partial<P2pOptions> = {}): Promise<TestNode> {
  const identity = options.identity ?? createIdentity()
  const p2p = await createP2p({
    network,
    profile: 'testnet',
    listen: ['/ip4/127.0.0.1/tcp/0'],
    version: swarmVersion(),
    ...options,
    identity
  })
  const heard: TestNode['heard'] = []
  const checkedAt: number[] = []
  const verify = createVerify()
  p2p.onEnvelope((envelope, from, via) => {
    checkedAt.push(performance.now())
    const opened = openEnvelope(envelope, { network: options.network ?? network, wallMs: Date.now(), verify })
    if (!opened.ok) return 'reject'
    heard.push({ envelope, from, via })
    return 'accept'
  })
  const seal: TestNode['seal'] = (body, issuedAt = Date.now(), ttlMs = 600_000) =>
    sealEnvelope(
      { from: identity.peer, issuedAt, expiresAt: issuedAt + ttlMs, body },
      { network: options.network ?? network, sign: identity.sign }
    )
  return { p2p, identity, heard, checkedAt, seal }
}

/** Starts `count` nodes that join through the first one. Resolves when each is connected to `links` others. */
export async function makeNet(count: number, options: Partial<P2pOptions> = {}, links = 1): Promise<TestNode[]> {
  const first = await makeNode(options)
  await first.p2p.start()
  const others = await Promise.all(
    Array.from({ length: count - 1 }, () => makeNode({ bootstrap: first.p2p.addrs(), ...options }))
  )
  // The nodes start one after the other. Many simultaneous dials time out in their handshakes on a busy host.
  for (const { p2p } of others) {
    await p2p.start()
    await until(() => connected(p2p) > 0, 'a node has joined')
  }
  const nodes = [first, ...others]
  const isLinked = ({ p2p }: TestNode): boolean => connected(p2p) >= Math.min(links, count - 1)
  await until(() => nodes.every(isLinked), 'all nodes are connected', 60_000)
  return nodes
}

/** A bare libp2p peer that listens nowhere and can send anything. */
export async function makeStranger(
  of = network,
  relayTransport?: TransportFactory
): Promise<{ node: SwarmLibp2p; stop: () => Promise<void> }> {
  const node = await composeLibp2p({
    network: { name: of },
    identity: createIdentity(),
    profile: PROFILES.testnet,
    rules: createAddressRules('testnet'),
    bans: createBans(),
    listen: [],
    announce: [],
    datastore: undefined,
    mdns: false,
    registry: undefined,
    relayTransport,
    version: swarmVersion()
  })
  await node.start()
  return { node, stop: async () => await node.stop() }
}

export async function stopAll(nodes: TestNode[]): Promise<void> {
  await Promise.all(nodes.map(({ p2p }) => p2p.stop()))
}

/** Number of peers that a node is connected to. */
export function connected(p2p: P2p): number {
  return p2p.peers().filter((peer) => peer.connected).length
}

/** Caps the time counted between two checks. A longer gap means that this host stalled, and the nodes with it. */
const MOST_COUNTED_MS = 1000

/** Waits for a condition, which is checked every 10 ms. Throws with `name` after `withinMs`. */
export async function until(what: () => boolean | Promise<boolean>, name: string, withinMs = 30_000): Promise<void> {
  let leftMs = withinMs
  let checkedAt = performance.now()
  while (!(await what())) {
    const now = performance.now()
    leftMs -= Math.min(now - checkedAt, MOST_COUNTED_MS)
    checkedAt = now
    if (leftMs < 0) throw new Error(`not within ${withinMs} ms: ${name}`)
    await sleep(10)
  }
}

/** A job offer. Each `name` gives another one, and can be found in the envelope's bytes. */
export function offer(name = 'test'): JobOffer {
  const job = `j-${hash('sha256', name).slice(0, 16)}`
  return { type: 'jobOffer', job, attempt: 1, name, needs: needs(), addrs: [], trace: 't', oneIn: 0 }
}

/** A signed advert of a node. */
export function advertOf(node: TestNode, changes: Partial<ResourceAdvert> = {}, issuedAt = Date.now()): Uint8Array {
  return node.seal(advertBody({ addrs: node.p2p.addrs(), ...changes }), issuedAt)
}

/** A line to a node that can be cut without either side noticing. */
export interface Line {
  /** The node's address at the other end of the line. */
  address: string
  /** Its ends. To cut the line, unpipe them: that closes nothing. */
  sockets: readonly Socket[]
  remove: () => void
}

export async function makeLine({ p2p }: TestNode, onData?: (isFromNode: boolean) => void): Promise<Line> {
  const port = Number(/tcp\/(\d+)/.exec(p2p.addrs()[0] as string)?.[1])
  const sockets: Socket[] = []
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1')
    sockets.push(near, far)
    for (const socket of [near, far]) socket.on('error', () => {})
    near.pipe(far).pipe(near)
    for (const socket of [near, far]) socket.on('data', () => onData?.(socket === far))
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    address: `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}/p2p/${p2p.self}`,
    sockets,
    remove: () => {
      for (const socket of sockets) socket.destroy()
      server.close()
    }
  }
}

/** How long this thread has waited for timers and IO. Unlike elapsed time, it leaves out computing, which varies by machine. */
export function idleMs(): number {
  return performance.eventLoopUtilization().idle
}
