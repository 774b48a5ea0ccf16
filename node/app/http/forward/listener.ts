/** Listens on loopback and connects whoever comes with a port inside a running job. */
import { createServer, type Server, type Socket } from 'node:net'
import type { AddressInfo } from 'node:net'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { join } from '../../../files/transfer/bridge.ts'

/** A port of this machine that leads into a job. */
export interface Forward {
  /** The port inside the job. */
  port: number
  /** See `PortTarget`. */
  rank?: number | undefined
  /** The port of this machine. Default: the same number. 0 means any free one. */
  local?: number | undefined
}

/** What a listener needs. */
export interface ListenerOptions extends Forward {
  node: Pick<SwarmNode, 'openPort'>
  job: JobId
  /** Called if a connection cannot be made, but not again for the same reason until one succeeds. */
  onRefused: (reason: string) => void
}

const HOST = '127.0.0.1'
/** Codes of ports that another process has or that only root may take. Any other port does as well. */
const NOT_FREE = ['EADDRINUSE', 'EACCES']

/** One open port. `open` makes it. */
export class PortListener {
  /** Where it listens. */
  readonly local: number
  #server: Server
  #options: ListenerOptions
  #sockets = new Set<Socket>()
  #closed = new AbortController()
  #lastReason = ''

  private constructor(server: Server, options: ListenerOptions) {
    this.#server = server
    this.#options = options
    this.local = (server.address() as AddressInfo).port
    server.on('connection', (socket: Socket) => void this.#serve(socket))
  }

  /** Takes another free port if the wanted one is taken. */
  static async open(options: ListenerOptions): Promise<PortListener> {
    const { port, local = port } = options
    const server = await listen(local).catch(async (error: NodeJS.ErrnoException) => {
      if (local === 0 || !NOT_FREE.includes(error.code ?? '')) throw error
      return await listen(0)
    })
    return new PortListener(server, options)
  }

  async #serve(socket: Socket): Promise<void> {
    const { node, job, port, rank, onRefused } = this.#options
    const left = new AbortController()
    this.#sockets.add(socket)
    socket.setNoDelay(true)
    socket.on('error', () => {})
    socket.once('close', () => {
      this.#sockets.delete(socket)
      left.abort(new Error('the client disconnected'))
    })
    try {
      const signal = AbortSignal.any([left.signal, this.#closed.signal])
      const remote = await node.openPort(job, { port, rank, signal })
      this.#lastReason = ''
      await join(remote, socket)
    } catch (error) {
      socket.resetAndDestroy()
      const reason = error instanceof Error ? error.message : String(error)
      if (left.signal.aborted || this.#closed.signal.aborted || reason === this.#lastReason) return
      this.#lastReason = reason
      onRefused(reason)
    }
  }

  /** Ends all connections too. */
  async close(): Promise<void> {
    this.#closed.abort(new Error('the port is no longer forwarded'))
    const closed = new Promise((resolve) => this.#server.close(resolve))
    for (const socket of this.#sockets) socket.resetAndDestroy()
    await closed
  }
}

async function listen(port: number): Promise<Server> {
  const server = createServer({ allowHalfOpen: true })
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  // This stays: a connection that cannot be accepted later is an error too, and must not end the node.
  server.on('error', reject)
  server.listen(port, HOST, resolve)
  await promise
  return server
}
