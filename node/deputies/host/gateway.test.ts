import type { LookupAddress } from 'node:dns'
import { once } from 'node:events'
import { type AddressInfo, createServer, isIP } from 'node:net'
import { type Duplex, duplexPair } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { resolveConfig } from '../../core/config/load.ts'
import { addOwnNetworks } from '../../machine/egress/own-networks.ts'
import type { Facilities } from '../../jobs/hosted/facilities.ts'
import { environmentOf } from './environment.ts'
import { Gateway } from './gateway.ts'

interface Case {
  isPeer?: boolean
  /** The addresses of every name. */
  addresses?: string[]
  own?: (address: string) => string
  hosts?: (authority: string) => string[]
}

/** The gateway's only target is an echo server of the test. */
async function setUp(t: ExecutionContext, { isPeer = false, addresses, own, hosts = () => [] }: Case) {
  const seen = { connections: 0, handshakes: 0, now: 0 }
  const server = createServer((socket) => {
    seen.connections++
    socket.on('error', () => {}).pipe(socket)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const authority = `127.0.0.1:${port}`
  const address = `/ip4/127.0.0.1/tcp/${port}`
  const dial = async (dialed: string): Promise<string> => {
    seen.handshakes++
    if (!isPeer || dialed !== address) throw new Error('no node of this network')
    return 'peer'
  }
  const p2p = { dial, addrs: () => (own === undefined ? [] : [own(address)]) }
  const resolve = addresses && (async () => addresses.map((ip) => ({ address: ip, family: isIP(ip) })))
  const gateway = new Gateway({ p2p, hosts: () => hosts(authority), now: () => seen.now, resolve })
  t.teardown(() => {
    gateway.setOpen(false)
    server.close()
  })
  const connect = async (target = authority): Promise<{ status: number; inner: Duplex; outer: Duplex }> => {
    const [inner, outer] = duplexPair()
    await gateway.serve(target, outer)
    return { status: Number(String(await once(inner, 'data')).split(' ')[1]), inner, outer }
  }
  return { gateway, connect, seen }
}

const CASES: Array<[string, Case, number]> = [
  ['a node of the network', { isPeer: true }, 200],
  ["the host's own node", { own: (address) => `${address}/p2p/self` }, 200],
  ['a listed data host', { hosts: (authority) => [authority] }, 200],
  ['a host whose first addresses fail', { hosts: (authority) => [authority], addresses: ['::1', '127.0.0.1'] }, 200],
  ['another server', {}, 403],
  ["a server whose port begins like the host's", { own: (address) => `${address}0/p2p/self` }, 403],
  ['a local server, if public hosts are allowed', { hosts: () => ['on'] }, 403],
  ['another port of a listed host', { hosts: () => ['127.0.0.1'] }, 403]
]

for (const [title, options, expected] of CASES)
  test(`${title} gets ${expected}`, async (t) => {
    const { connect, seen } = await setUp(t, options)
    const { status, inner } = await connect()
    t.is(status, expected)
    if (status !== 200) return void t.is(seen.connections, 0)
    inner.write('hello')
    t.is(String(await once(inner, 'data')), 'hello')
  })

test.serial("the host's own networks are not public, whatever their addresses", async (t) => {
  const opened: string[] = []
  // Neither double touches the network.
  const open = async ([first]: LookupAddress[]): Promise<undefined> => void opened.push(first!.address)
  const p2p = { dial: async () => await Promise.reject(new Error('no node')), addrs: () => [] }
  const gateway = new Gateway({ p2p, hosts: () => ['on'], open })
  t.teardown(addOwnNetworks(() => ['11.1.1.0/24', '11.2.2.2', '2a00:1:2::/56']))
  const own = ['11.1.1.7', '11.2.2.2', '[2a00:1:2:3::4]', '[::ffff:11.1.1.7]']
  for (const host of [...own, '11.3.3.3', '[2a00:9::1]']) await gateway.serve(`${host}:443`, duplexPair()[1])
  t.deepEqual(opened, ['11.3.3.3', '2a00:9::1'])
})

/** Returns a test of whether a deputy without data hosts may connect. No double touches the network. */
async function gatewayWith(modelHub?: string): Promise<(authority: string, address?: string) => Promise<boolean>> {
  // Without a Python, there is no slow search for pip's settings.
  const { config } = resolveConfig({ flags: { modelHub, python: '/nonexistent/python' } })
  const p2p = { self: 'host', dial: async () => await Promise.reject(new Error('no node')), addrs: () => [] }
  const { mirrors, hubDomains } = await environmentOf({ config, p2p: p2p as unknown as Facilities['p2p'] })
  return async (authority, address = '11.3.3.3') => {
    let isOpened = false
    const gateway = new Gateway({
      p2p,
      hosts: () => mirrors,
      domains: hubDomains,
      resolve: async () => [{ address, family: 4 }],
      open: async () => void (isOpened = true)
    })
    await gateway.serve(authority, duplexPair()[1])
    return isOpened
  }
}

test("the public hub's large files are reachable without data hosts, and nothing else is", async (t) => {
  const reaches = await gatewayWith()
  for (const host of ['huggingface.co', 'cdn-lfs-us-1.hf.co', 'us.aws.cdn.hf.co', 'transfer.xethub.hf.co'])
    t.true(await reaches(`${host}:443`), host)
  for (const authority of ['nothf.co:443', 'hf.co.example.org:443', 'app.hf.space:443', 'cdn-lfs.hf.co:22'])
    t.false(await reaches(authority), authority)
  t.false(await reaches('cdn-lfs.hf.co:443', '192.168.1.1'))
  const reachesWithoutHub = await gatewayWith('none')
  t.false(await reachesWithoutHub('cdn-lfs.hf.co:443'))
})

test("a host's public addresses share one connection attempt, so that a silent one cannot use up its time", async (t) => {
  const attempts: string[][] = []
  const found = ['2a00:9::1', '2a00:9::2', '192.168.1.1', '11.3.3.3']
  // No double touches the network.
  const gateway = new Gateway({
    p2p: { dial: async () => await Promise.reject(new Error('no node')), addrs: () => [] },
    hosts: () => ['on'],
    resolve: async () => found.map((address) => ({ address, family: isIP(address) })),
    open: async (addresses) => void attempts.push(addresses.map(({ address }) => address))
  })
  await gateway.serve('store.example:443', duplexPair()[1])
  t.deepEqual(attempts, [['2a00:9::1', '2a00:9::2', '11.3.3.3']])
})

test('a malformed target is refused', async (t) => {
  const { connect } = await setUp(t, { isPeer: true })
  for (const target of ['', 'undefined', '127.0.0.1', '127.0.0.1:99999', 'a@127.0.0.1:1', '127.0.0.1:1/x'])
    t.like(await connect(target), { status: 400 }, target)
})

test('a handshake counts for ten minutes', async (t) => {
  const { connect, seen } = await setUp(t, { isPeer: true })
  await Promise.all([connect(), connect()])
  await connect()
  t.is(seen.handshakes, 1)
  seen.now += 601_000
  await connect()
  t.is(seen.handshakes, 2)
})

test('handshakes are limited for each minute', async (t) => {
  const { connect, seen } = await setUp(t, {})
  for (let count = 0; count < 250; count++) await connect()
  t.is(seen.handshakes, 240)
  seen.now += 60_000
  await connect()
  t.is(seen.handshakes, 241)
})

test('a closed gateway ends its connections, and makes no more', async (t) => {
  const { gateway, connect } = await setUp(t, { isPeer: true })
  const { outer } = await connect()
  gateway.setOpen(false)
  t.true(outer.destroyed)
  t.like(await connect(), { status: 503 })
})
