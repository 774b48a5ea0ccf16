import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import type { networkInterfaces } from 'node:os'
import { peerIdFromString } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import { connected, makeNode, stopAll, until } from '../_net.ts'
import { createAddressRules } from '../addresses.ts'
import { createIdentity } from '../identity.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

const LAN_ADDRESS = '/ip4/192.168.213.7/tcp/4101'

test("a friend's LAN address stays stored while this host is on another network", async (t) => {
  const composed = Promise.withResolvers<SwarmLibp2p>()
  // The node is not started, so it dials nothing.
  const { p2p } = await makeNode({ profile: 'public', onComposed: composed.resolve })
  const { peerStore } = await composed.promise
  const { peer } = createIdentity()
  p2p.learn(peer, [LAN_ADDRESS, '/ip4/127.0.0.1/tcp/4101'])
  await until(async () => (await p2p.addrsOf(peer)).length > 0, 'the address is stored')
  // libp2p writes this after a failed dial.
  await peerStore.merge(peerIdFromString(peer), { metadata: { 'last-dial-failure': Buffer.from('1') } })
  t.deepEqual(await p2p.addrsOf(peer), [LAN_ADDRESS])
})

test('a LAN address is not dialed without a carrier, and is announced as soon as that is back', (t) => {
  const interfaces: ReturnType<typeof networkInterfaces> = {}
  const rules = createAddressRules('public', [], [], () => interfaces)
  const address = multiaddr(LAN_ADDRESS)
  t.false(rules.mayDial(address))
  t.deepEqual(rules.announce([address]), [])
  const subnet = { address: '192.168.213.7', netmask: '255.255.255.0', cidr: '192.168.213.7/24' }
  interfaces['eth0'] = [{ ...subnet, family: 'IPv4', mac: '', internal: false }]
  t.deepEqual(rules.announce([address]), [address])
})

test('a peer is reached although its first addresses use up the timeout of a dial', async (t) => {
  t.timeout(120_000)
  const friend = await makeNode({ listen: ['/ip4/127.0.0.2/tcp/0'] })
  const composed = Promise.withResolvers<SwarmLibp2p>()
  const laptop = await makeNode({ onComposed: composed.resolve })
  t.teardown(() => stopAll([laptop, friend]))
  for (const { p2p } of [friend, laptop]) await p2p.start()
  // The addresses of a newly discovered peer would be dialed one by one.
  await (await composed.promise).peerStore.merge(peerIdFromString(friend.p2p.self), {})
  const dead = await Promise.all(Array.from({ length: 3 }, () => silentAddress(t)))
  laptop.p2p.learn(friend.p2p.self, [...dead, ...friend.p2p.addrs()])
  await t.throwsAsync(laptop.p2p.openStream(friend.p2p.self))
  await until(() => connected(laptop.p2p) > 0, 'the friend is connected', 60_000)
})

/** An address that never answers. */
async function silentAddress(t: ExecutionContext): Promise<string> {
  const server = createServer((socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1')
  t.teardown(() => void server.close())
  await once(server, 'listening')
  return `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
}
