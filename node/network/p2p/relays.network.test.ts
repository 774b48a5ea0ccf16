import { lpStream } from '@libp2p/utils'
import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { needs } from '../../../protocol/advert/_adverts.ts'
import { offerTopics } from '../../../protocol/advert/keys.ts'
import {
  advertOf,
  connected,
  idleMs,
  makeLine,
  makeNode,
  makeStranger,
  offer,
  stopAll,
  type TestNode,
  until
} from './_net.ts'
import { chunks, sendAll } from './frames.ts'
import type { SwarmLibp2p } from './swarm-libp2p.ts'
import { HOP_PROTOCOL } from './relay/relay-wire.ts'

const soon = () => AbortSignal.timeout(20_000)
const relays = (node: TestNode): string[] => node.p2p.reach().relays
const selves = (nodes: TestNode[]): string[] => nodes.map(({ p2p }) => p2p.self)

/** Public nodes, and nodes behind routers, which listen nowhere. Resolves when each of those has all relays. */
async function makeHomes(publicNodes: number, homes: number, options: Parameters<typeof makeNode>[0] = {}) {
  const relaying = await Promise.all(Array.from({ length: publicNodes }, () => makeNode(options)))
  for (const { p2p } of relaying) await p2p.start()
  const bootstrap = relaying.flatMap(({ p2p }) => p2p.addrs())
  const behind = await Promise.all(Array.from({ length: homes }, () => makeNode({ listen: [], bootstrap, ...options })))
  for (const { p2p } of behind) await p2p.start()
  const wanted = Math.min(3, publicNodes)
  await until(() => behind.every((node) => relays(node).length === wanted), 'all have relays', 60_000)
  return { publicNodes: relaying, homes: behind }
}

test.serial('nodes behind routers exchange envelopes and data through a relay', async (t) => {
  const { publicNodes, homes } = await makeHomes(1, 2)
  t.teardown(() => stopAll([...publicNodes, ...homes]))
  const [a, b] = homes as [TestNode, TestNode]
  t.deepEqual(a.p2p.joinAddresses(), publicNodes[0]?.p2p.addrs(), 'others join through the public node')
  t.true(publicNodes[0]?.p2p.reach().isPublic)
  a.p2p.learn(b.p2p.self, b.p2p.addrs())
  await a.p2p.send(b.p2p.self, 'market', a.seal(offer()))
  await until(() => b.heard.length === 1, 'the envelope has arrived')

  const sent = Buffer.alloc(1 << 20, 'all of it')
  b.p2p.handleBlobStream(async (stream) => {
    await sendAll(stream, sent)
    await stream.close()
  })
  const received: Buffer[] = []
  for await (const chunk of chunks(await a.p2p.openBlobStream(b.p2p.self))) received.push(Buffer.from(chunk.subarray()))
  t.true(Buffer.concat(received).equals(sent))
})

test.serial(
  'a friend behind a router gets the restricted advert of a provider behind another, and the relay does not',
  async (t) => {
    const contacts: string[] = []
    const { publicNodes, homes } = await makeHomes(1, 2, { contacts: () => contacts })
    t.teardown(() => stopAll([...publicNodes, ...homes]))
    const [provider, friend] = homes as [TestNode, TestNode]
    contacts.push(provider.p2p.self)
    await provider.p2p.advertise(advertOf(provider), [friend.p2p.self])
    const found = async ({ p2p }: TestNode) => (await p2p.lookup(needs(), 8, soon())).candidates.map(({ peer }) => peer)
    t.deepEqual(await found(friend), contacts)
    t.deepEqual(await found(publicNodes[0] as TestNode), [])
  }
)

test.serial('a node behind a router says so when it has got a relay', async (t) => {
  const relay = await makeNode()
  await relay.p2p.start()
  const home = await makeNode({ listen: [], bootstrap: relay.p2p.addrs() })
  t.teardown(() => stopAll([relay, home]))
  const told: string[] = []
  home.p2p.onReach(() => void told.push(...home.p2p.addrs()))
  await home.p2p.start()
  await until(
    () => told.some((address) => address.includes(`${relay.p2p.self}/p2p-circuit`)),
    'the new address is told'
  )
  t.is(relays(home).length, 1)
})

test.serial('when a relay goes, it is replaced, and peers that were known through it are found again', async (t) => {
  const { publicNodes, homes } = await makeHomes(2, 2)
  const [first, second] = publicNodes as [TestNode, TestNode]
  const [a, b] = homes as [TestNode, TestNode]
  t.teardown(() => stopAll([second, a, b]))
  const through = b.p2p.addrs().filter((address) => address.includes(`${first.p2p.self}/p2p-circuit`))
  t.is(through.length, 1)
  await first.p2p.stop()
  await until(() => homes.every((node) => relays(node).join() === second.p2p.self), 'the lost relay is dropped')
  t.deepEqual(a.p2p.joinAddresses(), second.p2p.addrs())
  a.p2p.learn(b.p2p.self, through)
  await a.p2p.send(b.p2p.self, 'market', a.seal(offer()))
  const third = await makeNode({ bootstrap: second.p2p.addrs() })
  t.teardown(() => third.p2p.stop())
  await third.p2p.start()
  await until(() => homes.every((node) => relays(node).includes(third.p2p.self)), 'a new relay is found', 60_000)
})

test.serial('a public node and many homes are a network: adverts, lookups and offers', async (t) => {
  const { publicNodes, homes } = await makeHomes(1, 1)
  const [relay, asker] = [...publicNodes, ...homes] as [TestNode, TestNode]
  const providers: TestNode[] = []
  t.teardown(() => stopAll([relay, asker, ...providers]))
  // All nodes share one event loop. If the providers also dialled each other, a busy host would time out their pings.
  const mayDial = (peer: string): boolean => peer === relay.p2p.self
  while (providers.length < 16) {
    const provider = await makeNode({ listen: [], bootstrap: relay.p2p.addrs(), mayDial })
    providers.push(provider)
    await provider.p2p.start()
    await until(() => relays(provider).length === 1, 'a provider has a relay')
  }
  const adverts = providers.map((node) => ({ node, advert: advertOf(node) }))
  const found = new Set<string>()
  // On a busy host the public node may be too late to take one, or to send all.
  await until(
    async () => {
      for (const { node, advert } of adverts) if (!found.has(node.p2p.self)) await node.p2p.advertise(advert)
      for (const { peer } of (await asker.p2p.lookup(needs(), 100, soon())).candidates) found.add(peer)
      return found.size >= providers.length
    },
    'all adverts are found',
    60_000
  )
  t.deepEqual([...found].sort(), selves(providers).sort())
  const reaches = async ({ p2p }: TestNode): Promise<boolean> =>
    await asker.p2p.send(p2p.self, 'market', asker.seal(offer())).then(
      () => true,
      () => false
    )
  for (const node of providers) await until(() => reaches(node), 'there is a way to it', 120_000)
  await until(() => providers.every(({ heard }) => heard.length > 0), 'each has the offer')
})

test.serial(
  'a node that only asks for jobs looks for providers, so that its first offer reaches them by gossip',
  async (t) => {
    const { publicNodes, homes } = await makeHomes(1, 2)
    t.teardown(() => stopAll([...publicNodes, ...homes]))
    const [asker, provider] = homes as [TestNode, TestNode]
    const [topic] = offerTopics(needs()) as [string]
    provider.p2p.subscribe([topic])
    await provider.p2p.advertise(advertOf(provider))
    await until(async () => (await asker.p2p.publish([topic], asker.seal(offer()))) > 0, 'a provider is connected')
    await until(() => provider.heard.length > 0, 'the offer has arrived')
    t.is(provider.heard[0]?.via, 'gossip')
  }
)

test.serial('a relay refuses what it does not understand, strangers without a reservation, and garbage', async (t) => {
  const { publicNodes, homes } = await makeHomes(1, 1)
  const stranger = await makeStranger()
  t.teardown(async () => await Promise.all([stranger.stop(), stopAll([...publicNodes, ...homes])]))
  const relay = multiaddr(publicNodes[0]?.p2p.addrs()[0] as string)
  const ask = async (request: Uint8Array): Promise<number | undefined> => {
    const frames = lpStream(await stranger.node.dialProtocol(relay, HOP_PROTOCOL))
    await frames.write(request)
    const answer = await frames.read({ signal: soon() }).catch(() => undefined)
    // The status is the last field, a number of two bytes.
    return answer && answer.get(answer.length - 2) - 128 + answer.get(answer.length - 1) * 128
  }
  t.is(await ask(Buffer.from([8, 7])), 401, 'an unknown request')
  const nobody = Buffer.from(stranger.node.peerId.toMultihash().bytes)
  const connectTo = (id: Buffer) => Buffer.concat([Buffer.from([8, 1, 18, id.length + 2, 10, id.length]), id])
  t.is(await ask(connectTo(nobody)), 204, 'no reservation')
  t.is(await ask(connectTo(Buffer.from('not an id'))), undefined)
  t.is(await ask(Buffer.alloc(64, 255)), undefined)
  t.is(relays(homes[0] as TestNode).length, 1)
})

test.serial('a node that relays for nobody does not offer it', async (t) => {
  const relay = await makeNode({ relayMbps: 0 })
  await relay.p2p.start()
  let protocols: string[] = []
  const onComposed = (node: SwarmLibp2p): void =>
    node.addEventListener('peer:identify', ({ detail }) => (protocols = detail.protocols))
  const home = await makeNode({ listen: [], bootstrap: relay.p2p.addrs(), onComposed })
  t.teardown(() => stopAll([relay, home]))
  await home.p2p.start()
  await until(() => protocols.length > 0, 'the node has said what it does')
  t.false(protocols.includes(HOP_PROTOCOL))
})

test.serial('a node stops within seconds, also if a peer has vanished', async (t) => {
  const peer = await makeNode()
  await peer.p2p.start()
  const line = await makeLine(peer)
  const node = await makeNode({ listen: [], bootstrap: [line.address] })
  await node.p2p.start()
  await until(() => connected(node.p2p) === 1, 'connected')
  await node.p2p.send(peer.p2p.self, 'market', node.seal(offer()))
  for (const socket of line.sockets) socket.unpipe()
  // More than the peer has allowed to send, and less than what makes a sender wait: nothing shows that it has gone.
  await Promise.all(Array.from({ length: 50 }, () => node.p2p.send(peer.p2p.self, 'market', Buffer.alloc(8192))))
  const idleBeforeMs = idleMs()
  await node.p2p.stop()
  t.true(idleMs() - idleBeforeMs < 15_000, `${idleMs() - idleBeforeMs} ms`)
  line.remove()
  await peer.p2p.stop()
})
