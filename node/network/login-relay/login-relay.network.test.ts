import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { text } from 'node:stream/consumers'
import { createSecureContext } from 'node:tls'
import test, { type ExecutionContext } from 'ava'
import { loginRelayIn, RELAY_USER } from '../../core/login-relay-url.ts'
import { tunnel } from '../p2p/websocket/proxy.ts'
import type { Relay } from './file.ts'
import { findRelay, RelayLink } from './link.ts'
import { serveRelay } from './server.ts'

const address = '127.0.0.1'

async function echoPort(t: ExecutionContext): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.on('error', () => {}).pipe(socket))
  t.teardown(() => void server.close())
  await once(server.listen(0, address), 'listening')
  return (server.address() as AddressInfo).port
}

async function echo(proxy: string, host: string, port: number): Promise<string> {
  const socket = await tunnel(new URL(proxy), { host, port }, createSecureContext, AbortSignal.timeout(60_000))
  return await text(socket.end('hello'))
}

function temporaryFile(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-relay-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return join(dir, 'relay.json')
}

/** The proxy that a provider gets for this relay. */
async function proxyOf(t: ExecutionContext, relay: Relay): Promise<URL> {
  const file = temporaryFile(t)
  const env = {}
  writeFileSync(file, JSON.stringify(relay))
  await new RelayLink(file, env).refresh()
  return loginRelayIn(env)!
}

test('neither the password nor a request crosses the cluster in clear', async (t) => {
  using server = await serveRelay({ address, mayReach: () => true })
  let wire = ''
  const tap = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('data', (bytes: Buffer) => (wire += bytes.toString('latin1')))
    pipeline(socket, connect({ host: address, port: server.relay.port, allowHalfOpen: true }), socket, () => {})
  })
  t.teardown(() => void tap.close())
  await once(tap.listen(0, address), 'listening')
  const proxy = await proxyOf(t, { ...server.relay, port: (tap.address() as AddressInfo).port })
  const port = await echoPort(t)
  t.is(await echo(proxy.href, address, port), 'hello')
  t.not(wire, '')
  for (const secret of [btoa(`${RELAY_USER}:${proxy.password}`), 'CONNECT', 'hello']) t.false(wire.includes(secret))
  proxy.port = String(server.relay.port)
  await t.throwsAsync(echo(proxy.href, address, port), { message: /cannot reach the proxy/ }, 'it also needs the key')
})

test("the relay serves nobody without its password, and nobody the login node's loopback", async (t) => {
  const port = await echoPort(t)
  using server = await serveRelay({ address })
  const { host: localEnd } = await proxyOf(t, server.relay)
  const as = (login: string): string => `http://${login}${localEnd}`
  for (const login of ['', `${RELAY_USER}:00@`]) await t.throwsAsync(echo(as(login), address, port), { message: /407/ })
  const owner = as(`${RELAY_USER}:${server.relay.password}@`)
  for (const host of [address, 'localhost']) await t.throwsAsync(echo(owner, host, port), { message: /403/ })
  await t.throwsAsync(echo(owner, address, 70_000), { message: /400/ })
})

test("a provider follows the relay's restarts, and does not take another user's relay for it", async (t) => {
  const file = temporaryFile(t)
  const port = await echoPort(t)
  const env = { HTTPS_PROXY: 'site.test:3128' }
  const link = new RelayLink(file, env)
  t.regex(await link.advice(), /run on the login node: swarm slurm relay/)
  for (const host of [address, 'localhost']) {
    using server = await serveRelay({ address, mayReach: (ip) => ip === address })
    writeFileSync(file, JSON.stringify(server.relay))
    await link.refresh()
    t.is(await echo(String(loginRelayIn(env)), host, port), 'hello')
    t.is(await findRelay({ ...server.relay, key: '00'.repeat(32) }), undefined)
  }
  rmSync(file)
  await link.refresh()
  t.deepEqual(env, { HTTPS_PROXY: 'site.test:3128' })
})
