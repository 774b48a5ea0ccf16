/**
 * The process at one end of a measured TCP stream, in a network namespace. It handles requests over IPC. `{ listen:
 * address }` opens a server and replies with `{ port }`. The server measures each connection, closes it and replies
 * with `{ mbits }`. `{ send: address, port }` sends until the other end closes the connection, and replies with `{
 * closed }`.
 */
import { createServer, connect, type Socket } from 'node:net'

/**
 * `warmMs` lets a stream reach full speed before it is measured for `measureMs`. A TCP handshake through a tunnel takes
 * 1 ms.
 */
const TIMING = { warmMs: 100, measureMs: 250 }
const CHUNK = Buffer.alloc(256 * 1024)

export type Timing = typeof TIMING

/** A request to one end. */
export type TrafficRequest = { listen: string; timing?: Timing } | { send: string; port: number }

/** A reply of one end. */
export interface TrafficReply {
  port?: number
  /** Rate at which the receiver got the payload, in Mbit/s. */
  mbits?: number
  closed?: true
  error?: string
}

function reply(message: TrafficReply): void {
  process.send?.(message)
}

function listen(address: string, timing = TIMING): void {
  const server = createServer((socket) => measure(socket, timing)).listen(0, address, () => {
    const boundAddress = server.address()
    reply({ port: typeof boundAddress === 'object' ? boundAddress?.port : undefined })
  })
  server.on('error', (error) => reply({ error: error.message }))
}

/** Measures the rate from the first chunk after the warm-up to the last one before the end. */
function measure(socket: Socket, { warmMs, measureMs }: Timing): void {
  const connectedAt = performance.now()
  let measureStartAt: number | undefined
  let bytes = 0
  socket.on('error', () => {})
  socket.on('data', (chunk) => {
    const now = performance.now()
    if (now - connectedAt < warmMs) return
    if (measureStartAt === undefined) {
      measureStartAt = now
      return
    }
    bytes += chunk.length
    if (now - measureStartAt < measureMs) return
    socket.removeAllListeners('data').destroy()
    reply({ mbits: (bytes * 8) / 1000 / (now - measureStartAt) })
  })
}

function send(address: string, port: number): void {
  const socket = connect(port, address)
  const push = (): void => {
    while (!socket.destroyed && socket.write(CHUNK)) {}
  }
  socket.on('connect', push).on('drain', push)
  socket.on('error', () => {})
  socket.on('close', () => reply({ closed: true }))
}

if (import.meta.main) {
  process.on('disconnect', () => process.exit(0))
  process.on('message', (request: TrafficRequest) => {
    if ('listen' in request) listen(request.listen, request.timing)
    else send(request.send, request.port)
  })
}
