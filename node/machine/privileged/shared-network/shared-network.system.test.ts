/** Connections between members, with the node, and from other users. */
import { once } from 'node:events'
import { mkdtempSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { type Duplex, PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { execa } from 'execa'
import { A, B, HEAD, NEEDS, pair, python, STRANGER, stateDir, test } from './_networks.ts'

test(`members see each other's addresses, half-closes and refusals ${NEEDS}`, async (t) => {
  const [a, b] = await pair(t)
  const server = python(
    t,
    a,
    `
s, private = create_server(("", 80)), create_server(("127.0.0.1", 81)); print("ready")
c, peer = s.accept(); print(peer[0], c.getsockname()); c.sendall(read(c)[::-1])`
  )
  t.is(await server.line(), 'ready')
  const client = python(
    t,
    b,
    `
c = create_connection((HEAD, 80), 30); print(c.getsockname()[0], c.getpeername())
data = os.urandom(20_000_000); c.sendall(data); c.shutdown(SHUT_WR); print(read(c) == data[::-1])
print(*[outcome(lambda: create_connection(*how)) for how in [[(A, 81)], [(A, 82), 30], [("100.64.0.9", 80)]]])
print(outcome(lambda: socket(AF_INET, SOCK_DGRAM).sendto(b"x" * 70000, (A, 0))))`
  )
  t.is(await server.line(), `${B} ('${HEAD}', 80)`)
  t.is(await client.line(), `${B} ('${HEAD}', 80)`)
  t.is(await client.line(), 'True')
  t.is(await client.line(), 'ECONNREFUSED ECONNREFUSED EHOSTUNREACH')
  t.is(await client.line(), 'ENETUNREACH')
  await t.throwsAsync(b.network.connect(81, A), { code: 'connect-failed' })
})

test(`a reset right after data never arrives as a clean end ${NEEDS}`, async (t) => {
  const [a, b] = await pair(t)
  const rounds = (open: string, resets: number): string => `
seen = set()
for attempt in range(100):
    c = ${open}
    if attempt % 2 == ${resets}: c.recv(1); c.send(b"part"); reset(c)
    else: c.send(b"?"); seen.add(read(c))
print(seen)`
  const server = python(t, a, `s = create_server((A, 80)); print("ready")${rounds('s.accept()[0]', 0)}`)
  await server.line()
  t.is(await python(t, b, rounds('create_connection((A, 80))', 1)).line(), "{'ECONNRESET'}")
  t.is(await server.line(), "{'ECONNRESET'}")
})

test(`a stream that fails late, breaks, or ends with the lease resets the connection ${NEEDS}`, async (t) => {
  const [a] = await pair(t)
  const late = Promise.withResolvers<Duplex>()
  const broken = new PassThrough()
  await a.network.routeStreams([B], async (_, port) => await ([late.promise, broken][port - 1] ?? new PassThrough()))
  const client = python(
    t,
    a,
    'for port in (1, 2, 3): c = create_connection((B, port), 30); print("open"); print(read(c))'
  )
  for (const fault of [() => late.reject(new Error('gone')), () => broken.destroy(), () => a.network.close()]) {
    t.is(await client.line(), 'open')
    fault()
    t.is(await client.line(), 'ECONNRESET')
  }
})

test(`a killed node resets its streams ${NEEDS}`, async (t) => {
  const options = { name: '1111111111', folder: mkdtempSync(join(stateDir, 'job-')), uid: 0, stateDir }
  const code = `
import { PassThrough } from 'node:stream'
import { SharedNetwork } from ${JSON.stringify(new URL('./shared-network.ts', import.meta.url).href)}
const network = await SharedNetwork.open(${JSON.stringify(options)})
await network.routeStreams(['${B}'], async () => new PassThrough())
process.on('message', () => {}).send(network.env)`
  const node = execa(process.execPath, ['--input-type=module', '-e', code], {
    ipc: true,
    reject: false,
    timeout: 60_000
  })
  const env = (await node.getOneMessage()) as Record<string, string>
  const client = python(
    t,
    { uid: 0, env },
    'c = create_connection((B, 1)); c.send(b"x"); print(c.recv(1)); print(read(c))'
  )
  t.is(await client.line(), "b'x'")
  node.kill('SIGKILL')
  t.is(await client.line(), 'ECONNRESET')
})

test(`two jobs and the host use the same port, and the node sees who calls ${NEEDS}`, async (t) => {
  const [a, b] = await pair(t)
  const host = createServer((socket) => socket.end('host')).listen(0, '127.0.0.1')
  t.teardown(() => void host.close())
  await once(host, 'listening')
  const { port } = host.address() as AddressInfo
  for (const [{ network, uid }, address] of [
    [a, '127.0.0.1'],
    [b, '127.0.0.1'],
    [a, A]
  ] as const) {
    const server = await network.listen(address, port)
    server.on('connection', (socket) => socket.end(`${uid} ${socket.remoteAddress}`))
  }
  const ask = `print(*[read(create_connection((host, ${port}))).decode() for host in ("localhost", A)])`
  t.is(await python(t, a, ask).line(), `${a.uid} 127.0.0.1 ${a.uid} ${A}`)
  t.is(await python(t, b, ask).line(), `${b.uid} 127.0.0.1 ${a.uid} ${B}`)
  t.is(await text(await b.network.connect(port, A)), `${a.uid} ${B}`)
  await t.throwsAsync(a.network.listen(A, port), { code: 'listen-failed' })
})

test(`another user reaches no listener and replaces none, but own clients may close before accept ${NEEDS}`, async (t) => {
  const [a] = await pair(t)
  const api = await a.network.listen('127.0.0.1', 20_080)
  api.on('connection', () => t.fail('the node accepted another user'))
  const { address, port } = api.address() as AddressInfo
  const job = python(
    t,
    a,
    `
s = create_server(("", 80)); print("ready"); input()
with create_connection((A, 80)) as c: c.send(b"job")
print(read(s.accept()[0]), read(s.accept()[0]), outcome(lambda: create_connection((A, 81))))`
  )
  await job.line()
  const stranger = python(
    t,
    STRANGER,
    `
first = create_server(("127.200.0.81", ${port}))
with create_connection(("127.200.0.80", ${port})) as c: c.send(b"closed")
c = create_connection(("127.200.0.80", ${port})); c.send(b"reset"); reset(c)
c = create_connection(("127.200.0.80", ${port})); c.send(b"open")
print(*[outcome(lambda: read(create_connection((host, ${port})))) for host in ("${address}", "127.210.0.1")])
input(); print(read(c), select.select([first], [], [], 0)[0])`
  )
  t.is(await stranger.line(), 'ECONNRESET ECONNRESET')
  const own = await a.network.connect(80, A, B)
  await once(
    own.end('node', () => own.destroy()),
    'close'
  )
  job.go()
  t.is(await job.line(), "b'node' b'job' ECONNREFUSED")
  await t.throwsAsync(a.network.connect(81), { code: 'connect-failed' })
  stranger.go()
  t.is(await stranger.line(), 'ECONNRESET []')
})

test(`hundreds of connections open at once ${NEEDS}`, async (t) => {
  const [a, b] = await pair(t)
  const server = await b.network.listen(B, 7)
  server.on('connection', (socket) => socket.pipe(socket))
  const code = `
all = [create_connection((B, 7), 30) for _ in range(300)]
for number, c in enumerate(all): c.send(b"%d" % number)
print([int(c.recv(9)) for c in all] == list(range(300)))`
  t.is(await python(t, a, code).line(), 'True')
})
