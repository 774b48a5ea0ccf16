/** A confined node's connection to its monitor. */
import { Server, Socket, type SocketConstructorOpts } from 'node:net'
import { PrivilegedError } from '../../error.ts'
import { type Answer, encodeRequest, type Request, REQUEST_FD, type SentSocket, unpack } from './wire.ts'

export type Listeners = Record<string, (...args: never[]) => void>

/** Calls have no deadline here: each verb has its own, and the node ends with its monitor. */
export class Connection {
  /** The callbacks of requests, by their ids. */
  readonly listeners: Map<number, Listeners> = new Map()
  readonly #requests = new Socket({ fd: REQUEST_FD, readable: false }).unref()
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>()
  readonly #handles = new Map<number | undefined, unknown>()
  #lastId = 0
  #awaited = 0

  constructor() {
    // The jobs have died with the monitor. They must recover as after a crash, and not be reported as failed.
    const die = (): void => void process.kill(process.pid, 'SIGKILL')
    this.#requests.on('error', die)
    process.on('disconnect', die)
    process.on('message', (message, handle) => this.#onAnswer(unpack(message) as Answer, handle))
    process.channel?.unref()
  }

  call<T = void>(verb: string, ...args: unknown[]): Promise<T> {
    return this.start<T>({ verb, args }).result
  }

  /** @param listeners stay until the call fails, or the caller deletes them */
  start<T = void>(request: Omit<Request, 'id'>, listeners?: Listeners): { id: number; result: Promise<T> } {
    const id = ++this.#lastId
    const answer = Promise.withResolvers<unknown>()
    try {
      this.#requests.write(encodeRequest({ ...request, id }))
      this.#pending.set(id, answer)
      if (listeners !== undefined) this.listeners.set(id, listeners)
    } catch (cause) {
      answer.reject(new PrivilegedError('bad-argument', `${request.verb}: ${(cause as Error).message}`, cause))
    }
    return { id, result: this.keepAlive(answer.promise as Promise<T>) }
  }

  /** An idle connection does not keep the process from ending. */
  async keepAlive<T>(until: Promise<T>): Promise<T> {
    if (this.#awaited++ === 0) process.channel?.ref()
    try {
      return await until
    } finally {
      if (--this.#awaited === 0) process.channel?.unref()
    }
  }

  takeSocket({ handle, head }: SentSocket, options: SocketConstructorOpts = {}): Socket {
    const socket = new Socket({ ...options, handle: this.#take(handle) } as SocketConstructorOpts)
    if (head.length > 0) socket.unshift(head)
    return socket
  }

  takeServer(handle: number | undefined): Server {
    return new Server().listen(this.#take(handle))
  }

  #take(id: number | undefined): unknown {
    const handle = this.#handles.get(id)
    if (this.#handles.delete(id)) return handle
    throw new PrivilegedError('tool-failed', 'a socket of the monitor has not arrived; check the limit of open files')
  }

  #onAnswer(answer: Answer, handle: unknown): void {
    const { id } = answer
    if (answer.type === 'handle') return void this.#handles.set(id, handle)
    if (answer.type === 'event') return this.listeners.get(id)?.[answer.event]?.(...(answer.args as never[]))
    const pending = this.#pending.get(id)
    this.#pending.delete(id)
    if (answer.type === 'result') return pending?.resolve(answer.value)
    this.listeners.delete(id)
    pending?.reject(new PrivilegedError(answer.code, answer.message))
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
