import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import { Level } from 'level'
import { createLibp2p } from 'libp2p'
import { createIdentity } from '../identity.ts'
import { createPeerStore, type PeerStore } from './store.ts'

async function filledFolder(t: ExecutionContext): Promise<string> {
  const home = mkdtempSync(join(tmpdir(), 'swarm-peer-store-'))
  t.teardown(() => rmSync(home, { recursive: true }))
  const folder = join(home, 'peers')
  const db = new Level(folder)
  await db.put('/peers/a', 'x')
  await db.close()
  return folder
}

async function keysOf({ datastore }: PeerStore): Promise<string[]> {
  const keys: string[] = []
  for await (const key of datastore.queryKeys({})) keys.push(String(key))
  return keys
}

test('a damaged store is moved aside and replaced by an empty one', async (t) => {
  const folder = await filledFolder(t)
  const sound = createPeerStore(folder)
  await sound.open()
  t.deepEqual(await keysOf(sound), ['/peers/a'])
  await sound.close()

  writeFileSync(join(folder, readFileSync(join(folder, 'CURRENT'), 'utf8').trim()), 'rubbish')
  const logged: string[] = []
  const damaged = createPeerStore(folder, undefined, (reason) => logged.push(reason))
  await damaged.open()
  t.deepEqual(await keysOf(damaged), [])
  await damaged.close()
  t.true(existsSync(`${folder}.damaged`))
  t.deepEqual(logged, [`the peer store was corrupt and was moved to ${folder}.damaged`])
})

test('a store that is in use is not moved', async (t) => {
  const folder = await filledFolder(t)
  const used = createPeerStore(folder)
  await used.open()
  await t.throwsAsync(createPeerStore(folder).open())
  await used.close()
  t.false(existsSync(`${folder}.damaged`))
})

test('a change that is given up on its way leaves the addresses of the peer', async (t) => {
  const store = createPeerStore(await filledFolder(t))
  await store.open()
  const { peerStore } = await createLibp2p({ start: false, datastore: store.datastore })
  const peer = peerIdFromString(createIdentity().peer)
  await peerStore.merge(peer, { multiaddrs: [multiaddr('/ip4/127.0.0.1/tcp/4101')] })
  const given = new AbortController()
  const change = peerStore.merge(peer, { protocols: ['/a/1'] }, { signal: given.signal })
  given.abort()
  await change
  t.is((await peerStore.get(peer)).addresses[0]?.multiaddr.toString(), '/ip4/127.0.0.1/tcp/4101')
  await store.close()
})

const keyOf = (text: string) => ({ toString: () => text }) as Parameters<PeerStore['datastore']['get']>[0]

test('what a full disk does not take is kept in memory, and reported once', async (t) => {
  const failures: string[] = []
  const { open, close, datastore } = createPeerStore(await filledFolder(t), (reason) => failures.push(reason))
  await open()
  const key = keyOf('/peers/b')
  const { db } = datastore
  const put = db.put.bind(db)
  db.put = () => Promise.reject(new Error('No space left on device'))
  await datastore.put(key, Uint8Array.of(1))
  await datastore.put(keyOf('/peers/c'), Uint8Array.of(2))
  t.is(failures.length, 1)
  t.regex(failures[0] ?? '', /No space left/)
  t.deepEqual(await datastore.get(key), Uint8Array.of(1))
  t.true(await datastore.has(key))
  for (let n = 0; n < 1000; n++) await datastore.put(keyOf(`/peers/${n}`), Uint8Array.of(1))
  await datastore.put(key, Uint8Array.of(2))
  t.deepEqual(await datastore.get(key), Uint8Array.of(2), 'the newest, although there is no room for others')
  db.put = put
  await datastore.put(key, Uint8Array.of(3))
  t.is((await datastore.get(key))[0], 3)
  await close()
})

test('what comes after the store was closed is no full disk', async (t) => {
  const failures: string[] = []
  const { open, close, datastore } = createPeerStore(await filledFolder(t), (reason) => failures.push(reason))
  await open()
  await close()
  await datastore.put(keyOf('/peers/b'), Uint8Array.of(1))
  await datastore.delete(keyOf('/peers/b'))
  t.deepEqual(failures, [])
})
