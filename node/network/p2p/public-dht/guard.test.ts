import type { Socket } from 'node:dgram'
import { EventEmitter } from 'node:events'
import test from 'ava'
import { CLOSED_OUTSIDE, openOutside, type Outside, withDhtNodes } from '../outside.ts'
import type { DhtHost } from './client.ts'
import { createPublicDht } from './public-dht.ts'
import { withAddressFilter } from './socket.ts'

/** A host that sends nothing. It notes what would be contacted. */
function makeHost() {
  const asked: string[] = []
  const openSocket = () => {
    const socket = Object.assign(new EventEmitter(), {
      bind: (_port: number, _address: string, done: () => void) => queueMicrotask(done),
      send: (_bytes: Buffer, _at: number, _length: number, port: number, host: string) => asked.push(`${host}:${port}`),
      address: () => ({ address: '0.0.0.0', port: 1 }),
      close: () => queueMicrotask(() => socket.emit('close'))
    })
    asked.push('socket')
    return socket as unknown as Socket
  }
  const resolve = async (name: string) => {
    asked.push(name)
    return ['203.0.113.9', '203.0.113.10']
  }
  const host: DhtHost = { openSocket, resolve }
  return { asked, host }
}

/** Does everything that a node does in the DHT, for a moment. Returns what would be contacted. */
async function contacted(outside: Outside): Promise<string[]> {
  const { asked, host } = makeHost()
  const dht = createPublicDht({ keys: () => [new Uint8Array(20)], outside, host })
  const value = {
    publicKey: new Uint8Array(32),
    salt: '',
    seq: 1,
    value: new Uint8Array(1),
    signature: new Uint8Array(64)
  }
  const all = [dht.source.find(() => {}, new AbortController().signal), dht.put(value), dht.get(value.publicKey, '')]
  dht.announce(4101)
  while (outside.closed === undefined && asked.filter((one) => one.includes(':')).length < 4)
    await new Promise((resolve) => setTimeout(resolve, 5))
  if (outside.closed !== undefined) await Promise.all(all)
  await dht.close()
  return [...new Set(asked)].sort()
}

test('a node that nobody has told where to search asks neither a machine nor a name server', async (t) => {
  t.deepEqual(await contacted(CLOSED_OUTSIDE), [])
})

test('while the outside is closed, public addresses and names are not contacted, even if a test names them', async (t) => {
  const outside = withDhtNodes(CLOSED_OUTSIDE, ['198.51.100.7:6881', 'dht.example.org:6881'])
  t.deepEqual(await contacted(outside), ['socket'])
})

test('the node of a person asks all addresses of the well-known nodes of the DHT, and no others', async (t) => {
  const outside = openOutside({ profile: 'public', dataDir: '/srv/swarm', env: {}, ancestors: [] })
  const ports = outside.dhtNodes.flatMap((node) => ['9', '10'].map((last) => node.replace(/.*:/, `203.0.113.${last}:`)))
  const names = outside.dhtNodes.map((node) => node.replace(/:.*/, ''))
  t.deepEqual(await contacted(outside), [...new Set([...ports, ...names, 'socket'])].sort())
})

test('if no name resolves, no socket is opened, and people are told', async (t) => {
  const { asked, host } = makeHost()
  const outside = openOutside({ profile: 'public', dataDir: '/srv/swarm', env: {}, ancestors: [] })
  const offline = { ...host, resolve: async () => await Promise.reject(new Error('EAI_AGAIN')) }
  const dht = createPublicDht({ keys: () => [new Uint8Array(20)], outside, host: offline })
  await dht.source.find(() => {}, new AbortController().signal)
  t.deepEqual(asked, [])
  t.regex(dht.view().problem ?? '', /no response/)
})

test('nodes of the DHT cannot lead a search to the networks and services of this machine', (t) => {
  const { asked, host } = makeHost()
  const { mayReach } = openOutside({ profile: 'public', dataDir: '/srv/swarm', env: {}, ancestors: [] })
  const socket = withAddressFilter(host.openSocket(), mayReach)
  for (const address of ['127.0.0.1', '192.168.1.1', '169.254.169.254', '0.0.0.0', 'localhost', '8.8.8.8'])
    socket.send(Buffer.from('x'), 0, 1, 6881, address, () => {})
  t.deepEqual(asked, ['socket', '8.8.8.8:6881'])
})
