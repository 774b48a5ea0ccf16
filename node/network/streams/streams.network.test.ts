import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { buffer, text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { within } from '../../core/waiting.ts'
import { splice } from '../../machine/privileged/network/splice.ts'
import type { OpenStream } from '../../machine/privileged/verbs.ts'
import { makeNode } from '../p2p/_net.ts'
import { HEAD_ADDRESS } from '../wireguard/mesh.ts'
import { StreamMesh } from './mesh.ts'
import { Sessions } from './sessions.ts'
import { dialTls, streamKey } from './tls.ts'

const HOST = '127.0.0.1'

async function listen(t: ExecutionContext, serve: (socket: Socket) => void = () => {}) {
  const server = createServer({ allowHalfOpen: true }, (socket) => serve(socket.on('error', () => {})))
  t.teardown(() => void server.close())
  await once(server.listen(0, HOST), 'listening')
  return { server, port: (server.address() as AddressInfo).port }
}

/** A member whose job's network is this process's loopback. */
async function member(t: ExecutionContext, ipv4: string, isHead = false, ridesOutOutages = false) {
  let hangUp = (): void => {}
  const { p2p } = await makeNode({
    onComposed: (node) => {
      hangUp = () => node.getConnections().forEach((each) => each.abort(new Error('no link')))
    }
  })
  const sessions = new Sessions(p2p)
  await p2p.start()
  const { server, port } = await listen(t)
  server.close()
  const up = Promise.withResolvers<unknown>()
  const routed = Promise.withResolvers<OpenStream>()
  const asked: string[] = []
  const mesh = new StreamMesh({
    self: p2p.self,
    name: 'job',
    sessions,
    ridesOutOutages,
    port,
    own: { ipv4, isHead },
    vetting: { allowLoopback: true, hasIpv6: false },
    privileged: {
      routeStreams: async (_, __, open) => routed.resolve(open),
      async connect(_, to, host, from) {
        asked.push(`${from} ${host}`)
        const socket = connect(to, HOST)
        await once(socket, 'connect')
        return socket
      }
    },
    onStart: async () => {},
    onUp: up.resolve,
    onApart: (_, why) => up.reject(new Error(why)),
    onFailed: (_, error) => up.reject(error)
  })
  t.teardown(async () => {
    mesh.stop()
    await p2p.stop()
  })
  const open = async (address: string, to: number): Promise<Duplex> => await (await routed.promise)(address, to)
  return { peer: p2p.self, p2p, sessions, mesh, port, ipv4, isHead, asked, open, hangUp, up: up.promise }
}

async function pair(t: ExecutionContext, carrier: 'tls' | 'libp2p' | 'resumable') {
  const resumes = carrier === 'resumable'
  const [a, b] = await Promise.all([member(t, '100.64.0.1', false, resumes), member(t, '100.64.0.2', true, resumes)])
  const presharedKey = randomBytes(32)
  const endpoints = (port: number) => (carrier === 'tls' ? [{ address: HOST, port }] : [])
  a.mesh.add({ ...b, presharedKey, endpoints: endpoints(b.port) }, '')
  b.mesh.add({ ...a, presharedKey, endpoints: endpoints(a.port) }, '')
  if (carrier === 'tls') await b.mesh.route(a.peer)
  else a.p2p.learn(b.peer, b.p2p.addrs())
  a.mesh.start(b.peer)
  await Promise.all([a.up, b.up])
  /** Both ends of a connection from a program at `a` to one at `b`. */
  const connection = async (): Promise<[Socket, Socket]> => {
    const far = await listen(t)
    const [[accepted], stream] = await Promise.all([once(far.server, 'connection'), a.open(b.ipv4, far.port)])
    const { port } = await listen(t, (socket) => splice(socket, stream))
    const client = connect({ port, host: HOST, allowHalfOpen: true }).on('error', () => {})
    await once(client, 'connect')
    t.teardown(() => [client, accepted as Socket].forEach((socket) => socket.destroy()))
    return [client, accepted as Socket]
  }
  return { a, b, presharedKey, connection }
}

for (const carrier of ['tls', 'libp2p', 'resumable'] as const) {
  test.serial(`${carrier}: a sender waits for its reader, and gets an answer after a half-close`, async (t) => {
    const { a, b, connection } = await pair(t, carrier)
    t.like(a.mesh.pairs(), [{ peer: b.peer, state: 'up', streams: carrier === 'tls' ? 'tls' : 'libp2p' }])
    const [client, server] = await connection()
    const block = randomBytes(1 << 20)
    let blocks = 1
    while (blocks < 200 && (await within(300, new Promise((done) => client.write(block, () => done(true)))))) blocks++
    t.true(blocks < 200)
    client.end()
    const received = await buffer(server.iterator({ destroyOnReturn: false }))
    t.true(received.equals(Buffer.alloc(blocks * block.length, block)))
    t.true((b.mesh.receivedBytes(a.peer) ?? 0) >= received.length)
    server.end('thanks')
    t.is(await text(client), 'thanks')
    await a.mesh.close(b.peer)
    const counts = [a, b].flatMap(({ mesh: { traffic } }) => [traffic?.sentBytes, traffic?.receivedBytes])
    t.deepEqual(
      counts.map((bytes) => Math.round(Number(bytes) / block.length)),
      [blocks, 0, 0, blocks]
    )
  })

  test.serial(`${carrier}: many connections at once, and refused ones`, async (t) => {
    const { a, b } = await pair(t, carrier)
    const { server, port } = await listen(t, (socket) => socket.pipe(socket))
    // A libp2p connection has at most 256 streams.
    const streams = await Promise.all(
      Array.from({ length: carrier === 'tls' ? 30 : 300 }, () => a.open(HEAD_ADDRESS, port))
    )
    const sent = randomBytes(50_000)
    const echoes = await Promise.all(streams.map((stream) => buffer(stream.end(sent))))
    t.true(echoes.every((echo) => echo.equals(sent)))
    t.deepEqual([...new Set(b.asked)], [`${a.ipv4} ${HEAD_ADDRESS}`])
    await t.throwsAsync(b.open(HEAD_ADDRESS, port), { message: /no member/ })
    server.close()
    await t.throwsAsync(b.open(a.ipv4, port), { message: /nothing listens/ })
  })

  test.serial(`${carrier}: a reset follows its data, and a lost member is no end of file`, async (t) => {
    const { a, b, connection } = await pair(t, carrier)
    const [client, server] = await connection()
    let received = ''
    client.on('data', (chunk) => (received += chunk))
    server.write('last words', () => server.resetAndDestroy())
    // libuv hides a reset that it finds together with data, until the next write.
    client.on('end', () => client.write(''))
    t.like(await once(client, 'error'), [{ code: 'ECONNRESET' }])
    t.is(received, 'last words')

    const ends = (await connection()).map((end) => t.throwsAsync(buffer(end), { code: 'ECONNRESET' }))
    if (carrier !== 'libp2p') await b.mesh.close(a.peer)
    else await b.p2p.stop()
    await Promise.all(ends)
  })
}

test.serial('resumable: every byte arrives once, although the connection breaks during the transfer', async (t) => {
  const { a, b, connection } = await pair(t, 'resumable')
  const [client, server] = await connection()
  server.pipe(server)
  const sent = randomBytes(24 << 20)
  const received: Buffer[] = []
  let bytes = 0
  let breaks = 0
  for await (const chunk of client.end(sent) as AsyncIterable<Buffer>) {
    received.push(chunk)
    bytes += chunk.length
    if (bytes > (breaks + 1) * (5 << 20)) (breaks++ % 2 === 0 ? a : b).hangUp()
  }
  t.is(breaks, 4)
  t.true(Buffer.concat(received).equals(sent))
})

test.serial('only the other member of this attempt gets in', async (t) => {
  const { a, b, presharedKey } = await pair(t, 'tls')
  const { signal } = new AbortController()
  const endpoint = { address: HOST, port: b.port }
  const key = streamKey(presharedKey, a.peer, b.peer)
  const earlier = streamKey(randomBytes(32), a.peer, b.peer)
  for (const wrong of [earlier, { ...key, psk: earlier.psk }, streamKey(presharedKey, b.peer, a.peer)])
    await t.throwsAsync(dialTls(endpoint, wrong, signal))
  const stranger = await member(t, '100.64.0.3')
  for (const { p2p } of [a, stranger]) p2p.learn(b.peer, b.p2p.addrs())
  await t.throwsAsync(stranger.sessions.dial(b.peer, key, signal))
  await t.throwsAsync(a.sessions.dial(b.peer, earlier, signal))
  await t.notThrowsAsync(a.sessions.dial(b.peer, key, signal))
  await b.mesh.close(a.peer)
  await t.throwsAsync(dialTls(endpoint, key, signal))
  await t.throwsAsync(a.sessions.dial(b.peer, key, signal))
})
