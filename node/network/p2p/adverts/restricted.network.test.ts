import { multiaddr } from '@multiformats/multiaddr'
import { lpStream } from '@libp2p/utils'
import test from 'ava'
import { advertBody } from '../../../../protocol/advert/_adverts.ts'
import { advertKeys } from '../../../../protocol/advert/keys.ts'
import { NO_REQUIREMENTS } from '../../../../protocol/messages/messages.ts'
import { advertOf, makeNet, makeNode, makeStranger, stopAll, type TestNode, until } from '../_net.ts'
import { createIdentity } from '../identity.ts'
import { ADVERT_PROTOCOL, decodeReply, EMPTY_REPLY, encodeReply, encodeRequest } from './advert-wire.ts'
import { RESTRICTED_ADVERT_PROTOCOL } from './restricted.ts'

async function found({ p2p }: TestNode, limit = 32): Promise<string[]> {
  const { candidates } = await p2p.lookup(NO_REQUIREMENTS, limit, AbortSignal.timeout(10_000))
  return candidates.map(({ peer }) => peer)
}

test.serial('no node gives a restricted advert to a stranger, by any request', async (t) => {
  const nodes = await makeNet(3, {}, 2)
  const stranger = await makeStranger()
  t.teardown(async () => void (await Promise.all([stopAll(nodes), stranger.stop()])))
  const [provider, friend, bystander] = nodes as [TestNode, TestNode, TestNode]
  t.is(await provider.p2p.advertise(advertOf(provider), [friend.p2p.self]), 1)
  t.deepEqual(await found(friend), [provider.p2p.self])
  t.deepEqual(await found(bystander), [])
  const get = { keys: advertKeys(advertBody()), needs: NO_REQUIREMENTS, limit: 32, cursor: '' }
  for (const { p2p } of nodes)
    for (const [protocol, request] of [
      [ADVERT_PROTOCOL, encodeRequest({ get })],
      [RESTRICTED_ADVERT_PROTOCOL, encodeReply(EMPTY_REPLY)]
    ] as const) {
      const frames = lpStream(await stranger.node.dialProtocol(multiaddr(p2p.addrs()[0]), protocol))
      await frames.write(request)
      t.deepEqual(decodeReply((await frames.read()).subarray()), EMPTY_REPLY, protocol)
    }
})

test.serial('a provider without a listener dials a peer of its audience that does not know it', async (t) => {
  const friend = await makeNode()
  const provider = await makeNode({ listen: [] })
  t.teardown(() => stopAll([friend, provider]))
  for (const { p2p } of [friend, provider]) await p2p.start()
  provider.p2p.learn(friend.p2p.self, friend.p2p.addrs())
  await provider.p2p.advertise(advertOf(provider), [friend.p2p.self])
  await until(async () => (await found(friend)).includes(provider.p2p.self), 'the advert has arrived')
  t.pass()
})

test.serial('a contact is in every sample, beside public providers and offline contacts', async (t) => {
  const nodes = await makeNet(4, {}, 3)
  const [provider, ...others] = nodes as [TestNode, ...TestNode[]]
  const contacts = [provider.p2p.self, createIdentity().peer, createIdentity().peer, createIdentity().peer]
  const requester = await makeNode({ bootstrap: others[0]!.p2p.addrs(), contacts: () => contacts })
  t.teardown(() => stopAll([...nodes, requester]))
  for (const other of others) await other.p2p.advertise(advertOf(other))
  await provider.p2p.advertise(advertOf(provider), [requester.p2p.self])
  await requester.p2p.start()
  await until(async () => (await found(requester)).length === 4, 'all providers are found')
  for (let round = 0; round < 10; round++) t.deepEqual(await found(requester, 1), [provider.p2p.self])
})

test.serial('a provider hears from its friend of another machine that uses its key', async (t) => {
  const friend = await makeNode()
  await friend.p2p.start()
  const identity = createIdentity()
  const seen: string[] = []
  const options = { identity, bootstrap: friend.p2p.addrs() }
  const clone = await makeNode(options)
  const original = await makeNode({ ...options, onForeignAdvert: ({ body }) => seen.push(body.name) })
  t.teardown(() => stopAll([friend, clone, original]))
  await clone.p2p.start()
  await clone.p2p.advertise(advertOf(clone, { seq: 9, name: 'clone' }), [friend.p2p.self])
  await until(async () => (await found(friend)).length === 1, 'the friend has the advert')
  await original.p2p.start()
  await original.p2p.advertise(advertOf(original, { seq: 5 }), [friend.p2p.self])
  await until(() => seen.length > 0, 'the clone is reported')
  t.is(seen[0], 'clone')
})
