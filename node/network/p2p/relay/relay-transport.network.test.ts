import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import { makeNode, makeStranger, stopAll, until } from '../_net.ts'
import { createRelayTransport } from './relay-transport.ts'
import { HOP_PROTOCOL } from './relay-wire.ts'

/** A bare node that is connected to relays, and reserves only when it is told to. */
async function connectTo(t: ExecutionContext, count: number) {
  const relays = await Promise.all(Array.from({ length: count }, () => makeNode()))
  const { transport, reservations } = createRelayTransport()
  const { node, stop } = await makeStranger(undefined, transport)
  t.teardown(() => Promise.all([stop(), stopAll(relays)]))
  const ready = new Set<string>()
  node.addEventListener('peer:update', ({ detail: { peer } }) => {
    if (peer.protocols.includes(HOP_PROTOCOL)) ready.add(peer.id.toString())
  })
  for (const { p2p } of relays) {
    await p2p.start()
    await node.dial(multiaddr(p2p.addrs()[0] as string))
  }
  await until(() => ready.size === count, 'all relay')
  return { node, reservations, relays: relays.map(({ p2p }) => p2p.self) }
}

test.serial('requests to several relays at once all succeed, as renewals that are due together must', async (t) => {
  const { reservations, relays } = await connectTo(t, 3)
  for (const relay of relays) reservations.add(relay).catch(t.log)
  await until(() => reservations.relays().length === relays.length, 'all have answered')
  t.deepEqual(reservations.relays().sort(), relays.sort())
})

test.serial('a reservation does not count if its connection closes right after the answer', async (t) => {
  const { node, reservations, relays } = await connectTo(t, 1)
  const [relay] = relays as [string]
  for (const connection of node.getConnections()) {
    const newStream = connection.newStream.bind(connection)
    connection.newStream = async (...request) => {
      const stream = await newStream(...request)
      if (stream.protocol !== HOP_PROTOCOL) return stream
      Object.defineProperty(stream, 'status', { get: () => 'open', set: () => {} })
      stream.close = async () => {
        connection.abort(new Error('the relay has gone'))
        await until(() => !node.getConnections().includes(connection), 'the connection has closed')
      }
      return stream
    }
  }
  await reservations.add(relay)
  t.deepEqual(reservations.relays(), [])
  await reservations.add(relay)
  t.deepEqual(reservations.relays(), [relay])
})
