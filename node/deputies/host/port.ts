/** The port of this machine on which one deputy's services accept API keys. The host reads nothing of its traffic. */
import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { join } from '../../files/transfer/bridge.ts'
import { errorBody } from '../../workloads/base/api-errors.ts'

/** Anybody can open these, so they do not count towards the connections of invited guests. */
export const MAX_PORT_CONNECTIONS = 256
/** How long a client may keep its half of a connection that the deputy has ended. */
const LINGER_MS = 2000
const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: MINUTE_MS }

export class DeputyPort {
  readonly address: string
  readonly port: number
  readonly #server: Server
  readonly #sockets = new Set<Socket>()

  /** @param connect opens a stream to the deputy */
  constructor(address: string, port: number, connect: () => Promise<Duplex>) {
    this.address = address
    this.port = port
    this.#server = createServer(SOCKET_OPTIONS, (socket) => void this.#serve(socket, connect))
    this.#server.maxConnections = MAX_PORT_CONNECTIONS
    // A connection that cannot be accepted must not end the node.
    this.#server.on('error', () => {})
  }

  /** @throws Error if the port is in use, or the address is not this machine's */
  async listen(): Promise<void> {
    await once(this.#server.listen(this.port, this.address), 'listening')
  }

  /** Also ends the open connections. */
  close(): void {
    this.#server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  async #serve(socket: Socket, connect: () => Promise<Duplex>): Promise<void> {
    this.#sockets.add(socket.on('error', () => {}).once('close', () => this.#sockets.delete(socket)))
    socket.once('finish', () => setTimeout(() => socket.destroy(), LINGER_MS).unref())
    try {
      await join(socket, await connect())
    } catch (error) {
      const body = errorBody({ status: 503, code: 'not_ready', message: (error as Error).message })
      const headers = `content-type: application/json\r\ncontent-length: ${Buffer.byteLength(body)}\r\nconnection: close`
      socket.resume().end(`HTTP/1.1 503 Service Unavailable\r\n${headers}\r\n\r\n${body}`)
    }
  }
}
