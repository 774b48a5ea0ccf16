/**
 * Opens connections and listeners inside a job's network namespace. A small Node process without any capability lives
 * in the namespace, connects or listens there, and hands the socket over. No data passes through it, so a connection
 * carries 1,300 MB/s. The process starts with the first call, which takes 37 ms, and ends with its node, when the IPC
 * channel closes.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import type { Server, Socket } from 'node:net'
import { AwakeTimer, HELPER_MS } from '../host/awake.ts'
import { tool } from '../host/command.ts'
import { PrivilegedError } from '../error.ts'
import { inNetwork, type Names } from '../names.ts'

/**
 * How long a connection may take. The first packets over the mesh can be lost, and WireGuard repeats a handshake only
 * after 5 s. The helper counts these seconds one by one, so neither its start nor a time without the CPU uses them up.
 */
const CONNECT_SECONDS = 15

/**
 * The program of the process in the namespace. It never reads from a connection, which is paused before it opens, so no
 * byte is lost when it is handed over. It closes its own copy of a listener once the other one is on its way, so that
 * every connection goes to the node.
 */
const HELPER = `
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
 * The helper of one job and the sockets that it has handed over. The namespace exists as long as one of them is open.
 */
export class Connector {
  readonly #child: ChildProcess
  /** Requests that the helper has not answered yet. */
  readonly #pending = new Map<number, PromiseWithResolvers<Socket | Server>>()
  readonly #ended = Promise.withResolvers<void>()
  readonly #open = new Set<Socket | Server>()
  #lastId = 0
  #isEnded = false

  constructor(names: Names) {
    const powerless = ['--pdeathsig=KILL', '--no-new-privs', '--inh-caps=-all', '--bounding-set=-all', '--']
    // The file of this program may have been replaced or removed since it started.
    using opened = new DisposableStack()
    const program = opened.adopt(openSync('/proc/self/exe', 'r'), closeSync)
    // From inside a user namespace, this process's links in /proc cannot be followed.
    const file = names.userNamespaces === undefined ? `/proc/${process.pid}/exe` : '/proc/self/fd/4'
    const node = [file, '--disable-sigusr1', '--input-type=commonjs', '-e', HELPER]
    const argv = [...inNetwork(names), '--', tool('setpriv'), ...powerless, ...node]
    const stdio = ['ignore', 'ignore', 'ignore', 'ipc', program] as const
    this.#child = spawn(tool('nsenter'), argv, { cwd: '/', env: {}, detached: true, stdio: [...stdio] })
    const onEnd = (): void => {
      this.#isEnded = true
      for (const { reject } of this.#pending.values()) reject(new Error('the helper in the namespace ended'))
      this.#ended.resolve()
    }
    this.#child.once('exit', onEnd).once('error', onEnd)
    this.#child.on('message', (message, handle) =>
      this.#onAnswer(message as { id: number; error?: string }, handle as Socket | Server | undefined)
    )
    this.#child.unref()
    this.#child.channel?.unref()
  }

  /** True once the helper has ended, so that a new one is needed. The sockets that it handed over keep working. */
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

  /** Ends the helper, waits for it, and closes all sockets that it handed over. Idempotent. */
  async close(): Promise<void> {
    this.#child.ref()
    this.#child.kill('SIGKILL')
    await this.#ended.promise
    for (const handle of this.#open) close(handle)
    this.#open.clear()
  }

  async #request(request: SocketRequest): Promise<Socket | Server> {
    const id = ++this.#lastId
    const answer = Promise.withResolvers<Socket | Server>()
    this.#pending.set(id, answer)
    using _ = new AwakeTimer(() => answer.reject(new Error('no answer')), HELPER_MS)
    this.#child.send({ id, ...request }, (error) => {
      if (error !== null) answer.reject(error)
    })
    try {
      return await answer.promise
    } catch (cause) {
      const place = `${request.host} port ${request.port} inside the job: ${(cause as Error).message}`
      if (request.listen) throw new PrivilegedError('listen-failed', `cannot listen on ${place}`, cause)
      throw new PrivilegedError('connect-failed', `nothing accepted a connection to ${place}`, cause)
    } finally {
      this.#pending.delete(id)
    }
  }

  #onAnswer({ id, error }: { id: number; error?: string }, handle: Socket | Server | undefined): void {
    const pending = this.#pending.get(id)
    if (handle !== undefined) this.#track(handle)
    if (pending === undefined) close(handle)
    else if (handle !== undefined) pending.resolve(handle)
    else pending.reject(Object.assign(new Error(error ?? 'no socket came'), { code: error }))
  }

  /** Remembers a socket while it is open, and the connections of a listener too. */
  #track(handle: Socket | Server): void {
    this.#open.add(handle)
    handle.once('close', () => this.#open.delete(handle))
    if (!('destroy' in handle)) handle.on('connection', (socket: Socket) => this.#track(socket))
  }
}

function close(handle: Socket | Server | undefined): void {
  if (handle === undefined) return
  if ('destroy' in handle) handle.destroy()
  else handle.close()
}
