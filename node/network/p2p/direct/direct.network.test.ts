import { spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { Libp2p, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { lpStream } from '@libp2p/utils'
import ava from 'ava'
import { idleMs, makeNode, stopAll, until } from '../_net.ts'
import { chunks, sendAll } from '../frames.ts'
import { connectThrough, type DirectNode, ECHO_PROTOCOL, startBehind, startRelay } from './_relayed.ts'
import { isOutdated } from './direct.ts'
import { encodeHello } from './hello.ts'
import { DIRECT_PROTOCOL } from './transport.ts'

/** One test after the other: a busy process misses the few seconds in which both sides try. */
const test = ava.serial

const relay = await startRelay()
const at = String(relay.getMultiaddrs()[0])
test.after.always(() => relay.stop())

/** Two nodes with a relayed connection. */
async function pair(t: { teardown: (end: () => Promise<void>) => void }) {
  const a = await startBehind(at)
  const b = await startBehind(at)
  t.teardown(a.stop)
  t.teardown(b.stop)
  await connectThrough(at, a.node, b.node.peerId)
  return { a, b }
}

const connectionsOf = (node: Libp2p, peer: Libp2p['peerId']) =>
  node.getConnections(peer).filter(({ status }) => status === 'open')
const isConnected = (node: Libp2p, peer: Libp2p['peerId']) => connectionsOf(node, peer).some(({ direct }) => direct)
/** If the host is too busy for one attempt, the next one comes a minute later. */
const connectDirectly = async ({ node, direct }: DirectNode, peer: Libp2p['peerId']) =>
  await until(
    () => {
      void direct.want(peer.toString())
      return isConnected(node, peer)
    },
    'connected directly',
    100_000
  )

async function digestOf(stream: Stream) {
  const hash = createHash('sha256')
  for await (const chunk of chunks(stream)) hash.update(chunk.subarray())
  return hash.digest('hex')
}

async function sendBytes(stream: Stream, bytes: Buffer) {
  for (let at = 0; at < bytes.length; at += 1 << 20) await sendAll(stream, bytes.subarray(at, at + (1 << 20)))
  await stream.close()
}

test('a transfer between nodes with a relayed connection gets a direct one, and 20 MB arrive intact both ways at once', async (t) => {
  const { a, b } = await pair(t)
  const old = await a.node.dialProtocol(b.node.peerId, ECHO_PROTOCOL)
  await Promise.all([connectDirectly(a, b.node.peerId), connectDirectly(b, a.node.peerId)])
  await until(() => isOutdated(old), 'new streams are better')
  t.is(connectionsOf(a.node, b.node.peerId).filter(({ direct }) => direct).length, 1, 'both tried, one did it')

  const there = randomBytes(20e6)
  const back = randomBytes(20e6)
  const digests = Promise.withResolvers<string>()
  await b.node.handle('/test/both', async (stream, connection) => {
    t.true(connection.direct)
    const [digest] = await Promise.all([digestOf(stream), sendBytes(stream, back)])
    digests.resolve(digest)
  })
  const stream = await a.node.dialProtocol(b.node.peerId, '/test/both')
  const [digest] = await Promise.all([digestOf(stream), sendBytes(stream, there)])
  t.is(digest, createHash('sha256').update(back).digest('hex'))
  t.is(await digests.promise, createHash('sha256').update(there).digest('hex'))
})

test('the second stream for data between two nodes behind routers is direct, and they stop at once', async (t) => {
  const first = await makeNode()
  await first.p2p.start()
  const composed: Libp2p[] = []
  const options = { listen: [], bootstrap: first.p2p.addrs(), onComposed: (node: Libp2p) => void composed.push(node) }
  const a = await makeNode(options)
  const b = await makeNode(options)
  t.teardown(() => stopAll([first]))
  for (const { p2p } of [a, b]) await p2p.start()
  await until(() => b.p2p.reach().relays.length > 0, 'there is a relay')
  a.p2p.learn(b.p2p.self, b.p2p.addrs())
  const arrived: Stream[] = []
  b.p2p.handleBlobStream(async (stream) => void arrived.push(stream))
  const stream = await a.p2p.openBlobStream(b.p2p.self)
  await until(() => isOutdated(stream), 'connected directly')
  const next = await a.p2p.openBlobStream(b.p2p.self)
  next.send(Buffer.from('x'))
  await until(() => arrived.length === 2, 'both have arrived')
  t.false(isOutdated(next))
  t.true(
    composed.every((node) =>
      node.getConnections().some(({ direct, remoteAddr }) => direct && /udp/.test(String(remoteAddr)))
    )
  )

  const idleBeforeMs = idleMs()
  await stopAll([a, b])
  t.true(idleMs() - idleBeforeMs < 8000)
})

test('a receiver that does not read makes the sender wait', async (t) => {
  const { a, b } = await pair(t)
  await connectDirectly(a, b.node.peerId)
  const opened = Promise.withResolvers<Stream>()
  await b.node.handle('/test/slow', (stream) => {
    stream.pause()
    opened.resolve(stream)
  })
  const stream = await a.node.dialProtocol(b.node.peerId, '/test/slow')
  let sent = 0
  const sending = (async () => {
    for (; sent < 64; sent += 1) await sendAll(stream, Buffer.alloc(1 << 20))
  })()
  const slow = await opened.promise
  await until(() => slow.readBufferLength > 0 && stream.writeBufferLength > 0, 'the window is full')
  t.true(sent < 8, `${sent} MiB were taken`)
  slow.resume()
  slow.addEventListener('message', () => {})
  await sending
  t.is(sent, 64)
})

test('a peer without a usable address is left alone for a minute, and the relayed connection stays', async (t) => {
  const { a, b } = await pair(t)
  await b.node.unhandle(DIRECT_PROTOCOL)
  const own = createSocket('udp4')
  t.teardown(async () => void own.close())
  own.on('message', () => t.fail('a datagram was sent to an address that is not usable'))
  own.bind(0, '127.0.0.1')
  await once(own, 'listening')
  let asked = 0
  await b.node.handle(DIRECT_PROTOCOL, async (stream) => {
    asked += 1
    const frames = lpStream(stream)
    await frames.read()
    // Each is refused for its form. If one were not, the datagram would come to this test's own socket.
    const { port } = own.address()
    const candidates = [
      { address: '::ffff:127.0.0.1', port },
      { address: 'localhost', port },
      { address: '127.0.0.1', port: port + 0.5 }
    ]
    await frames.write(encodeHello({ candidates, stream: 1, secret: randomBytes(16) }))
  })
  void a.direct.want(b.node.peerId.toString())
  await until(() => asked === 1, 'asked once')
  await until(
    () => !connectionsOf(a.node, b.node.peerId)[0]?.streams.some(({ protocol }) => protocol === DIRECT_PROTOCOL),
    'given up'
  )
  void a.direct.want(b.node.peerId.toString())
  const stream = await a.node.dialProtocol(b.node.peerId, ECHO_PROTOCOL)
  t.is(stream.status, 'open')
  t.is(asked, 1)
  t.false(isConnected(a.node, b.node.peerId))
})

test('a peer that falls silent is noticed within seconds, and does not keep a node from stopping', async (t) => {
  const program = fileURLToPath(new URL('./_peer.ts', import.meta.url))
  const peer = spawn(process.execPath, [program, 'wait', at], { stdio: ['ignore', 'pipe', 'inherit'] })
  t.teardown(() => peer.kill('SIGKILL'))
  const [id] = (await once(peer.stdout, 'data')) as [Buffer]
  const b = peerIdFromString(JSON.parse(id.toString()) as string)
  const a = await startBehind(at)
  const other = await startBehind(at)
  t.teardown(a.stop)
  for (const each of [a, other]) {
    await connectThrough(at, each.node, b)
    await connectDirectly(each, b)
  }
  const stream = await a.node.dialProtocol(b, ECHO_PROTOCOL)
  await sendAll(stream, Buffer.alloc(1024))
  await chunks(stream).next()

  peer.kill('SIGSTOP')
  const ended = once(stream, 'close')
  stream.send(Buffer.alloc(1024))
  const idleBeforeMs = idleMs()
  await other.stop()
  t.true(idleMs() - idleBeforeMs < 10_000)
  await ended
  t.false(isConnected(a.node, b))
})
