/**
 * The node's loopback sockets for one job. They talk only to processes of the job's user or the node's user, and close
 * with the job.
 */
import { once } from 'node:events'
import { Server, type ServerOpts, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { getSystemErrorName } from 'node:util'
import { AwakeTimer } from '../host/awake.ts'
import { ipNumber } from './addresses.ts'
import type { Addon } from './build.ts'

/** The connect timeout. On loopback, only a listener with a full backlog makes a connection wait. */
const CONNECT_TIMEOUT_MS = 15_000
const BACKLOG = 4096

export function systemError(code: string): NodeJS.ErrnoException {
  return Object.assign(new Error(code), { code })
}

/** Node has no public API for a socket's descriptor. */
function descriptorOf(socket: Socket): number {
  return (Reflect.get(socket, '_handle') as { fd: number } | null)?.fd ?? -1
}

/** A server that emits 'connection' only for sockets that `admit` accepts. */
class GuardedServer extends Server {
  readonly #acceptsSocket: (socket: Socket) => boolean

  constructor(options: ServerOpts, acceptsSocket: (socket: Socket) => boolean) {
    super(options)
    this.#acceptsSocket = acceptsSocket
  }

  override emit(event: string, ...args: unknown[]): boolean {
    return (event !== 'connection' || this.#acceptsSocket(args[0] as Socket)) && super.emit(event, ...args)
  }
}

export class JobSockets {
  readonly #addon: Addon
  readonly #uids: [job: number, node: number]
  /** The file in which the job's own connections are registered, to tell them from those of other users. */
  readonly #ledgerFd: number
  readonly #openHandles = new Set<Duplex | Server>()
  #isClosed = false

  constructor(addon: Addon, uid: number, ledgerFd: number) {
    this.#addon = addon
    this.#uids = [uid, process.geteuid?.() ?? uid]
    this.#ledgerFd = ledgerFd
  }

  checkOpen(): void {
    if (this.#isClosed) throw systemError('ENETDOWN')
  }

  isListening(address: string, port: number): boolean {
    const family = this.#addon.findListener(...this.#uids, ipNumber(address), port)
    if (family < 0) throw systemError(getSystemErrorName(family))
    return family > 0
  }

  async listen(host: string, port: number, options: ServerOpts = {}): Promise<Server> {
    const server = new GuardedServer({ noDelay: true, ...options }, (socket) => {
      this.track(socket)
      const isOwn = this.#addon.isOwnConnection(...this.#uids, this.#ledgerFd, descriptorOf(socket)) === 1
      if (!isOwn) this.cut(socket)
      return isOwn
    })
    await once(server.listen({ host, port, backlog: BACKLOG, exclusive: true }), 'listening')
    this.track(server)
    this.checkOpen()
    return server
  }

  /** The returned socket starts flowing once it has a reader. */
  async connect(host: string, port: number, localAddress?: string): Promise<Socket> {
    this.checkOpen()
    const socket = new Socket().setNoDelay()
    this.track(socket)
    using _ = new AwakeTimer(() => socket.destroy(systemError('ETIMEDOUT')), CONNECT_TIMEOUT_MS)
    await once(socket.connect({ host, port, ...(localAddress === undefined ? {} : { localAddress }) }), 'connect')
    this.checkOpen()
    const fd = descriptorOf(socket)
    const result = this.#addon.registerConnection(...this.#uids, this.#ledgerFd, fd, ipNumber(host), port)
    if (result === 1) return socket
    this.cut(socket)
    throw systemError(result < 0 ? getSystemErrorName(result) : 'ECONNREFUSED')
  }

  /** Makes closing the socket send a reset until it has been ended gracefully, even if the node is killed. */
  resetUnlessEnded(socket: Socket): void {
    this.#addon.resetOnClose(descriptorOf(socket), 1)
    socket.prependOnceListener('finish', () => this.#addon.resetOnClose(descriptorOf(socket), 0))
  }

  /** Resets a connection, so that its other end gets an error. */
  cut(stream: Duplex): void {
    if (stream instanceof Socket) this.#addon.resetOnClose(descriptorOf(stream), 1)
    stream.destroy(systemError('ECONNRESET'))
  }

  /** Registers a stream or server to be closed with the job. */
  track(handle: Duplex | Server): void {
    this.#openHandles.add(handle)
    handle.once('close', () => this.#openHandles.delete(handle))
    handle.on('error', () => {})
    if (handle instanceof Socket) this.#reportResets(handle)
    if (this.#isClosed) this.close()
  }

  close(): void {
    this.#isClosed = true
    for (const handle of this.#openHandles) {
      if (handle instanceof Server) handle.close()
      else this.cut(handle)
    }
    this.#openHandles.clear()
  }

  /** Turns hidden resets into errors: libuv reports a reset that arrives together with data as a normal EOF. */
  #reportResets(socket: Socket): void {
    const push = socket.push.bind(socket)
    socket.push = (chunk: unknown, encoding) => {
      const error = chunk === null ? this.#addon.takeError(descriptorOf(socket)) : 0
      // EPIPE means that the reset came after a genuine EOF.
      if (error === 0 || getSystemErrorName(-error) === 'EPIPE') return push(chunk, encoding)
      this.cut(socket)
      return false
    }
  }
}
