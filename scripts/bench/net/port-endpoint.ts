/**
 * A process at one end of a measured connection: a node, the server program behind a forwarded port, or its client. It
 * receives one `PortRequest` at a time over IPC, and responds with a `PortReply`.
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
const ZERO_CHUNK = Buffer.alloc(64 * 1024)
/** The listen port of a node that has its own host. */
const PORT = 41641

/** A request to an endpoint. */
export type PortRequest =
  /** Starts a node at this address. The reply has its `self` and `addrs`. */
  | { do: 'start'; network: string; address: string }
  /** Acts as a provider: serves port forwarding, and sends `bytes` bytes on each plain libp2p stream. */
  | { do: 'provide'; bytes: number }
  /** Forwards a port of this machine to `port` of the provider's machine. The reply has the `port` to connect to. */
  | { do: 'forward'; provider: string; addrs: string[]; port: number }
  /** Reads a plain libp2p stream to its end. The reply has the time in `ms`. */
  | { do: 'readStream'; provider: string }
  /** Starts a TCP server that sends `bytes` bytes to each client. The reply has its `port`. */
  | { do: 'program'; bytes: number }
  /** Reads from a local port until the connection ends. The reply has the time in `ms`. */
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
  // A node uses a public address only if a peer has confirmed it, or if it is set in `announce`.
  const addressOptions = isLocal ? { profile: 'testnet' as const } : { profile: 'public' as const, announce: listen }
  node = await createP2p({ network, identity: createIdentity(), listen, mdns: false, ...addressOptions })
  await node.start()
  return { self: node.self, addrs: node.addrs() }
}

function provide(bytes: number): PortReply {
  // Opens a connection to a job's port. Here that is simply a local port.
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
    for (let bytesLeft = bytes; bytesLeft > 0; bytesLeft -= ZERO_CHUNK.length) await sendAll(stream, ZERO_CHUNK)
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
    let bytesLeft = bytes
    const push = (): void => {
      while (bytesLeft > 0) {
        bytesLeft -= ZERO_CHUNK.length
        if (!socket.write(ZERO_CHUNK)) return void socket.once('drain', push)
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
  socket.on('data', (chunk) => (bytes += chunk.length))
  await once(socket, 'end')
  if (bytes !== expected) throw new Error(`received ${bytes} of ${expected} bytes`)
  return { ms: performance.now() - startMs }
}

async function handleRequest(request: PortRequest): Promise<PortReply> {
  switch (request.do) {
    case 'start':
      return await start(request)
    case 'provide':
      return provide(request.bytes)
    case 'forward':
      return await forward(request)
    case 'readStream':
      return await readStream(request.provider)
    case 'program':
      return await startProgram(request.bytes)
    case 'readPort':
      return await readPort(request.port, request.bytes)
  }
}

if (import.meta.main) {
  process.on('disconnect', () => process.exit(0))
  process.on('message', (request: PortRequest) => {
    void handleRequest(request)
      .catch((error: Error): PortReply => ({ error: error.message }))
      .then((reply) => process.send?.(reply))
  })
}
