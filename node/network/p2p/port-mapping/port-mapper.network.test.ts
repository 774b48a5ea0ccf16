import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { setImmediate as yieldToEventLoop, setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { Endpoint } from '../../../../protocol/messages/messages.ts'
import { natPmpRouter, OUTSIDE, type Table, upnpRouter } from './_routers.ts'
import { natPmp } from './nat-pmp.ts'
import { PortMapper, type PortMapperOptions } from './port-mapper.ts'
import { gatewayIn, type Protocol, type Router } from './router.ts'
import { findUpnp } from './upnp.ts'

const GATEWAY = '127.0.0.1'

function mapperOf(t: ExecutionContext, find: NonNullable<PortMapperOptions['find']>, file?: string) {
  if (file === undefined) {
    const dir = mkdtempSync(join(tmpdir(), 'swarm-ports-'))
    t.teardown(() => rmSync(dir, { recursive: true, force: true }))
    file = join(dir, 'forwarded-ports.json')
  }
  const mapper = new PortMapper({ file, gateway: async () => GATEWAY, find })
  t.teardown(async () => await mapper.stop())
  return { mapper, file }
}

/** Resolves once the router forwards a port. On a busy host that may take longer than `open` waits. */
async function opened(mapper: PortMapper, protocol: Protocol, port: number): Promise<Endpoint> {
  let endpoint = await mapper.open(protocol, port)
  for (; endpoint === undefined; endpoint = mapper.endpoint(protocol, port)) await mapper.renew()
  return endpoint
}

/** Stops the mapper, and resolves once the router forwards `left` ports. `stop` does not wait for a busy host either. */
async function stopped(mapper: PortMapper, table: Table, left = 0): Promise<void> {
  await mapper.stop()
  while (table.size > left) await yieldToEventLoop()
}

test('a router with NAT-PMP forwards a port until the node stops, also if it loses a request', async (t) => {
  const { port, table } = await natPmpRouter(t, 1)
  const { mapper, file } = mapperOf(t, async () => natPmp(GATEWAY, port))
  t.deepEqual(await opened(mapper, 'udp', 51_820), { address: OUTSIDE, port: 51_820 })
  t.deepEqual([...table], [['udp 51820', '127.0.0.1:51820']])
  t.like(mapper.view, { state: 'works', method: 'NAT-PMP', externalAddress: OUTSIDE })
  await stopped(mapper, table)
  while (existsSync(file)) await yieldToEventLoop()
  t.is(mapper.endpoint('udp', 51_820), undefined)
})

test.serial('a router with NAT-PMP that has restarted forwards the port again within a minute', async (t) => {
  const { port, table } = await natPmpRouter(t)
  const { mapper } = mapperOf(t, async () => natPmp(GATEWAY, port))
  mock.timers.enable({ apis: ['setTimeout'] })
  t.teardown(() => mock.timers.reset())
  await opened(mapper, 'udp', 51_820)
  table.clear()
  mock.timers.tick(60_000)
  const deadline = AbortSignal.timeout(30_000)
  while (table.size === 0 && !deadline.aborted) await yieldToEventLoop()
  t.deepEqual([...table.keys()], ['udp 51820'])
})

test('by UPnP, a port that another machine has is neither taken from it nor given back for it', async (t) => {
  const { port, table } = await upnpRouter(t)
  table.set('tcp 4101', '192.168.1.9:4101')
  const { mapper, file } = mapperOf(t, async (gateway, signal) => await findUpnp(gateway, signal, port))
  const endpoint = await opened(mapper, 'tcp', 4101)
  t.is(endpoint.address, OUTSIDE)
  t.is(table.get(`tcp ${endpoint.port}`), '127.0.0.1:4101')
  await stopped(mapper, table, 1)
  t.deepEqual([...table], [['tcp 4101', '192.168.1.9:4101']])

  writeFileSync(file, JSON.stringify([{ protocol: 'tcp', port: 4101, externalPort: 4101 }]))
  const next = mapperOf(t, async (gateway, signal) => await findUpnp(gateway, signal, port), file)
  await opened(next.mapper, 'udp', 51_820)
  t.true(table.has('tcp 4101'), 'a file of old ports does not change that')
})

for (const code of [725, 402]) {
  test(`a UPnP router that refuses a lease duration with error ${code} gets a permanent mapping`, async (t) => {
    const { port, table } = await upnpRouter(t, GATEWAY, undefined, code)
    const signal = AbortSignal.timeout(30_000)
    const router = await findUpnp(GATEWAY, signal, port)
    await router.forward({ protocol: 'tcp', port: 4101, externalPort: 4101 }, 1200, signal)
    t.deepEqual([...table], [['tcp 4101', '127.0.0.1:4101']])
  })
}

test('a mapping with a short lifetime is renewed in time, and is not announced once it has expired', async (t) => {
  const { port } = await natPmpRouter(t, 0, 2)
  const router = natPmp(GATEWAY, port)
  let grantsLeft = 2
  const forward: Router['forward'] = async (...request) => {
    if (grantsLeft === 0) throw new Error('the router is off')
    const grant = await router.forward(...request)
    grantsLeft--
    return grant
  }
  const { mapper } = mapperOf(t, async () => ({ ...router, forward }))
  await opened(mapper, 'tcp', 4101)
  while (mapper.endpoint('tcp', 4101) !== undefined || mapper.view.state !== 'none') await sleep(20)
  t.is(grantsLeft, 0, 'it was renewed unasked')
  t.like(mapper.view, { why: 'the router is off' })
})

test('a lifetime of 0 is a refusal', async (t) => {
  const { port } = await natPmpRouter(t, 0, 0)
  const { mapper } = mapperOf(t, async () => natPmp(GATEWAY, port))
  t.is(await mapper.open('tcp', 4101), undefined)
  await mapper.renew()
  t.like(mapper.view, { state: 'none', why: 'the router refused: it granted a lifetime of 0 seconds' })
})

test('a port that the router has forgotten does not keep it from getting the others back', async (t) => {
  const { port, table } = await upnpRouter(t)
  const { mapper } = mapperOf(t, async (gateway, signal) => await findUpnp(gateway, signal, port))
  await opened(mapper, 'tcp', 4101)
  await opened(mapper, 'udp', 51_820)
  table.delete('tcp 4101')
  await stopped(mapper, table)
  t.deepEqual([...table], [])
})

test('a gateway that this machine has no way to is an error of the request and does not end the node', async (t) => {
  // A socket for IPv4 cannot connect there, and sends nothing.
  await t.throwsAsync(natPmp('::1').externalAddress(AbortSignal.timeout(5000)), { code: 'EINVAL' })
})

test('after a crash, the next start gives back the ports that it does not need', async (t) => {
  const { port, table } = await natPmpRouter(t)
  const crashed = mapperOf(t, async () => natPmp(GATEWAY, port))
  await opened(crashed.mapper, 'tcp', 4101)
  await opened(crashed.mapper, 'udp', 51_820)
  const { mapper } = mapperOf(t, async () => natPmp(GATEWAY, port), crashed.file)
  await opened(mapper, 'tcp', 4101)
  t.deepEqual([...table.keys()], ['tcp 4101'])
})

const device = (services: string): string => `<d:device><d:serviceList>${services}</d:serviceList></d:device>`
const service = (type: string, path: string): string =>
  `<d:service><d:serviceType>urn:schemas-upnp-org:service:${type}</d:serviceType><d:controlURL >${path}</d:controlURL></d:service>`

test('of several lines the one that is up is taken, in whichever device and at whichever port it is', async (t) => {
  const unused = device(service('WANIPConnection:2', '/unused') + service('WANPPPConnection:1', '/unused/2'))
  for (const describe of [
    (base: string) => [
      `<d:root><d:URLBase>${base}/</d:URLBase>${unused}${device(service('WANPPPConnection:1', 'up'))}`
    ],
    (base: string) => ['', unused, device(service('WANIPConnection:1', `${base}/up?a=1&amp;b`))]
  ]) {
    const { port, table } = await upnpRouter(t, GATEWAY, describe)
    const { mapper } = mapperOf(t, async (gateway, signal) => await findUpnp(gateway, signal, port))
    t.deepEqual(await opened(mapper, 'tcp', 4101), { address: OUTSIDE, port: 4101 })
    t.deepEqual([...table], [['tcp 4101', '127.0.0.1:4101']])
    await stopped(mapper, table)
  }
})

test('a router whose description lies on another host is not asked', async (t) => {
  const { port, asked } = await upnpRouter(t, 'localhost')
  await t.throwsAsync(findUpnp(GATEWAY, AbortSignal.timeout(700), port), { message: /no router responded/ })
  t.is(asked(), 0)
})

test('nothing is forwarded by a router that is itself behind another one', async (t) => {
  const forward = async () => t.fail() as never
  const router: Router = { method: 'UPnP', externalAddress: async () => '100.72.0.4', forward, remove: async () => {} }
  const { mapper } = mapperOf(t, async () => router)
  t.is(await mapper.open('tcp', 4101), undefined)
  await mapper.renew()
  t.like(mapper.view, { state: 'behind-another', externalAddress: '100.72.0.4' })
})

test('a router that never answers holds up neither a port nor the end', async (t) => {
  const { mapper } = mapperOf(t, async (_, signal) => {
    return await new Promise((_resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason as Error))
    })
  })
  t.is(await mapper.open('tcp', 4101), undefined)
  t.is(mapper.view.state, 'asking')
  await mapper.stop()
  t.is(mapper.view.state, 'none')
})

test('the gateway is that of the default route with the least metric', (t) => {
  const table = `Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask
wlan0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000
eth0\t00000000\tFE01A8C0\t0003\t0\t0\t100\t00000000
eth0\t0001A8C0\t00000000\t0001\t0\t0\t100\t00FFFFFF`
  t.is(gatewayIn(table), '192.168.1.254')
  t.is(gatewayIn('Iface\n'), undefined)
})
