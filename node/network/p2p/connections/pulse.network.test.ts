import test from 'ava'
import { connected, idleMs, makeLine, makeNode, stopAll, until } from '../_net.ts'
import { chunks, sendAll } from '../frames.ts'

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
