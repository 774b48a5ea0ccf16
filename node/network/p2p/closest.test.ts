import { createHash } from 'node:crypto'
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { install } from '@sinonjs/fake-timers'
import test from 'ava'
import { createClosestFinder, type RoutedDht } from './closest.ts'

const digest = (data: Uint8Array | string): Buffer => createHash('sha256').update(data).digest()
const peerOf = async (name: string): Promise<PeerId> =>
  peerIdFromPrivateKey(await generateKeyPairFromSeed('Ed25519', digest(name)))

/** A routing table that knows all these peers. */
function tableOf(peers: PeerId[]): RoutedDht {
  const places = peers.map((peer) => ({ peer, place: digest(peer.toMultihash().bytes) }))
  const closestPeers = (to: Uint8Array, { count }: { count: number }): PeerId[] =>
    places
      .map(({ peer, place }) => ({ peer, away: Buffer.from(place.map((byte, at) => byte ^ (to[at] as number))) }))
      .sort((a, b) => Buffer.compare(a.away, b.away))
      .slice(0, count)
      .map(({ peer }) => peer)
  return { routingTable: { size: peers.length, closestPeers }, getMode: () => 'server' } as unknown as RoutedDht
}

test('a node estimates the size of the network from its closest peers', async (t) => {
  const self = (await peerOf('self')).toString()
  const peers = await Promise.all(Array.from({ length: 150 }, (_, at) => peerOf(`${at}`)))
  const estimate = (count: number): number => createClosestFinder(self, tableOf(peers.slice(0, count))).networkNodes()
  t.is(estimate(0), 1)
  t.is(estimate(19), 20)
  for (const count of [60, 150])
    t.true(estimate(count) > count / 2 && estimate(count) < count * 2, `${estimate(count)} of ${count}`)
})

test('one survey serves all keys in a small network, and a large one has none', async (t) => {
  const self = (await peerOf('self')).toString()
  const { signal } = new AbortController()
  const walksFor = async (count: number): Promise<number> => {
    const peers = await Promise.all(Array.from({ length: count }, (_, at) => peerOf(`${at}`)))
    let walks = 0
    async function* getClosestPeers() {
      walks++
      for (const id of peers.slice(0, 20)) yield { name: 'FINAL_PEER', peer: { id } }
    }
    const closest = createClosestFinder(self, { ...tableOf(peers), getClosestPeers } as unknown as RoutedDht)
    await closest.survey(signal)
    await Promise.all(['a', 'b', 'c'].map(async (key) => await closest.find(key, signal, true)))
    return walks
  }
  t.deepEqual([await walksFor(20), await walksFor(50)], [1, 3])
})

test.serial(
  'a DHT server surveys a small network again when its peers change, and a client also after a while',
  async (t) => {
    const self = (await peerOf('self')).toString()
    const peers = await Promise.all(Array.from({ length: 10 }, (_, at) => peerOf(`${at}`)))
    const { signal } = new AbortController()
    const clock = install({ toFake: ['performance'] })
    t.teardown(() => clock.uninstall())
    for (const [mode, afterMs, hasChanged, expected] of [
      ['server', 60_000, false, 1],
      ['server', 60_000, true, 2],
      ['server', 600_000, false, 2],
      ['client', 60_000, false, 2]
    ] as const) {
      let walks = 0
      async function* getClosestPeers() {
        walks++
        for (const id of peers) yield { name: 'FINAL_PEER', peer: { id } }
      }
      const dht = { ...tableOf(peers), getClosestPeers, getMode: () => mode }
      const closest = createClosestFinder(self, dht as unknown as RoutedDht)
      await closest.survey(signal)
      clock.tick(afterMs)
      if (hasChanged) closest.reset()
      await closest.survey(signal)
      t.is(walks, expected, `${mode} after ${afterMs} ms`)
    }
  }
)
