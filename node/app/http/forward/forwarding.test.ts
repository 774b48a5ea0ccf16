import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createServer, get } from 'node:http'
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { asCaller } from '../../../core/caller-env.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import type { JobMember } from '../../../jobs/job.ts'
import { join } from '../../../files/transfer/bridge.ts'
import { canSwitchUser } from '../../../machine/privileged/host/_other-user.ts'
import { createNodeDouble } from '../_node-double.ts'
import { JOB } from '../_samples.ts'
import { CAN_FIND_CLIENT_USER } from './client-user.ts'
import { type ForwardEvent, Forwarding } from './forwarding.ts'
import type { Forward } from './listener.ts'

const member = (name: string, roles: JobMember['roles'] = []): JobMember => ({
  peer: name,
  name,
  index: 1,
  region: '',
  roles,
  units: [],
  priceMicroPerGpuHour: 0,
  epoch: 1
})

/** A running job with a web server, whose ports are forwarded. */
async function setUp(t: ExecutionContext, ports: Forward[] = [{ port: 8888, local: 0 }]) {
  const web = createServer((req, res) => res.end(`you asked for ${req.url}`))
  web.on('upgrade', (_req, socket) => {
    socket.write('HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n')
    socket.pipe(socket)
  })
  await once(web.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => {
    web.closeAllConnections()
    web.close()
  })
  const node = createNodeDouble()
  node.change({ phase: 'running', members: [member('oak', ['driver']), member('fir')] })
  const targets: unknown[] = []
  node.onPort = async (socket, { port, rank }) => {
    targets.push({ port, rank })
    void join(socket, connect((web.address() as AddressInfo).port, '127.0.0.1'))
  }
  const forwarding = await Forwarding.open(node, JOB, ports)
  t.teardown(async () => await forwarding.close())
  const events = forwarding.events()
  const next = async (): Promise<ForwardEvent | undefined> => (await events.next()).value ?? undefined
  const listening = async () => (await next()) as Extract<ForwardEvent, { type: 'listening' }>
  return { node, targets, forwarding, next, listening }
}

const fetchText = async (port: number, path: string): Promise<string> =>
  await (await fetch(`http://127.0.0.1:${port}${path}`)).text()

test('pages and upgraded connections come from the wanted port of the wanted rank', async (t) => {
  const { targets, listening, next } = await setUp(t, [
    { port: 8888, local: 0 },
    { port: 6006, rank: 1, local: 0 }
  ])
  const first = await listening()
  const second = await listening()
  t.like(await next(), { type: 'running', providers: ['oak', 'fir'], lead: 0 })
  t.is(await fetchText(first.local, '/tree'), 'you asked for /tree')
  t.is(await fetchText(second.local, '/board'), 'you asked for /board')
  t.deepEqual(targets, [
    { port: 8888, rank: undefined },
    { port: 6006, rank: 1 }
  ])
  const asked = get({ port: first.local, host: '127.0.0.1', headers: { connection: 'Upgrade', upgrade: 'websocket' } })
  const [, socket] = await once(asked, 'upgrade')
  socket.end('over the socket')
  t.is(await text(socket), 'over the socket')
})

const withOtherUsers = CAN_FIND_CLIENT_USER && canSwitchUser() ? test : test.skip
const hasIpv6 = existsSync('/proc/net/tcp6')

/** Requests a page as another user, with bash, since that user may be unable to run this Node.js. */
async function fetchAs(uid: number, host: string, port: number): Promise<string> {
  const script = `exec 3<>/dev/tcp/${host}/${port} && printf 'GET /page HTTP/1.0\\r\\n\\r\\n' >&3 && cat <&3`
  return (await promisify(execFile)('bash', ['-c', script], { uid, gid: uid, cwd: '/' })).stdout
}

for (const host of hasIpv6 ? ['127.0.0.1', '::ffff:127.0.0.1'] : ['127.0.0.1'])
  withOtherUsers(`[needs root] at ${host}, a port serves root and the user of sudo, and no other user`, async (t) => {
    const { targets, listening, next } = await asCaller('SUDO_UID=4001', () => setUp(t))
    const { local } = await listening()
    t.like(await next(), { type: 'running' })
    await t.throwsAsync(fetchAs(4002, host, local))
    t.like(await next(), { reason: 'refused a connection from another user (uid 4002): this port serves only you' })
    t.deepEqual(targets, [])
    for (const uid of [0, 4001]) t.regex(await fetchAs(uid, host, local), /you asked for \/page/)
  })

withOtherUsers('[needs root] a user who sends and closes at once is not taken for root', async (t) => {
  const { targets, listening, next } = await setUp(t)
  const { local } = await listening()
  t.like(await next(), { type: 'running' })
  // This blocks the listener until the client has exited.
  execFileSync('bash', ['-c', `echo hello >/dev/tcp/127.0.0.1/${local}`], { uid: 4002, gid: 4002, cwd: '/' })
  t.like(await next(), { type: 'refused' })
  t.deepEqual(targets, [])
})

test('a rank that the job does not have is refused before a port opens', async (t) => {
  const opening = setUp(t, [{ port: 8888, rank: 7, local: 0 }])
  await t.throwsAsync(opening, { message: /has no rank 7: it runs with the ranks 0 to 1/ })
})

test('if a port of this machine is taken, another one is used and named', async (t) => {
  const other = createTcpServer()
  await once(other.listen(0, '127.0.0.1'), 'listening')
  t.teardown(() => other.close())
  const wanted = (other.address() as AddressInfo).port
  const { listening } = await setUp(t, [{ port: 8888, local: wanted }])
  const told = await listening()
  t.is(told.wanted, wanted)
  t.not(told.local, wanted)
  t.is(await fetchText(told.local, '/'), 'you asked for /')
})

test('a connection that cannot be made is closed, and its reason is told once', async (t) => {
  const { node, listening, next } = await setUp(t)
  const { local } = await listening()
  t.like(await next(), { type: 'running' })
  const working = node.onPort
  node.onPort = () => {
    throw new NodeError(NodeErrorCode.noPort, 'nothing is listening on port 8888')
  }
  for (const _ of [1, 2]) await t.throwsAsync(fetchText(local, '/'))
  t.deepEqual(await next(), {
    type: 'refused',
    port: 8888,
    rank: undefined,
    reason: 'nothing is listening on port 8888'
  })
  node.onPort = working
  t.is(await fetchText(local, '/again'), 'you asked for /again')
  node.change({ phase: 'ended' })
  t.deepEqual(await next(), { type: 'ended' })
})

test('a job that starts again is told with its new providers, and its end closes the ports', async (t) => {
  const { node, listening, next } = await setUp(t)
  const { local } = await listening()
  t.like(await next(), { type: 'running', attempt: 1 })
  node.change({ phase: 'waiting' })
  node.push({ event: 'job:attempt-failed' })
  t.deepEqual(await next(), { type: 'waiting', phase: 'waiting' })
  node.change({ phase: 'running', attempt: 2, members: [member('elm', ['driver'])] })
  node.push({ event: 'job:started', attempt: 2 })
  t.deepEqual(await next(), { type: 'running', attempt: 2, providers: ['elm'], lead: 0 })
  t.is(await fetchText(local, '/new'), 'you asked for /new')
  node.change({ phase: 'ended' })
  t.deepEqual(await next(), { type: 'ended' })
  t.is(await next(), undefined)
  await t.throwsAsync(fetchText(local, '/'))
})

test('closing ends open connections, and an ended job has no ports', async (t) => {
  const { node, forwarding, listening } = await setUp(t)
  const socket = connect((await listening()).local, '127.0.0.1')
  socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n')
  await once(socket, 'data')
  const cut = once(socket, 'error')
  await forwarding.close()
  await cut
  node.change({ phase: 'ended' })
  await t.throwsAsync(Forwarding.open(node, JOB, [{ port: 1 }]), { code: 'ERR_JOB_NOT_RUNNING' })
})
