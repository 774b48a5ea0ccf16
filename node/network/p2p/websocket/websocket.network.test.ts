import { createHash, hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { webSockets } from '@libp2p/websockets'
import { multiaddr } from '@multiformats/multiaddr'
import test, { type ExecutionContext } from 'ava'
import { WebSocket } from 'ws'
import { freePort } from '../../../core/_free-port.ts'
import { decodeNetworkInvitation, encodeNetworkInvitation } from '../../../core/networks/invitation.ts'
import { SECRET_BYTES } from '../../../core/state/secrets-file.ts'
import { connected, makeNode, until } from '../_net.ts'
import { createAddressRules } from '../addresses.ts'
import type { P2pOptions } from '../options.ts'
import type { P2p } from '../p2p.ts'
import { HAS_OPENSSL, makeCertificate } from './_certificate.ts'
import { openWebSocket } from './dial.ts'

async function start(t: ExecutionContext, options: Partial<P2pOptions>): Promise<P2p> {
  const { p2p } = await makeNode(options)
  t.teardown(async () => await p2p.stop())
  await p2p.start()
  return p2p
}

/** A proxy that wants the password `p@ss`, and leads every name to one port on loopback. Resolves with its address. */
async function proxyTo(t: ExecutionContext, port: number): Promise<string> {
  const server = createServer().on('connect', ({ headers }, socket) => {
    socket.on('error', () => {})
    if (headers['proxy-authorization'] !== `Basic ${btoa('anna:p@ss')}`)
      return void socket.end('HTTP/1.1 407 No\r\n\r\n')
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => {})
  })
  t.teardown(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function expectTransfer(t: ExecutionContext, from: P2p, to: P2p): Promise<void> {
  const bytes = randomBytes(3 * 2 ** 20)
  const received = Promise.withResolvers<string>()
  to.handleBlobStream(async (stream) => {
    const sum = createHash('sha256')
    for await (const piece of stream) sum.update(piece.subarray())
    received.resolve(sum.digest('hex'))
  })
  const stream = await from.openBlobStream(to.self, AbortSignal.timeout(60_000))
  stream.send(bytes)
  await stream.close()
  t.is(await received.promise, hash('sha256', bytes))
}

test.serial(
  'nodes behind a proxy reach each other through a relay with only a WebSocket, and strangers stay out',
  async (t) => {
    const port = await freePort()
    const secret = randomBytes(SECRET_BYTES)
    const common = { secret, profile: 'public', relayMbps: 1000 } as const
    const hub = await start(t, {
      ...common,
      listen: [`/ip4/127.0.0.1/tcp/${port}/ws`],
      announce: ['/dns/hub.test/tcp/80/ws']
    })
    const env = { HTTPS_PROXY: `http://anna:p%40ss@${await proxyTo(t, port)}` }
    const behind = { ...common, webSockets: { env } }
    const one = await start(t, { ...behind, bootstrap: hub.joinAddresses() })
    await until(() => one.reach().relays.includes(hub.self), 'a reservation')
    t.is(one.reach().udp, 'none')
    const two = await start(t, behind)
    two.learn(one.self, one.addrs('invitation').slice(0, 2))
    await expectTransfer(t, two, one)
    const stranger = await start(t, { ...behind, secret: randomBytes(SECRET_BYTES), bootstrap: hub.joinAddresses() })
    await until(() => stranger.joinFailures().some(({ reason }) => reason.includes('another network')), 'a refusal')
    t.is(connected(stranger), 0)
  }
)

const withOpenssl = HAS_OPENSSL ? test.serial : test.serial.skip
withOpenssl('[needs openssl] a wrong password and an untrusted certificate each get one sentence', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-tls-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const port = await freePort()
  const files = makeCertificate(dir, 'hub.test')
  const listen = [`/ip4/127.0.0.1/tcp/${port}/tls/ws`]
  await t.throwsAsync(makeNode({ listen }), { message: /needs --tls-cert/ })
  await start(t, { listen, announce: ['/dns/hub.test/tcp/443/tls/ws'], webSockets: files })
  const proxy = await proxyTo(t, port)
  const open = async (login: string, env = {}, name = 'hub.test'): Promise<WebSocket> =>
    await openWebSocket(
      multiaddr(`/dns/${name}/tcp/443/tls/ws`),
      { HTTPS_PROXY: login + proxy, ...env },
      AbortSignal.timeout(60_000)
    )
  await t.throwsAsync(open(''), { message: /requires a user name and password \(HTTP 407\)/ })
  const { message } = await t.throwsAsync(open('anna:hunter2@'), { message: /rejected the user name or password/ })
  t.notRegex(message, /hunter2/)
  await t.throwsAsync(open('anna:p%40ss@'), { message: /not trusted .*SSL_CERT_FILE/ })
  const trust = { SSL_CERT_FILE: files.tlsCert }
  await t.throwsAsync(open('anna:p%40ss@', trust, 'other.test'), { message: /not trusted/ })
  ;(await open('anna:p%40ss@', trust)).terminate()
})

test.serial("a listener survives a malformed frame, and talks to libp2p's own transport", async (t) => {
  const port = await freePort()
  const hub = await start(t, { listen: [`/ip4/127.0.0.1/tcp/${port}/ws`] })
  const socket = new WebSocket(`ws://127.0.0.1:${port}`)
  await once(socket, 'open')
  socket.send('unmasked', { mask: false })
  await once(socket, 'close')
  const other = await start(t, { transport: webSockets(), listen: [], bootstrap: hub.addrs() })
  await until(() => connected(hub) === 1 && connected(other) === 1, 'a connection')
  await expectTransfer(t, other, hub)
  await expectTransfer(t, hub, other)
})

test('the address rules hold for WebSockets, and a short list keeps one', (t) => {
  const rules = createAddressRules('public', [], [], () => ({}))
  for (const host of ['ip4/127.0.0.1', 'ip4/10.0.0.1', 'dns/localhost'])
    t.false(rules.mayDial(multiaddr(`/${host}/tcp/443/tls/ws`)), host)
  const web = '/dns/a-rather-long-name.of-some-department.example.test/tcp/443/tls/ws'
  const addresses = [...Array.from({ length: 9 }, (_, at) => `/dns/a.test/tcp/${at + 1}`), web]
  t.is(String(rules.announce(addresses.map((address) => multiaddr(address)))[1]), web)
  const read = decodeNetworkInvitation(
    encodeNetworkInvitation({ name: 'lab', secret: randomBytes(SECRET_BYTES), addresses })
  ).addresses
  t.deepEqual([read[0], read.at(-1)], [addresses[0], web])
})
