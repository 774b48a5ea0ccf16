import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { createSecureContext } from 'node:tls'
import test, { type ExecutionContext } from 'ava'
import { loginRelayIn, RELAY_USER } from '../../core/login-relay-url.ts'
import { tunnel } from '../p2p/websocket/proxy.ts'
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

test("the relay serves nobody without its password, and nobody the login node's loopback", async (t) => {
  const port = await echoPort(t)
  using server = await serveRelay({ address })
  const as = (login: string): string => `http://${login}${address}:${server.relay.port}`
  for (const login of ['', `${RELAY_USER}:00@`]) await t.throwsAsync(echo(as(login), address, port), { message: /407/ })
  const owner = as(`${RELAY_USER}:${server.relay.password}@`)
  for (const host of [address, 'localhost']) await t.throwsAsync(echo(owner, host, port), { message: /403/ })
  await t.throwsAsync(echo(owner, address, 70_000), { message: /400/ })
})

test("a provider follows the relay's restarts, and does not take another user's relay for it", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-relay-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'relay.json')
  const port = await echoPort(t)
  const env = { HTTPS_PROXY: 'site.test:3128' }
  const link = new RelayLink(file, env)
  t.regex(await link.advice(), /run on the login node: swarm slurm relay/)
  for (const host of [address, 'localhost']) {
    using server = await serveRelay({ address, mayReach: (ip) => ip === address })
    writeFileSync(file, JSON.stringify(server.relay))
    await link.refresh()
    t.is(await echo(String(loginRelayIn(env)), host, port), 'hello')
    t.is(await findRelay({ ...server.relay, password: '00' }), undefined)
  }
  rmSync(file)
  await link.refresh()
  t.deepEqual(env, { HTTPS_PROXY: 'site.test:3128' })
})
