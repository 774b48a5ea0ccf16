/** Listens on loopback, and forwards its user's connections to a port inside a running job. */
import { createServer, type Server, type Socket } from 'node:net'
import type { AddressInfo } from 'node:net'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { join } from '../../../files/transfer/bridge.ts'
import { callerEnv } from '../../../core/caller-env.ts'
import { CAN_FIND_CLIENT_USER, clientUid } from './client-user.ts'

/** A mapping from a local port to a port in a job. */
export interface Forward {
  /** The port inside the job. */
  port: number
  /** The rank of the member to connect to. See `PortTarget`. */
  rank?: number | undefined
  /** The local port. Default: the same number as `port`. 0 means any free port. */
  local?: number | undefined
}

export interface ListenerOptions extends Forward {
  node: Pick<SwarmNode, 'openPort'>
  job: JobId
  /** Called when a connection fails. The same reason is not reported again until a connection succeeds. */
  onRefused: (reason: string) => void
}

const HOST = '127.0.0.1'
/** Errors for a port that is in use or privileged. The listener then falls back to any free port. */
const PORT_UNAVAILABLE_CODES = ['EADDRINUSE', 'EACCES']

/** One forwarded port. Create it with `open`. */
export class PortListener {
  /** The local port that it listens on. */
  readonly local: number
  #server: Server
  #options: ListenerOptions
  #sockets = new Set<Socket>()
  #closed = new AbortController()
  #lastReason = ''
  /** After `sudo swarm job forward`, the browser still runs as the user who typed that. */
  #allowedUids = [0, process.geteuid?.(), Number(callerEnv()['SUDO_UID'])]

  private constructor(server: Server, options: ListenerOptions) {
    this.#server = server
    this.#options = options
    this.local = (server.address() as AddressInfo).port
    server.on('connection', (socket: Socket) => void this.#serve(socket))
  }

  /** Falls back to a free port if the requested one is unavailable. */
  static async open(options: ListenerOptions): Promise<PortListener> {
    const { port, local = port } = options
    const server = await listen(local).catch(async (error: NodeJS.ErrnoException) => {
      if (local === 0 || !PORT_UNAVAILABLE_CODES.includes(error.code ?? '')) throw error
      return await listen(0)
    })
    return new PortListener(server, options)
  }

  async #serve(socket: Socket): Promise<void> {
    const { node, job, port, rank, onRefused } = this.#options
    const disconnected = new AbortController()
    this.#sockets.add(socket)
    socket.setNoDelay(true)
    socket.on('error', () => {})
    socket.once('close', () => {
      this.#sockets.delete(socket)
      disconnected.abort(new Error('the client disconnected'))
    })
    try {
      if (CAN_FIND_CLIENT_USER) await this.#checkUser(socket)
      const signal = AbortSignal.any([disconnected.signal, this.#closed.signal])
      const remote = await node.openPort(job, { port, rank, signal })
      this.#lastReason = ''
      await join(remote, socket)
    } catch (error) {
      socket.resetAndDestroy()
      const reason = error instanceof Error ? error.message : String(error)
      if (disconnected.signal.aborted || this.#closed.signal.aborted || reason === this.#lastReason) return
      this.#lastReason = reason
      onRefused(reason)
    }
  }

  /** A job's servers rarely ask for a password, and every user of this machine can reach loopback. */
  async #checkUser(socket: Socket): Promise<void> {
    const uid = await clientUid(socket)
    if (uid === undefined) throw new Error('refused a connection that was closed before its user was known')
    if (!this.#allowedUids.includes(uid))
      throw new Error(`refused a connection from another user (uid ${uid}): this port serves only you`)
  }

  /** Also closes all connections. */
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
  // Keep this error handler attached: a later accept failure also emits 'error', and must not crash the node.
  server.on('error', reject)
  server.listen(port, HOST, resolve)
  await promise
  return server
}
