/**
 * A small DHT on loopback, for tests and benches. A node searches in it with
 * `createPublicDht({ keys: () => [key], outside: startingAt(CLOSED_OUTSIDE, dht.nodes) })`.
 */
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { randomBytes } from 'node:crypto'
import { createServer, type Server, type Socket } from 'node:net'
import type DHT from 'bittorrent-dht'
import type { DhtEntry } from 'bittorrent-dht'
import { CLOSED_OUTSIDE } from '../outside.ts'
import { listen, newClient } from './client.ts'
import { withAddressFilter } from './socket.ts'

/** The package does not export how a holder stores an entry. */
type Holder = DHT & { nodeId: Buffer; _addPeer: (entry: DhtEntry, key: Buffer, from: DhtEntry) => void }

export interface SmallDht {
  /** Where searches begin, as `HOST:PORT`. */
  nodes: string[]
  /** A node at this address announces itself, and again at each call. Resolves with the number of holders. */
  announce: (key: Uint8Array, host: string, port: number) => Promise<number>
  /** Writes entries as if nodes at these addresses had announced themselves. */
  store: (key: Uint8Array, entries: readonly DhtEntry[]) => void
  /** Adds entries of machines that have gone: connections are refused. */
  storeDead: (key: Uint8Array, count: number) => void
  /** Adds entries of machines that take connections and never say a word. */
  storeMute: (key: Uint8Array, count: number) => Promise<void>
  stop: () => Promise<void>
}

export interface SmallDhtOptions {
  /** @default 8 */
  live?: number
  /** Nodes that others still have in their tables, although they do not answer. Each costs a search up to 2 s. */
  dead?: number
  /** The maximum number of entries that a node stores. */
  maxPeers?: number
}

export async function makeDht({ live = 8, dead = 0, maxPeers = 10_000 }: SmallDhtOptions = {}): Promise<SmallDht> {
  const open = async (host: string, bootstrap: string[] | false): Promise<Holder> => {
    const socket = withAddressFilter(createSocket('udp4'), CLOSED_OUTSIDE.mayReach)
    const node = newClient({ bootstrap, socket, maxPeers }) as Holder
    await listen(node, host)
    return node
  }
  const holders = await Promise.all(Array.from({ length: live }, async () => await open('127.0.0.1', false)))
  const gone = await Promise.all(Array.from({ length: dead }, async () => await unusedPort()))
  const known = [
    ...holders.map((node) => ({ id: node.nodeId, host: '127.0.0.1', port: node.address().port })),
    ...gone.map((port) => ({ id: randomBytes(20), host: '127.0.0.1', port }))
  ]
  for (const node of holders) for (const other of known) if (other.id !== node.nodeId) node.addNode(other)
  const nodes = known.slice(0, Math.min(3, live)).map(({ host, port }) => `${host}:${port}`)
  const mutes: Array<{ server: Server; sockets: Set<Socket> }> = []
  let hosts = 0
  /** Each entry has an address of its own, since one person can have many entries but not many addresses. */
  const newHost = (): string => `127.9.${Math.floor(++hosts / 250)}.${(hosts % 250) + 1}`

  const store: SmallDht['store'] = (key, entries) => {
    for (const node of holders) for (const entry of entries) node['_addPeer'](entry, Buffer.from(key), entry)
  }
  return {
    nodes,
    store,
    announce: async (key, host, port) => {
      const client = await open(host, nodes)
      const count = await new Promise<number>((resolve) => client.announce(key, port, (_, taken) => resolve(taken)))
      await closed(client)
      return count
    },
    storeDead: (key, count) =>
      store(
        key,
        Array.from({ length: count }, () => ({ host: newHost(), port: 9 }))
      ),
    storeMute: async (key, count) => {
      for (let i = 0; i < count; i++) {
        const sockets = new Set<Socket>()
        const server = createServer((socket) => sockets.add(socket.on('error', () => {}))).listen(0, newHost())
        await once(server, 'listening')
        mutes.push({ server, sockets })
        const { address: host, port } = server.address() as { address: string; port: number }
        store(key, [{ host, port }])
      }
    },
    stop: async () => {
      for (const { server, sockets } of mutes) {
        for (const socket of sockets) socket.destroy()
        server.close()
      }
      await Promise.all(holders.map(closed))
    }
  }
}

async function closed(node: DHT): Promise<void> {
  await new Promise<void>((resolve) => node.destroy(resolve))
}

/** A UDP port on which nobody listens any more. */
async function unusedPort(): Promise<number> {
  const socket = createSocket('udp4').bind(0, '127.0.0.1')
  await once(socket, 'listening')
  const { port } = socket.address()
  socket.close()
  return port
}
