import test from 'ava'
import { makeNode, stopAll, until } from './_net.ts'
import type { SwarmLibp2p } from './swarm-libp2p.ts'

test('a node whose only DHT server has missed a ping gets it into its table later', async (t) => {
  const server = await makeNode()
  await server.p2p.start()
  let library: SwarmLibp2p | undefined
  let missed = 0
  const onComposed = (node: SwarmLibp2p): void => {
    library = node
    const { ping } = node.services
    const answer = ping.ping.bind(ping)
    // Every ping of the first seconds fails, since several events lead to one.
    let failsUntil: number | undefined
    ping.ping = async (...request) => {
      failsUntil ??= performance.now() + 5000
      if (performance.now() > failsUntil) return await answer(...request)
      missed++
      throw new Error('timed out')
    }
  }
  const home = await makeNode({ listen: [], bootstrap: server.p2p.addrs(), onComposed })
  t.teardown(() => stopAll([home, server]))
  await home.p2p.start()
  await until(() => library?.services.dht.routingTable.size === 1, 'the server is in the table', 60_000)
  t.true(missed > 0)
})
