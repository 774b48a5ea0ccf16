import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { peerIdFromString } from '@libp2p/peer-id'
import test from 'ava'
import { makeNode } from '../_net.ts'
import { createIdentity } from '../identity.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import { createStoreErrors } from './store-errors.ts'

test('a node logs a failed write to its peer store, but not the lookup of an unknown peer', async (t) => {
  const datastore = mkdtempSync(join(tmpdir(), 'swarm-peer-store-'))
  const composed = Promise.withResolvers<SwarmLibp2p>()
  const logged = Promise.withResolvers<string>()
  const { p2p } = await makeNode({ datastore, onComposed: composed.resolve, onStoreError: logged.resolve })
  t.teardown(async () => {
    await p2p.stop()
    rmSync(datastore, { recursive: true })
  })
  await p2p.start()
  const { peerStore, services } = await composed.promise
  const { peer } = createIdentity()
  t.is(await peerStore.get(peerIdFromString(peer)).catch(services.storeErrors.log), undefined)

  peerStore.merge = async () => await Promise.reject(new Error('input/output error'))
  p2p.learn(peer, ['/ip4/127.0.0.1/tcp/1'])
  t.is(await logged.promise, 'input/output error')
})

test('the same error is logged once a minute', (t) => {
  const logged: string[] = []
  let nowMs = 0
  const { log } = createStoreErrors(
    (reason) => logged.push(reason),
    () => nowMs
  )
  for (const reason of ['a', 'a', 'b', 'a']) log(new Error(reason))
  t.deepEqual(logged, ['a', 'b'])
  nowMs = 60_000
  log(new Error('a'))
  t.deepEqual(logged, ['a', 'b', 'a'])
})
