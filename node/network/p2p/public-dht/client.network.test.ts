import { generateKeyPairSync, sign } from 'node:crypto'
import type { Socket } from 'node:dgram'
import { EventEmitter } from 'node:events'
import test, { type ExecutionContext } from 'ava'
import { publicValueBytes } from '../../../../protocol/network/file.ts'
import { createPublicDht } from './public-dht.ts'

/** The fields of a reply, bencoded, as Latin-1. Undefined for a node that is silent. */
type Answer = (host: string, query: string) => string | undefined

const text = (value: string | Buffer): string => `${value.length}:${Buffer.from(value).toString('latin1')}`
const ipOf = (host: string): Buffer => Buffer.from(host.split('.').map(Number))
const idOf = (host: string): Buffer => Buffer.concat([Buffer.alloc(16, 1), ipOf(host)])
const nodes = (...hosts: string[]): string =>
  `5:nodes${text(Buffer.concat(hosts.flatMap((host) => [idOf(host), ipOf(host), Buffer.from([0, 1])])))}5:token1:t`
const PEER = `6:valuesl${text(Buffer.from([127, 7, 0, 1, 0, 80]))}e`

/** A client in a DHT that exists only in memory. Its one router has these addresses. @param ids of nodes with a special one */
function join(t: ExecutionContext, routers: string[], answer: Answer, ids = new Map<string, Buffer>()) {
  const openSocket = (): Socket => {
    const socket = Object.assign(new EventEmitter(), {
      bind: (_port: number, _address: string, done: () => void) => queueMicrotask(done),
      address: () => ({ address: '0.0.0.0', port: 1 }),
      close: () => queueMicrotask(() => socket.emit('close')),
      send: (bytes: Buffer, _at: number, _length: number, port: number, address: string) => {
        const query = bytes.toString('latin1')
        const fields = answer(address, query)
        if (fields === undefined) return
        const reply = `d1:rd2:id${text(ids.get(address) ?? idOf(address))}${fields}e${query.slice(-14, -7)}1:y1:re`
        setTimeout(() => socket.emit('message', Buffer.from(reply, 'latin1'), { address, port }), 20)
      }
    })
    return socket as unknown as Socket
  }
  const outside = { closed: undefined, dhtNodes: ['router.test:1'], mayReach: () => true }
  const host = { openSocket, resolve: async () => routers, queryMs: 400 }
  const dht = createPublicDht({ keys: () => [new Uint8Array(20)], outside, host })
  t.teardown(dht.close)
  const find = async (): Promise<string[]> => {
    const found: string[] = []
    await dht.source.find((address) => found.push(address.toString()), new AbortController().signal)
    return found
  }
  return { ...dht, find }
}

test('one address of six is enough, even if it names only three nodes', async (t) => {
  const routers = [1, 2, 3, 4, 5, 6].map((last) => `127.1.0.${last}`)
  const { find } = join(t, routers, (host) => {
    if (host === '127.1.0.6') return nodes('127.2.0.1', '127.2.0.2', '127.2.0.3')
    return host === '127.2.0.3' ? nodes() + PEER : undefined
  })
  t.deepEqual(await find(), ['/ip4/127.7.0.1/tcp/80'])
})

test('a router is asked again if all nodes that it has named are gone', async (t) => {
  let asked = 0
  const { find } = join(t, ['127.1.0.1'], (host) => {
    if (host === '127.1.0.1') return nodes(`127.2.0.${++asked}`)
    return host === '127.2.0.2' ? nodes() + PEER : undefined
  })
  t.deepEqual(await find(), ['/ip4/127.7.0.1/tcp/80'])
})

test('a search that would never end keeps the value that it has found, and stores at the nodes that it knows', async (t) => {
  const { publicKey: exported, privateKey } = generateKeyPairSync('ed25519')
  const publicKey = exported.export({ format: 'der', type: 'spki' }).subarray(-32)
  const value = Buffer.from('seeds')
  const signature = sign(null, publicValueBytes(Buffer.from('file'), 7, value), privateKey)
  const stored = `1:k${text(publicKey)}3:seqi7e3:sig${text(signature)}1:v${text(value)}`
  const ids = new Map<string, Buffer>()
  // Each node names one that is closer to the target than all before it.
  const endless: Answer = (_host, query) => {
    if (query.includes('1:q3:put')) return ''
    const start = query.indexOf('6:target20:') + '6:target20:'.length
    const id = Buffer.from(query.slice(start, start + 20), 'latin1')
    id.writeUInt32BE((id.readUInt32BE(16) ^ (0xffffff - ids.size)) >>> 0, 16)
    const next = `127.3.${ids.size >> 8}.${ids.size & 255}`
    ids.set(next, id)
    return `5:nodes${text(Buffer.concat([id, ipOf(next), Buffer.from([0, 1])]))}5:token1:t${stored}`
  }
  const dht = join(t, ['127.1.0.1'], endless, ids)
  const [found, holders] = await Promise.all([
    dht.get(publicKey, 'file'),
    dht.put({ publicKey, salt: 'file', seq: 7, value, signature })
  ])
  t.like(found, { seq: 7, value })
  t.true(holders > 0)
})
