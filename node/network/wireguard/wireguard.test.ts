import { createSocket } from 'node:dgram'
import test from 'ava'
import { runUnchecked } from '../../machine/privileged/host/command.ts'
import { ownAddresses, vetEndpoints } from './endpoints.ts'
import { generateWireguardKeys } from './keys.ts'
import { MeshPortError, MeshPorts } from './ports.ts'

test('a public key is the same that wg derives from the private key', async (t) => {
  const { privateKey, publicKey } = generateWireguardKeys()
  t.is(privateKey.length, 32)
  const wg = await runUnchecked(['wg', 'pubkey'], `${Buffer.from(privateKey).toString('base64')}\n`).catch(
    () => undefined
  )
  if (wg === undefined) t.log('wg is not installed: not compared with it')
  else t.is(wg.stdout.trim(), Buffer.from(publicKey).toString('base64'))
})

test('without a range, each caller gets another port', async (t) => {
  const any = new MeshPorts()
  const given = await Promise.all(Array.from({ length: 20 }, () => any.take()))
  t.is(new Set(given).size, 20)
})

test('a port that another program has bound is not handed out', async (t) => {
  await using holder = createSocket('udp4')
  await new Promise<void>((resolve) => holder.bind(0, resolve))
  const { port } = holder.address()
  const range = new MeshPorts({ first: port, last: port })
  await t.throwsAsync(range.take(), { instanceOf: MeshPortError, message: new RegExp(`${port}-${port}`) })
})

// No real sockets: tests run in threads, and a child that another thread forks keeps a closed port bound until its exec.
test('a port is handed out only once until it is released, also to concurrent callers', async (t) => {
  const bound = new Set([5001])
  const range = new MeshPorts({ first: 5000, last: 5002 }, async (port) => (bound.has(port) ? undefined : port))
  const results = await Promise.allSettled(Array.from({ length: 5 }, () => range.take()))
  const given = results.flatMap((result) => (result.status === 'fulfilled' ? result.value : []))
  t.deepEqual(
    given.toSorted((a, b) => a - b),
    [5000, 5002]
  )
  bound.clear()
  t.is(await range.take(), 5001)
  await t.throwsAsync(range.take(), { code: 'ERR_MESH_PORTS_TAKEN' })
  range.release(5000)
  t.is(await range.take(), 5000)
})

test('of the addresses that a peer sends only those are used that a tunnel may go to', (t) => {
  const vetting = { allowLoopback: false, hasIpv6: true, overlay: ['fd12:3456:789a::/48'] }
  const vet = (address: string, port = 51820, over = {}) => vetEndpoints([{ address, port }], { ...vetting, ...over })
  for (const address of ['192.0.2.7', '10.1.2.3', '192.168.1.1', '100.65.0.1', '2001:db8::1', 'fd99::1']) {
    t.deepEqual(vet(address), [{ address, port: 51820 }], address)
  }
  const refused = [
    '127.0.0.1',
    '127.9.9.9',
    '::1',
    '100.64.0.7',
    '100.64.255.1',
    '198.18.0.1',
    '198.19.255.255',
    '169.254.169.254',
    'fe80::1',
    'fe80::1%eth0',
    '224.0.0.1',
    '255.255.255.255',
    'ff02::1',
    '0.0.0.0',
    '::',
    '::ffff:10.0.0.1',
    '::ffff:127.0.0.1',
    'fd12:3456:789a::5',
    'localhost',
    'example.org',
    '',
    '1.2.3',
    '010.0.0.1'
  ]
  for (const address of refused) t.deepEqual(vet(address), [], address)
  for (const port of [0, 22, 1023, 65536, 1.5, Number.NaN]) t.deepEqual(vet('192.0.2.7', port), [], String(port))
  t.is(vet('127.0.0.1', 51820, { allowLoopback: true }).length, 1)
  t.is(vet('2001:db8::1', 51820, { hasIpv6: false }).length, 0)
  const many = Array.from({ length: 50 }, (_, index) => ({ address: `192.0.2.${index}`, port: 51820 }))
  t.is(vetEndpoints(many, vetting).length, 10)
  t.is(
    vetEndpoints(
      [many[1], many[1]].flatMap((one) => one ?? []),
      vetting
    ).length,
    1
  )
})

test('own addresses come in the order announced, public, private, and loopback only for peers on this machine', (t) => {
  const link = (address: string, family: 'IPv4' | 'IPv6', internal = false) =>
    ({
      address,
      family,
      internal,
      netmask: '',
      mac: '',
      cidr: null,
      ...(family === 'IPv6' ? { scopeid: 0 } : {})
    }) as never
  const interfaces = {
    lo: [link('127.0.0.1', 'IPv4', true)],
    eth0: [link('10.0.0.5', 'IPv4'), link('fe80::5', 'IPv6')],
    eth1: [link('192.0.2.5', 'IPv4')]
  }
  t.deepEqual(ownAddresses({ interfaces, announce: ['203.0.113.9'] }), {
    addresses: ['203.0.113.9', '192.0.2.5', '10.0.0.5'],
    onLoopback: false,
    hasIpv6: false,
    isPublic: true
  })
  t.deepEqual(ownAddresses({ interfaces, loopback: true }).addresses, ['192.0.2.5', '10.0.0.5', '127.0.0.1'])
  t.deepEqual(ownAddresses({ interfaces: { lo: interfaces.lo } }), {
    addresses: ['127.0.0.1'],
    onLoopback: true,
    hasIpv6: false,
    isPublic: false
  })
})
