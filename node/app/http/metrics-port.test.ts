import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import test from 'ava'
import { metricsAddress } from '../../core/config/kinds.ts'
import { createNodeDouble } from './_node-double.ts'
import { serveMetrics } from './metrics-port.ts'

/** Linux answers at all of 127.0.0.0/8, so 127.0.0.2 stands for another address of the machine. */
const onLinux = process.platform === 'linux' ? test.serial : test.serial.skip

async function freePort(): Promise<number> {
  const server = createServer().listen(0)
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

const ADDRESSES_BY_PREFIX = { '': ['127.0.0.1'], ':': ['127.0.0.1', '127.0.0.2'], '127.0.0.2:': ['127.0.0.2'] }

for (const [prefix, expected] of Object.entries(ADDRESSES_BY_PREFIX))
  onLinux(`[needs Linux] --metrics-port ${prefix}PORT answers at ${expected.join(' and ')}`, async (t) => {
    const port = await freePort()
    const stopped = new AbortController()
    t.teardown(() => stopped.abort())
    await serveMetrics(createNodeDouble(), metricsAddress.schema.parse(`${prefix}${port}`), stopped.signal)
    const answering: string[] = []
    for (const host of ['127.0.0.1', '127.0.0.2']) {
      const response = await fetch(`http://${host}:${port}/livez`).catch(() => undefined)
      if ((await response?.text()) === 'ok\n') answering.push(host)
    }
    t.deepEqual(answering, expected)
  })

test('a stored port stays a number, and an invalid address is refused', (t) => {
  t.is(metricsAddress.schema.parse(9464), 9464)
  t.is(metricsAddress.schema.parse('[::1]:9464'), '[::1]:9464')
  for (const text of ['0', ':70000', 'gpu-box:9464', '10.0.0:9464', '::1:9464', '10.0.0.5', ':'])
    t.false(metricsAddress.schema.safeParse(text).success, text)
})
