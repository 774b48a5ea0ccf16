/**
 * A guest reaches a deputy's service, and nothing else of the host or the deputy. The host is confined, and the guest is
 * a stranger to it. `node/deputies/host/escapes.system.test.ts` has the escapes of the deputy itself.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import ava from 'ava'
import type { ServiceList } from '../../node/workloads/serving/services.ts'
import { canRun, NEEDS, test } from '../guarantees/_test.ts'
import type { Variables } from '../rootless/command.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { DeputyLab } from './_lab.ts'

const TIMEOUT_MS = 300_000
/** It is also the only provider. */
const HOST = { SWARM_CONFINE: 'true', SWARM_OFFER: 'true' }
const SERVER = 'import http.server\nhttp.server.test(http.server.SimpleHTTPRequestHandler, port=8000)\n'
const SERVE = ['--on=@deputy', 'serve', '--yes', '--cpus=0.1', '--memory=700MB', '--health=/health']

/** Where a guest sends her requests. */
interface Entry {
  port: number
  key: string
}

let lab: DeputyLab
let guest: TestMachine
let entries: Record<'invitation' | 'port', Entry>
/** Stands for any other server on the host. */
const canary = createServer((socket) => {
  canaryVisits++
  socket.destroy()
})
let canaryVisits = 0

ava.before(async (t) => {
  if (!canRun) return
  t.timeout(TIMEOUT_MS)
  lab = new DeputyLab()
  await lab.up({ providers: [], env: (name): Variables => (name === 'host' ? HOST : {}) })
  guest = await lab.add('guest', { SWARM_OFFER: 'false' })
  await lab.laptop.write({ 'server.py': SERVER, health: 'served' })
  await lab.laptop.ok(...SERVE, '--name=chat', '--', 'python3', 'server.py')
  await lab.laptop.ok(...SERVE, '--name=other', '--detach', '--replicas=0..1', '--', 'python3', 'server.py')
})
ava.after.always(async () => {
  canary.close()
  await (lab as DeputyLab | undefined)?.down()
})

async function onDeputy(...args: string[]): Promise<string> {
  return (await lab.laptop.ok('--on=@deputy', 'serve', ...args)).trim()
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

/** Sends a request line as it is. Resolves with the response, or '' if there is none. */
async function send({ port, key }: Entry, line: string, headers = ''): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  socket.write(
    `${line} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer ${key}\r\n${headers}content-length: 0\r\nconnection: close\r\n\r\n`
  )
  return (await socket.toArray().catch(() => [])).join('')
}

async function isServed(entry: Entry): Promise<boolean> {
  return /^HTTP\/1.1 200 .*served/s.test(await send(entry, 'GET /chat/health'))
}

test(`${NEEDS} a guest reaches the service by invitation, and by a port once the host's owner allows it`, async (t) => {
  t.timeout(TIMEOUT_MS)
  await guest.ok('serve', 'join', await onDeputy('invite', 'chat', 'ben'))
  const { address, key } = await guest.json<ServiceList>('serve', 'list')
  const port = await freePort()
  const refused = await lab.laptop.swarm('--on=@deputy', 'serve', 'open', String(port))
  t.regex(refused.stderr, /its owner can run: sudo swarm provider set --deputy-ports/)
  await lab.host.ok('provider', 'set', '--deputy-ports', `127.0.0.1:${port}`)
  t.is(await onDeputy('open', String(port)), `http://127.0.0.1:${port}/v1`)
  entries = {
    invitation: { port: Number(new URL(address).port), key },
    port: { port, key: await onDeputy('key', 'add', 'carla', '--service', 'chat') }
  }
  for (const [name, entry] of Object.entries(entries)) t.true(await isServed(entry), name)
})

test(`${NEEDS} a guest reaches nothing else`, async (t) => {
  t.timeout(TIMEOUT_MS)
  await once(canary.listen(0, '127.0.0.1'), 'listening')
  const target = `127.0.0.1:${(canary.address() as AddressInfo).port}`
  const attempts = [
    // Another service.
    ...['GET /other/health', 'GET /chat/../other/health', 'GET /chat/%2e%2e/other/health'],
    // The API of either node, and the host's commands to the deputy.
    ...['GET /v1/status', 'GET /v1/provider/deputies', 'GET /chat/v1/status', 'POST /session', 'POST /tunnel'],
    ...['GET /chat/v1/metrics', 'GET /chat/../../v1/sharing/keys'],
    // Other servers on the host.
    ...[`CONNECT ${target}`, `GET http://${target}/x`, `GET //${target}/x`, `GET /chat//${target}/x`]
  ]
  for (const [name, entry] of Object.entries(entries))
    for (const line of attempts) t.notRegex(await send(entry, line), /^HTTP\/1.1 [123]/, `${name}: ${line}`)
  t.regex(await send(entries.port, 'GET /v1/metrics'), /^HTTP\/1.1 403/)
  const { key: ownerKey } = JSON.parse(await onDeputy('list', '--json')) as ServiceList
  t.false(await isServed({ ...entries.port, key: ownerKey }))
  t.is(canaryVisits, 0)
  const { peer } = await lab.host.json<{ peer: string }>('status')
  t.not((await guest.swarm('deputy', 'use', peer, '--yes')).code, 0)
  t.is(lab.deputyFolders().length, 1)
})

test(`${NEEDS} both ways are back after the host's restart, and bans and removals close them`, async (t) => {
  t.timeout(TIMEOUT_MS)
  await lab.kill(lab.host)
  await lab.start(lab.host)
  for (const [name, entry] of Object.entries(entries)) await lab.until(name, async () => await isServed(entry))
  const { peer } = await guest.json<{ peer: string }>('status')
  await lab.host.ok('ban', peer)
  await lab.until("the host's ban", async () => !(await isServed(entries.invitation)), 60_000)
  await lab.host.ok('unban', peer)
  await lab.until('its end', async () => await isServed(entries.invitation), 60_000)
  // The ban of the service's owner also revokes the invitation.
  const { withdrawn } = await lab.laptop.json<{ withdrawn: string[] }>('ban', peer)
  t.is(withdrawn.length, 1)
  await lab.laptop.ok('unban', peer)
  t.false(await isServed(entries.invitation))
  await lab.laptop.ok('deputy', 'remove', '--yes')
  await t.throwsAsync(once(connect(entries.port.port, '127.0.0.1'), 'connect'), { code: 'ECONNREFUSED' })
})
