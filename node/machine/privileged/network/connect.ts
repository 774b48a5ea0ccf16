/**
 * Opens connections and listeners inside a job's network namespace. A small Node process without capabilities runs in
 * the namespace, connects or listens there, and passes the socket back. No data flows through it, so a connection
 * carries 1,300 MB/s. The process starts with the first call, which takes 37 ms, and exits with its node, when the IPC
 * channel closes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { nsenterNetworkArgs, type Names } from '../names.ts'

/**
 * The connect timeout. The first packets over the mesh can be lost, and WireGuard retries a handshake only after 5 s.
 * The helper counts one-second ticks, so its own startup and CPU starvation do not use up the timeout.
 */
const CONNECT_SECONDS = 15

/**
 * Source code of the helper process. It pauses each socket before connecting and never reads from it, so no byte is
 * lost in the transfer. It closes its copy of a listener after sending it, so that every connection goes to the node.
 */
const HELPER_SOURCE = `
const net = require('node:net')
process.on('disconnect', () => process.exit(0)).on('SIGTERM', () => {})
const failed = (id) => (error) => process.send({ id, error: error.code })
process.on('message', ({ id, port, host, from, listen }) => {
  if (!listen) {
    const socket = new net.Socket()
    socket.pause()
    let seconds = 0
    const clock = setInterval(() => ++seconds > ${CONNECT_SECONDS} && socket.destroy({ code: 'ETIMEDOUT' }), 1000)
    socket.once('error', failed(id)).once('close', () => clearInterval(clock))
    return socket.connect({ port, host, localAddress: from }, () => {
      clearInterval(clock)
      process.send({ id }, socket)
    })
  }
  const server = net.createServer((socket) => socket.destroy())
  server.once('error', failed(id))
  server.listen({ port, host, exclusive: true }, () => process.send({ id }, server, () => server.close()))
})`

/** A socket that the helper is to open. */
interface SocketRequest {
  host: string
  port: number
  from?: string
  listen: boolean
}

/**
 * One job's helper process and the sockets that it has passed back. The namespace exists as long as one of them is
 * open.
 */
export class Connector {
  readonly #child: ChildProcess
  /** Pending requests to the helper, keyed by id. */
  readonly #pending = new Map<number, PromiseWithResolvers<Socket | Server>>()
  readonly #ended = Promise.withResolvers<void>()
  readonly #openHandles = new Set<Socket | Server>()
  #lastId = 0
  #isEnded = false

  constructor(names: Names) {
    const dropPrivileges = ['--pdeathsig=KILL', '--no-new-privs', '--inh-caps=-all', '--bounding-set=-all', '--']
    // Run Node through /proc, because its binary may have been replaced or removed since this process started.
    using cleanup = new DisposableStack()
    const exeFd = cleanup.adopt(openSync('/proc/self/exe', 'r'), closeSync)
    // From inside a user namespace, this process's links in /proc cannot be followed.
    const file = names.userNamespaces === undefined ? `/proc/${process.pid}/exe` : '/proc/self/fd/4'
    const nodeArgv = [file, '--disable-sigusr1', '--input-type=commonjs', '-e', HELPER_SOURCE]
    const argv = [...nsenterNetworkArgs(names), '--', tool('setpriv'), ...dropPrivileges, ...nodeArgv]
    const stdio = ['ignore', 'ignore', 'ignore', 'ipc', exeFd] as const
    this.#child = spawn(tool('nsenter'), argv, { cwd: '/', env: {}, detached: true, stdio: [...stdio] })
    const onEnd = (): void => {
      this.#isEnded = true
      for (const { reject } of this.#pending.values()) reject(new Error('the helper in the namespace ended'))
      this.#ended.resolve()
    }
    this.#child.once('exit', onEnd).once('error', onEnd)
    this.#child.on('message', (message, handle) =>
      this.#onResponse(message as { id: number; error?: string }, handle as Socket | Server | undefined)
    )
    this.#child.unref()
    this.#child.channel?.unref()
  }

  /** True once the helper has exited, so that a new one is needed. The sockets that it passed back keep working. */
  get isEnded(): boolean {
    return this.#isEnded
  }

  /**
   * Opens a connection from within the namespace. Rejects with `connect-failed`. The error's cause has the system's
   * code.
   */
  async connect(port: number, host = '127.0.0.1', from?: string): Promise<Socket> {
    return (await this.#request({ host, port, from, listen: false })) as Socket
  }

  /** Listens on an address of the namespace. Rejects with `listen-failed`. */
  async listen(host: string, port: number): Promise<Server> {
    return (await this.#request({ host, port, listen: true })) as Server
  }

  /** Kills the helper, waits for it, and closes all its sockets. Idempotent. */
  async close(): Promise<void> {
    this.#child.ref()
    this.#child.kill('SIGKILL')
    await this.#ended.promise
    for (const handle of this.#openHandles) close(handle)
    this.#openHandles.clear()
  }

  async #request(request: SocketRequest): Promise<Socket | Server> {
    const id = ++this.#lastId
    const response = Promise.withResolvers<Socket | Server>()
    this.#pending.set(id, response)
    using _ = new AwakeTimer(() => response.reject(new Error('no answer')), HELPER_TIMEOUT_MS)
    this.#child.send({ id, ...request }, (error) => {
      if (error !== null) response.reject(error)
    })
    try {
      return await response.promise
    } catch (cause) {
      const detail = `${request.host} port ${request.port} inside the job: ${(cause as Error).message}`
      if (request.listen) throw new PrivilegedError('listen-failed', `cannot listen on ${detail}`, cause)
      throw new PrivilegedError('connect-failed', `nothing accepted a connection to ${detail}`, cause)
    } finally {
      this.#pending.delete(id)
    }
  }

  #onResponse({ id, error }: { id: number; error?: string }, handle: Socket | Server | undefined): void {
    const pending = this.#pending.get(id)
    if (handle !== undefined) this.#track(handle)
    if (pending === undefined) close(handle)
    else if (handle !== undefined) pending.resolve(handle)
    else pending.reject(Object.assign(new Error(error ?? 'no socket came'), { code: error }))
  }

  /** Remembers a socket while it is open, and the connections of a listener too. */
  #track(handle: Socket | Server): void {
    this.#openHandles.add(handle)
    handle.once('close', () => this.#openHandles.delete(handle))
    if (!('destroy' in handle)) handle.on('connection', (socket: Socket) => this.#track(socket))
  }
}

function close(handle: Socket | Server | undefined): void {
  if (handle === undefined) return
  if ('destroy' in handle) handle.destroy()
  else handle.close()
}
