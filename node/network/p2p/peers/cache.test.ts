import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { createLibp2p } from 'libp2p'
import { createIdentity } from '../identity.ts'
import { cachePeers } from './cache.ts'

const HOUR_MS = 3_600_000
const newPeer = () => peerIdFromString(createIdentity().peer)
const at = (port: number) => ({ multiaddrs: [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)] })

/** A real peer store with the cache, which counts how often its datastore is used. */
async function cachedStore() {
  const node = await createLibp2p({ start: false })
  const { datastore } = Reflect.get(node, 'components')
  const seen = { reads: 0, writes: 0, nowMs: 0 }
  const { get, put } = datastore
  datastore.get = (...how: unknown[]) => {
    seen.reads++
    return get.apply(datastore, how)
  }
  datastore.put = (...how: unknown[]) => {
    seen.writes++
    return put.apply(datastore, how)
  }
  cachePeers(node.peerStore, () => seen.nowMs)
  return { store: node.peerStore, seen, peer: newPeer() }
}

test('a record is only written if it says something new, or after an hour', async (t) => {
  const { store, seen, peer } = await cachedStore()
  await store.merge(peer, { ...at(4101), protocols: ['/a/1', '/b/1'] })
  const withId = { multiaddrs: [multiaddr(`/ip4/127.0.0.1/tcp/4101/p2p/${peer.toString()}`)] }
  for (const data of [at(4101), withId, { protocols: ['/b/1'] }, {}]) await store.merge(peer, data)
  t.is(seen.writes, 1)
  for (const data of [at(4102), { protocols: ['/c/1'] }, { tags: { good: { value: 1 } } }])
    await store.merge(peer, data)
  t.is(seen.writes, 4)
  t.like(await store.get(peer), { protocols: ['/a/1', '/b/1', '/c/1'], addresses: { length: 2 } })
  seen.nowMs += HOUR_MS
  await store.merge(peer, at(4101))
  t.is(seen.writes, 5)
})

test('what was written is read without the disk, until it is deleted or 500 others were used since', async (t) => {
  const { store, seen, peer } = await cachedStore()
  await store.merge(peer, at(4101))
  seen.reads = 0
  t.deepEqual((await store.getInfo(peer)).multiaddrs.map(String), ['/ip4/127.0.0.1/tcp/4101'])
  t.is(seen.reads, 0)
  const others = Array.from({ length: 500 }, newPeer)
  for (const other of others) await store.merge(other, {})
  seen.reads = 0
  await store.get(peer)
  t.is(seen.reads, 1)
  await store.delete(others[499]!)
  await t.throwsAsync(store.get(others[499]!), { name: 'NotFoundError' })
})

test('changes that overlap count in their order', async (t) => {
  const { store, peer } = await cachedStore()
  await store.merge(peer, { protocols: ['/a/1'] })
  await Promise.all([store.patch(peer, { protocols: ['/b/1'] }), store.merge(peer, { protocols: ['/a/1'] })])
  t.deepEqual((await store.get(peer)).protocols, ['/a/1', '/b/1'])
  await Promise.all([store.merge(peer, at(4101)), store.save(peer, { protocols: ['/c/1'] })])
  t.like(await store.get(peer), { protocols: ['/c/1'], addresses: { length: 0 } })
  await Promise.all([store.merge(peer, at(4101)), store.delete(peer)])
  await t.throwsAsync(store.get(peer), { name: 'NotFoundError' })
})

test('a peer is read again when one of its tags ends', async (t) => {
  const { store, seen, peer } = await cachedStore()
  await store.merge(peer, { tags: { relayed: { value: 1, ttl: HOUR_MS / 2 } } })
  seen.reads = 0
  await store.get(peer)
  t.is(seen.reads, 0)
  seen.nowMs += HOUR_MS / 2
  await store.get(peer)
  t.is(seen.reads, 1)
})

test('whoever changes a peer that the store gave changes it for nobody else', async (t) => {
  const { store, peer } = await cachedStore()
  for (const given of [await store.merge(peer, { ...at(4101), protocols: ['/a/1'] }), await store.get(peer)]) {
    given.protocols.push('/b/1')
    given.addresses[0]!.isCertified = true
    given.tags.set('good', { value: 1 })
  }
  t.like(await store.get(peer), { protocols: { length: 1 }, addresses: [{ isCertified: false }], tags: { size: 0 } })
})
