/**
 * A process at one end of a measured connection: a node, the program behind it, or its user. It gets one `PortRequest` at a time
 * over IPC, and answers with a `PortReply`.
 */
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import '../../../node/app/daemon/v8-settings.ts'
import { NO_METRICS } from '../../../node/core/events/metrics.ts'
import { PortListener } from '../../../node/app/http/forward/listener.ts'
import { createP2p } from '../../../node/network/p2p/create-p2p.ts'
import { chunks, sendAll } from '../../../node/network/p2p/frames.ts'
import { createIdentity } from '../../../node/network/p2p/identity.ts'
import { TransferClient } from '../../../node/files/transfer/client.ts'
import type { Access } from '../../../node/files/transfer/access.ts'
import { type ServerOptions, TransferServer } from '../../../node/files/transfer/server.ts'

const JOB = 'j-0123456789abcdef'
const PIECE = Buffer.alloc(64 * 1024)
/** Where a node listens that has a machine of its own. */
const PORT = 41641

/** A request to an endpoint. */
export type PortRequest =
  /** Starts a node at this address. The reply has its `self` and `addrs`. */
  | { do: 'start'; network: string; address: string }
  /** Serves ports, and `bytes` over each plain stream. */
  | { do: 'provide'; bytes: number }
  /** Forwards a port of this machine to `port` of the provider's machine. The reply has the `port` to connect to. */
  | { do: 'forward'; provider: string; addrs: string[]; port: number }
  /** Reads what comes over a plain stream. The reply has the time in `ms`. */
  | { do: 'readStream'; provider: string }
  /** Starts a program that sends `bytes` to everyone who connects. The reply has its `port`. */
  | { do: 'program'; bytes: number }
  /** Reads what comes over a port of this machine. The reply has the time in `ms`. */
  | { do: 'readPort'; port: number; bytes: number }

/** The reply of an endpoint. */
export interface PortReply {
  self?: string
  addrs?: string[]
  port?: number
  ms?: number
  error?: string
}

let node: Awaited<ReturnType<typeof createP2p>>

async function start({ network, address }: PortRequest & { do: 'start' }): Promise<PortReply> {
  const isLocal = address === '127.0.0.1'
  const listen = [`/ip4/${address}/tcp/${isLocal ? 0 : PORT}`]
  // A public address counts only once somebody else has confirmed it, or if it is announced.
  const place = isLocal ? { profile: 'testnet' as const } : { profile: 'public' as const, announce: listen }
  node = await createP2p({ network, identity: createIdentity(), listen, mdns: false, ...place })
  await node.start()
  return { self: node.self, addrs: node.addrs() }
}

function provide(bytes: number): PortReply {
  const port = async (_job: string, _attempt: number, to: number) => {
    const socket = connect(to, '127.0.0.1')
    await once(socket, 'connect')
    return socket
  }
  const access = { mayAttach: () => true } as unknown as Access
  const options = { access, port, letsIn: () => true, emit: () => {}, metrics: NO_METRICS } as unknown as ServerOptions
  const server = new TransferServer(options)
  node.handleStream(async (stream, from) => await server.serve(stream, from))
  node.handleBlobStream(async (stream) => {
    for (let left = bytes; left > 0; left -= PIECE.length) await sendAll(stream, PIECE)
    await stream.close()
  })
  return {}
}

async function forward({ provider, addrs, port }: PortRequest & { do: 'forward' }): Promise<PortReply> {
  node.learn(provider, addrs)
  const client = new TransferClient(node, {} as never, NO_METRICS)
  const openPort = async () => await client.port(provider, JOB, 1, port, AbortSignal.timeout(60_000))
  const listener = await PortListener.open({ node: { openPort }, job: JOB, port, local: 0, onRefused: console.error })
  return { port: listener.local }
}

async function readStream(provider: string): Promise<PortReply> {
  const startMs = performance.now()
  for await (const _ of chunks(await node.openBlobStream(provider)));
  return { ms: performance.now() - startMs }
}

async function startProgram(bytes: number): Promise<PortReply> {
  const server = createServer((socket) => {
    let left = bytes
    const push = (): void => {
      while (left > 0) {
        left -= PIECE.length
        if (!socket.write(PIECE)) return void socket.once('drain', push)
      }
      socket.end()
    }
    push()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { port: (server.address() as AddressInfo).port }
}

async function readPort(port: number, expected: number): Promise<PortReply> {
  const startMs = performance.now()
  const socket = connect(port, '127.0.0.1')
  let bytes = 0
  socket.on('data', (piece) => (bytes += piece.length))
  await once(socket, 'end')
  if (bytes !== expected) throw new Error(`received ${bytes} of ${expected} bytes`)
  return { ms: performance.now() - startMs }
}

async function handleRequest(order: PortRequest): Promise<PortReply> {
  switch (order.do) {
    case 'start':
      return await start(order)
    case 'provide':
      return provide(order.bytes)
    case 'forward':
      return await forward(order)
    case 'readStream':
      return await readStream(order.provider)
    case 'program':
      return await startProgram(order.bytes)
    case 'readPort':
      return await readPort(order.port, order.bytes)
  }
}

if (import.meta.main) {
  process.on('disconnect', () => process.exit(0))
  process.on('message', (order: PortRequest) => {
    void handleRequest(order)
      .catch((error: Error): PortReply => ({ error: error.message }))
      .then((reply) => process.send?.(reply))
  })
}
