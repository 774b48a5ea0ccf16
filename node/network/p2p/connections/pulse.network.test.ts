import type { StreamMuxer } from '@libp2p/interface'
import test from 'ava'
import { connected, idleMs, makeLine, makeNode, offer, stopAll, until } from '../_net.ts'
import { chunks, sendAll } from '../frames.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

test('a stream that somebody reads ends soon after its connection has died without a word, and the next one works', async (t) => {
  const peer = await makeNode()
  await peer.p2p.start()
  const line = await makeLine(peer)
  const reader = await makeNode({ listen: [], bootstrap: [line.address] })
  t.teardown(async () => {
    await stopAll([reader, peer])
    line.remove()
  })
  await reader.p2p.start()
  await until(() => connected(reader.p2p) === 1, 'connected')
  peer.p2p.handleStream(async (stream) => await sendAll(stream, Buffer.from('a line')))

  const read = async (): Promise<AsyncIterator<unknown>> => {
    const pieces = chunks(await reader.p2p.openStream(peer.p2p.self))
    t.false((await pieces.next()).done)
    return pieces
  }
  const pieces = await read()
  for (const socket of line.sockets) socket.unpipe().resume()
  const idleBeforeMs = idleMs()
  await Promise.resolve(pieces.next()).catch(() => undefined)
  // libp2p's own pings need half a minute at least.
  t.true(idleMs() - idleBeforeMs < 25_000, `${idleMs() - idleBeforeMs} ms`)
  await read()
})

test('a peer that closes only the streams of its connection is soon reached again', async (t) => {
  let library: SwarmLibp2p | undefined
  const peer = await makeNode({ onComposed: (node) => (library = node) })
  await peer.p2p.start()
  const sender = await makeNode({ listen: [], bootstrap: peer.p2p.addrs() })
  t.teardown(() => stopAll([sender, peer]))
  await sender.p2p.start()
  const send = () => sender.p2p.send(peer.p2p.self, 'market', sender.seal(offer())).catch(() => undefined)
  const arrivesAgain = async (): Promise<void> => {
    peer.heard.length = 0
    await until(async () => (await send(), peer.heard.length > 0), 'an offer arrives', 60_000)
  }
  await arrivesAgain()

  for (const connection of library?.getConnections() ?? [])
    (connection as unknown as { muxer: StreamMuxer }).muxer.abort(new Error('a GoAway, and nothing after it'))
  const idleBeforeMs = idleMs()
  await arrivesAgain()
  // Other checks need half a minute.
  t.true(idleMs() - idleBeforeMs < 20_000, `${idleMs() - idleBeforeMs} ms`)
})
