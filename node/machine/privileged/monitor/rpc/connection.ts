/** A confined node's RPC connection to its monitor, the root process that performs privileged operations for it. */
import { Server, Socket, type SocketConstructorOpts } from 'node:net'
import { PrivilegedError } from '../../error.ts'
import { type MonitorResponse, encodeRequest, type Request, REQUEST_FD, type SentSocket, unpack } from './wire.ts'

export type Listeners = Record<string, (...args: never[]) => void>

/** Calls have no timeout here: each privileged operation ("verb") has its own, and the node dies with its monitor. */
export class Connection {
  /** Event listeners, keyed by request id. */
  readonly listeners: Map<number, Listeners> = new Map()
  readonly #requests = new Socket({ fd: REQUEST_FD, readable: false }).unref()
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>()
  readonly #handles = new Map<number | undefined, unknown>()
  #lastId = 0
  #refCount = 0

  constructor() {
    // The jobs died with the monitor. Crash too, so that they go through crash recovery instead of being reported as
    // failed.
    const die = (): void => void process.kill(process.pid, 'SIGKILL')
    this.#requests.on('error', die)
    process.on('disconnect', die)
    process.on('message', (message, handle) => this.#onResponse(unpack(message) as MonitorResponse, handle))
    process.channel?.unref()
  }

  call<T = void>(verb: string, ...args: unknown[]): Promise<T> {
    return this.start<T>({ verb, args }).result
  }

  /** @param listeners stay registered until the call fails, or the caller deletes them */
  start<T = void>(request: Omit<Request, 'id'>, listeners?: Listeners): { id: number; result: Promise<T> } {
    const id = ++this.#lastId
    const response = Promise.withResolvers<unknown>()
    try {
      this.#requests.write(encodeRequest({ ...request, id }))
      this.#pending.set(id, response)
      if (listeners !== undefined) this.listeners.set(id, listeners)
    } catch (cause) {
      response.reject(new PrivilegedError('bad-argument', `${request.verb}: ${(cause as Error).message}`, cause))
    }
    return { id, result: this.keepAlive(response.promise as Promise<T>) }
  }

  /** Keeps the process alive until the promise settles. An idle connection does not keep it alive. */
  async keepAlive<T>(promise: Promise<T>): Promise<T> {
    if (this.#refCount++ === 0) process.channel?.ref()
    try {
      return await promise
    } finally {
      if (--this.#refCount === 0) process.channel?.unref()
    }
  }

  takeSocket({ handle, head }: SentSocket, options: SocketConstructorOpts = {}): Socket {
    const socket = new Socket({ ...options, handle: this.#takeHandle(handle) } as SocketConstructorOpts)
    if (head.length > 0) socket.unshift(head)
    return socket
  }

  takeServer(handle: number | undefined): Server {
    return new Server().listen(this.#takeHandle(handle))
  }

  #takeHandle(id: number | undefined): unknown {
    const handle = this.#handles.get(id)
    if (this.#handles.delete(id)) return handle
    throw new PrivilegedError('tool-failed', 'a socket of the monitor has not arrived; check the limit of open files')
  }

  #onResponse(response: MonitorResponse, handle: unknown): void {
    const { id } = response
    if (response.type === 'handle') return void this.#handles.set(id, handle)
    if (response.type === 'event') return this.listeners.get(id)?.[response.event]?.(...(response.args as never[]))
    const pending = this.#pending.get(id)
    this.#pending.delete(id)
    if (response.type === 'result') return pending?.resolve(response.value)
    this.listeners.delete(id)
    pending?.reject(new PrivilegedError(response.code, response.message))
  }
}

let connection: Connection | undefined

/** Only for a process that a monitor has started. */
export function monitorConnection(): Connection {
  if (connection === undefined && process.channel === undefined)
    throw new PrivilegedError('missing-ability', 'this process has no monitor; start the node with: sudo swarm start')
  connection ??= new Connection()
  return connection
}
