import type { networkInterfaces } from 'node:os'
import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { createReachability } from './reachability.ts'

const home = () =>
  ({ eth0: [{ address: '192.168.1.5', cidr: '192.168.1.5/24' }] }) as unknown as ReturnType<typeof networkInterfaces>
const ma = (host: string) => multiaddr(host.startsWith('/') ? host : `/ip4/${host}/tcp/4101`)

/** What a node at home concludes. Each call of `sees` is another connection that the node has opened. */
function judge(options: Partial<Parameters<typeof createReachability>[0]> = {}) {
  let ids = 0
  const connection = (from: string, direction: 'inbound' | 'outbound') =>
    ({ id: `${++ids}`, remotePeer: `peer-${ids}`, remoteAddr: ma(from), direction }) as unknown as Connection
  const evidence = createReachability({
    profile: 'public',
    announced: () => [],
    isListening: true,
    interfaces: home,
    ...options
  })
  return {
    ...evidence,
    sees: (peer: string, own: string) => evidence.observed(connection(peer, 'outbound'), ma(own)),
    comes: (from: string) => evidence.inbound(connection(from, 'inbound'))
  }
}

test('a node that others see at a foreign address is behind a router, until somebody comes in from outside', (t) => {
  const { natStatus, seenAs, sees, comes, report } = judge()
  t.is(natStatus(), 'unknown')
  sees('192.168.1.9', '192.168.1.5')
  comes('192.168.1.9')
  t.is(natStatus(), 'unknown', 'a LAN without a public node works as it is')
  sees('8.8.8.8', '203.0.113.7')
  t.is(natStatus(), 'private')
  t.is(seenAs(), '203.0.113.7')
  t.is(report([]).reachable, 'no')
  t.is(report(['relay']).reachable, 'yes')
  comes('/ip4/8.8.8.8/tcp/4101/p2p/12D3KooWQF6Q3i1QkziJQ9mkNNcyFD8GPQz6R6oEvT75wgsVXm4v/p2p-circuit')
  t.is(natStatus(), 'private', 'a relayed connection proves nothing')
  comes('9.9.9.9')
  t.is(natStatus(), 'public')
})

test('one peer that names a false address does not make a public node use relays', (t) => {
  const { natStatus, sees } = judge({
    profile: 'testnet',
    interfaces: () => ({ eth0: [{ address: '203.0.113.7', cidr: '203.0.113.7/24' }] }) as never
  })
  sees('8.8.8.8', '203.0.113.7')
  sees('9.9.9.9', '198.51.100.1')
  t.is(natStatus(), 'public')
})

test('a node that listens nowhere needs relays, and one that announces an address does not', (t) => {
  t.is(judge({ isListening: false }).natStatus(), 'private')
  const forwarded = judge({ announced: () => [ma('203.0.113.7')] })
  forwarded.sees('8.8.8.8', '203.0.113.7')
  t.is(forwarded.natStatus(), 'public')
})
