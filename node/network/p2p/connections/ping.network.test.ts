import { once } from 'node:events'
import type { Connection, Stream } from '@libp2p/interface'
import test from 'ava'
import { makeNode } from '../_net.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import { createPing } from './ping.ts'

test('pings share a stream and are echoed, and a closed stream is replaced', async (t) => {
  const nodes: SwarmLibp2p[] = []
  const onComposed = (node: SwarmLibp2p): void => void nodes.push(node)
  for (const { p2p } of [await makeNode({ onComposed }), await makeNode({ onComposed })]) {
    await p2p.start()
    t.teardown(() => p2p.stop())
  }
  const [near, far] = nodes as [SwarmLibp2p, SwarmLibp2p]
  const real = await near.dial(far.getMultiaddrs())
  const opened: Stream[] = []
  const newStream: Connection['newStream'] = async (...args) => {
    const stream = await real.newStream(...args)
    opened.push(stream)
    return stream
  }
  const connection = { newStream } as Connection
  const ping = createPing(10_000)
  await ping(connection)
  const stream = opened[0] as Stream
  for (let round = 0; round < 3; round++) await Promise.all([once(stream, 'message'), ping(connection)])
  t.is(opened.length, 1)
  await stream.close()
  await ping(connection)
  t.is(opened.length, 2)
})
