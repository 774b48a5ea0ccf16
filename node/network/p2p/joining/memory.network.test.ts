import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import { createLibp2p } from 'libp2p'
import { connected, makeNode, stopAll, until } from '../_net.ts'
import { createIdentity } from '../identity.ts'
import { createPeerStore } from '../peers/store.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

const DAY_MS = 86_400_000

function tempFolder(t: ExecutionContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-peers-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  return folder
}

/** Writes what libp2p stores about peers, without scores, at another time than now. */
async function storePeers(folder: string, addresses: readonly string[], daysAgo: number): Promise<void> {
  const store = createPeerStore(folder)
  await store.open()
  const { now } = Date
  Date.now = () => now() - daysAgo * DAY_MS
  try {
    const { peerStore } = await createLibp2p({ start: false, datastore: store.datastore })
    for (const address of addresses) {
      const peer = peerIdFromString(address.replace(/.*\/p2p\//, ''))
      await peerStore.merge(peer, { multiaddrs: [multiaddr(address)] })
    }
  } finally {
    Date.now = now
    await store.close()
  }
}

for (const [daysAgo, title] of [
  [30, 'a node that was off for a month comes back by itself, although half of its peers have gone'],
  [-365, 'a clock that was once a year ahead keeps no node out']
] as const)
  test.serial(title, async (t) => {
    const folder = tempFolder(t)
    const living = await Promise.all(Array.from({ length: 3 }, () => makeNode()))
    for (const { p2p } of living) await p2p.start()
    const gone = living.map(() => `/ip4/127.0.0.3/tcp/1/p2p/${createIdentity().peer}`)
    await storePeers(folder, [...gone, ...living.flatMap(({ p2p }) => p2p.addrs())], daysAgo)
    const node = await makeNode({ datastore: folder })
    t.teardown(() => stopAll([node, ...living]))
    await node.p2p.start()
    await until(() => connected(node.p2p) === 3, 'joined')
    await until(() => node.p2p.joining().through?.source === 'remembered peers', 'it says through whom')
    const reached = node.p2p.peers().flatMap((each) => (each.connected ? [each.peer] : []))
    t.deepEqual(reached.toSorted(), living.map(({ p2p }) => p2p.self).toSorted())
  })

test.serial('peers that were reached are marked as good, also for the next start', async (t) => {
  const folder = tempFolder(t)
  const other = await makeNode()
  await other.p2p.start()
  let libp2p: SwarmLibp2p | undefined
  const options = { datastore: folder, onComposed: (node: SwarmLibp2p): void => void (libp2p = node) }
  const worth = async (): Promise<number | undefined> =>
    (await libp2p?.peerStore.get(peerIdFromString(other.p2p.self)).catch(() => undefined))?.tags.get('swarm-good')
      ?.value
  let node = await makeNode({ ...options, bootstrap: other.p2p.addrs() })
  t.teardown(() => stopAll([node, other]))
  await node.p2p.start()
  await until(async () => (await worth()) !== undefined, 'met once')
  t.is(await worth(), 1)
  await node.p2p.stop()
  node = await makeNode({ ...options, identity: node.identity })
  await node.p2p.start()
  await until(async () => ((await worth()) ?? 0) > 1, 'met again')
  t.is(await worth(), 2)
})

test.serial('a node says through whom it came in, and how long it has been alone', async (t) => {
  const other = await makeNode()
  await other.p2p.start()
  const node = await makeNode({ bootstrap: other.p2p.addrs() })
  t.teardown(() => stopAll([node, other]))
  await node.p2p.start()
  await until(() => node.p2p.joining().through?.source === 'bootstrap', 'joined')
  t.is(node.p2p.joining().through?.peer, other.p2p.self)
  await until(() => other.p2p.joining().through?.peer === node.p2p.self, 'the other says who has come')
  t.is(other.p2p.joining().through?.source, '')
  await other.p2p.stop()
  await until(() => (node.p2p.joining().alone?.unanswered ?? 0) > 0, 'alone')
  t.is(node.p2p.joining().through, undefined)
})
