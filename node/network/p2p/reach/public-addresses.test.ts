import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { createPublicAddresses } from './public-addresses.ts'

const HOME = '203.0.113.20'
const at = (ip: string) => multiaddr(`/ip4/${ip}/tcp/4101`)

/** Peers that report from which address they see this node, each on a connection of its own. */
function setUp() {
  const addresses = createPublicAddresses()
  let count = 0
  const report = (peer: string, address: string, direction = 'outbound'): Connection => {
    const connection = { id: `${++count}`, direction, status: 'open', remoteAddr: at(peer) } as unknown as Connection
    addresses.observed(connection, at(address))
    return connection
  }
  return { addresses, report }
}

test('the list has the public addresses that libp2p knows, and the one that peers see', (t) => {
  const { addresses, report } = setUp()
  t.deepEqual(addresses.list([]), [])
  report('198.51.100.1', HOME)
  report('192.168.1.5', '192.168.1.2')
  const own = ['192.168.1.2', '127.0.0.1', '203.0.113.9'].map(at)
  t.deepEqual(addresses.list([...own, multiaddr('/dns4/home.example.com/tcp/4101')]), ['203.0.113.9', HOME])
})

test('reports of inbound peers do not count, and each network counts once', (t) => {
  const { addresses, report } = setUp()
  for (const peer of ['198.51.100.1', '192.0.2.1', '8.8.8.8']) report(peer, HOME)
  for (const peer of ['9.9.9.1', '7.7.7.7', '6.6.6.6']) report(peer, '151.101.0.223', 'inbound')
  for (const peer of ['9.9.9.1', '9.9.9.2', '9.9.8.3']) report(peer, '151.101.0.223')
  t.deepEqual(addresses.list([]), [HOME])
})

test('a peer that changes its report, alone against two, is not believed', (t) => {
  const { addresses, report } = setUp()
  const liar = report('9.9.9.9', HOME)
  for (const peer of ['198.51.100.1', '192.0.2.1']) report(peer, HOME)
  report('7.7.7.7', '151.101.0.223')
  addresses.observed(liar, at('140.82.121.4'))
  t.deepEqual(addresses.list([]), [HOME])
})

test('a new address counts once the connections over the old one are closed', (t) => {
  const { addresses, report } = setUp()
  const old = ['198.51.100.1', '192.0.2.1', '8.8.8.8'].map((peer) => report(peer, HOME))
  report('9.9.9.9', '203.0.113.21')
  t.deepEqual(addresses.list([]), [HOME])
  old.forEach(addresses.closed)
  t.deepEqual(addresses.list([]), ['203.0.113.21'])
})
