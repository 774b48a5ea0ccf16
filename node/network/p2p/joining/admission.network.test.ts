import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import { connected, makeNode, stopAll, type TestNode, until } from '../_net.ts'
import type { P2pOptions } from '../options.ts'
import { ADMISSION_PROTOCOL } from './admission.ts'
import type { PeerSource } from '../peer-source.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** A node with room for ten, and five others that it can name. With those that are given back, it has half of its connections. */
async function makeBootstrapNode(
  t: ExecutionContext,
  others: Partial<P2pOptions> = {},
  own: Partial<P2pOptions> = {}
): Promise<TestNode> {
  const numbers = { wantedConnections: 3 }
  const bootstrapNode = await makeNode({ maxConnections: 10, numbers, ...own })
  await bootstrapNode.p2p.start()
  const members = await Promise.all(
    Array.from({ length: 5 }, () => makeNode({ bootstrap: bootstrapNode.p2p.addrs(), numbers, ...others }))
  )
  t.teardown(() => stopAll([bootstrapNode, ...members]))
  for (const { p2p } of members) await p2p.start()
  await until(() => connected(bootstrapNode.p2p) >= 5, 'the others have joined')
  return bootstrapNode
}

/** Makes a node that knows the bootstrap node only, and cannot be connected to. */
async function makeNewcomer(t: ExecutionContext, bootstrapNode: TestNode): Promise<TestNode> {
  const seeds: PeerSource = {
    name: 'seeds',
    find: async (found) => {
      for (const address of bootstrapNode.p2p.addrs()) found(multiaddr(address))
    }
  }
  const node = await makeNode({ listen: [], sources: [seeds], numbers: { wantedConnections: 3 } })
  t.teardown(() => node.p2p.stop())
  return node
}

test.serial('a crowd gets in through a node with room for ten, and moves on', async (t) => {
  // Peers that it relays for may stay, and five of them would take the slots that its five members leave.
  const bootstrapNode = await makeBootstrapNode(t, {}, { relayMbps: 0 })
  const newcomers: TestNode[] = []
  for (let at = 0; at < 10; at++) {
    const node = await makeNewcomer(t, bootstrapNode)
    await node.p2p.start()
    await until(() => connected(node.p2p) > 0, 'a newcomer is in')
    await until(() => connected(bootstrapNode.p2p) < 10, 'there is room again')
    newcomers.push(node)
  }
  await until(() => newcomers.every(({ p2p }) => connected(p2p) > 0), 'all are in')
  t.true(newcomers.every(({ p2p }) => p2p.joinFailures().length === 0))
})

test.serial('a node that others reach only through the busy one may stay', async (t) => {
  let libp2p: SwarmLibp2p | undefined
  const onComposed = (node: SwarmLibp2p): void => void (libp2p = node)
  const bootstrapNode = await makeBootstrapNode(t, { relayMbps: 0 }, { maxConnections: 7, onComposed })
  // It is asked to go, since six of seven connections are taken.
  const home = await makeNewcomer(t, bootstrapNode)
  const isAsked = (): boolean =>
    libp2p?.getConnections().some(({ streams }) => streams.some(({ protocol }) => protocol === ADMISSION_PROTOCOL)) ===
    true
  await home.p2p.start()
  await until(isAsked, 'it is asked to go')
  await until(() => !isAsked(), 'it has answered')
  await until(() => home.p2p.reach().relays.includes(bootstrapNode.p2p.self), 'the busy node is its relay')
  t.true(home.p2p.peers().some(({ peer, connected }) => connected && peer === bootstrapNode.p2p.self))
})
