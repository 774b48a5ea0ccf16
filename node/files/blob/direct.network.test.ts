import test from 'ava'
import { until } from '../../network/p2p/_net.ts'
import { connectThrough, startBehind, startRelay } from '../../network/p2p/direct/_relayed.ts'
import { memoryBlob, MemoryTarget } from './_sources.ts'
import { Bitfield } from './bitfield.ts'
import { fetchBlob } from './fetch.ts'
import { BlobServer } from './server.ts'
import { StreamSource } from './stream-source.ts'
import { BlobKind } from './wire.ts'

const PROTOCOL = '/swarm/blob/1.0.0'

test('a long transfer that began over a relay goes on over the direct connection, and gets every chunk once', async (t) => {
  const relay = await startRelay()
  t.teardown(() => relay.stop())
  const at = String(relay.getMultiaddrs()[0])
  const a = await startBehind(at)
  const b = await startBehind(at)
  t.teardown(a.stop)
  t.teardown(b.stop)
  await connectThrough(at, a.node, b.node.peerId)
  const isDirect = () => a.node.getConnections(b.node.peerId).some(({ direct }) => direct)

  const { manifest, chunks } = memoryBlob({ a: Array.from({ length: 400 }, () => 100_000) })
  const ways: boolean[] = []
  let reads = 0
  const read = async (index: number) => {
    // The peer is slow until there is a direct connection.
    if (++reads > 10) await until(isDirect, 'connected directly')
    return chunks[index]
  }
  const holding = { manifest: async () => manifest, bitfield: () => Bitfield.full(chunks.length), read }
  const server = new BlobServer({ find: async () => holding })
  await b.node.handle(PROTOCOL, async (stream, connection) => {
    ways.push(connection.direct)
    await server.serve(stream, connection.remotePeer.toString())
  })

  const peer = b.node.peerId.toString()
  const open = async () => {
    const stream = await a.node.dialProtocol(b.node.peerId, PROTOCOL)
    void a.direct.want(peer)
    return stream
  }
  const scope = { kind: BlobKind.data, job: 'j-0123456789abcdef', attempt: 1 }
  const source = new StreamSource({ peer, isComplete: true, scope, open })
  const into = new MemoryTarget(manifest)
  await fetchBlob({ manifest, sources: [source], into, signal: AbortSignal.timeout(60_000) }).done
  source.close()
  t.is(into.written.size, chunks.length)
  t.is(reads, chunks.length)
  t.deepEqual(ways, [false, true])
})
