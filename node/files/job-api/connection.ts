/**
 * A connection to a job API server. A few pipelined requests are queued. The connection is closed if there are more, or
 * if no complete request arrives in time.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/** The maximum number of queued requests. */
const MAX_QUEUED_REQUESTS = 16

/**
 * After the event loop was blocked, timers fire before pending data is read. So a connection that seems idle is closed
 * only if no data arrives for this much longer.
 */
const IDLE_GRACE_MS = 100

/** Handles a request, and resolves once all its work has ended. Never rejects. */
export type JobApiRequestHandler = (request: IncomingMessage, response: ServerResponse) => Promise<void>

/** Handles the requests of one connection sequentially. */
export class JobApiConnection {
  readonly #socket: Socket
  readonly #idleMs: number
  readonly #queue: Array<() => Promise<void>> = []
  #isBusy = false
  #timer: NodeJS.Timeout | undefined

  /** @param idleMs the connection is closed after this time without a complete request, even if it sends other data */
  constructor(socket: Socket, idleMs: number) {
    this.#socket = socket
    this.#idleMs = idleMs
    this.#waitForRequest()
    socket.once('close', () => {
      clearTimeout(this.#timer)
      this.#queue.length = 0
    })
  }

  /** Queues a request. */
  add(request: IncomingMessage, response: ServerResponse, handle: JobApiRequestHandler): void {
    if (this.#queue.length >= MAX_QUEUED_REQUESTS) return void this.#socket.destroy()
    this.#queue.push(async () => {
      const closed = new Promise<void>((resolve) => response.once('close', () => resolve()))
      await Promise.all([handle(request, response), closed])
    })
    if (!this.#isBusy) void this.#drainQueue()
  }

  async #drainQueue(): Promise<void> {
    this.#isBusy = true
    clearTimeout(this.#timer)
    for (let next = this.#queue.shift(); next !== undefined; next = this.#queue.shift()) await next()
    this.#isBusy = false
    this.#waitForRequest()
  }

  #waitForRequest(): void {
    if (this.#socket.destroyed) return
    this.#timer = setTimeout(() => {
      this.#timer = setTimeout(() => this.#socket.destroy(), IDLE_GRACE_MS)
    }, this.#idleMs)
  }
}

/** Closes a timed-out connection, unless it transfers data during the grace period. */
export function closeIfIdle(socket: Socket): void {
  const countBytes = (): number => socket.bytesRead + socket.bytesWritten
  const initialBytes = countBytes()
  // A route sets the timeout to 0 while it is waiting for something.
  setTimeout(
    () => (countBytes() === initialBytes && socket.timeout !== 0 ? socket.destroy() : undefined),
    IDLE_GRACE_MS
  )
}
