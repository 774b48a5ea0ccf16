/**
 * A connection to a job API server. If a client sends further requests before the first is answered (pipelining), a few
 * of them are queued. A connection with more of them is closed, and so is one without a complete request for
 * too long.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

/** How many requests can wait behind the one that is being answered. */
const MAX_WAITING = 16

/**
 * After this process was blocked, its timers fire before it reads pending data. So a connection that seems to be idle
 * is closed only if no data arrives for this much longer.
 */
const IDLE_GRACE_MS = 100

/** Answers a request, and resolves once everything for it has ended. Never rejects. */
export type Answer = (request: IncomingMessage, response: ServerResponse) => Promise<void>

/** Answers the requests of one connection one after the other. */
export class JobApiConnection {
  readonly #socket: Socket
  readonly #idleMs: number
  readonly #waiting: Array<() => Promise<void>> = []
  #isBusy = false
  #timer: NodeJS.Timeout | undefined

  /** @param idleMs the connection is closed after this time without a complete request, whatever it sends meanwhile */
  constructor(socket: Socket, idleMs: number) {
    this.#socket = socket
    this.#idleMs = idleMs
    this.#waitForRequest()
    socket.once('close', () => {
      clearTimeout(this.#timer)
      this.#waiting.length = 0
    })
  }

  /** Answers a request, after those before it. */
  add(request: IncomingMessage, response: ServerResponse, answer: Answer): void {
    if (this.#waiting.length >= MAX_WAITING) return void this.#socket.destroy()
    this.#waiting.push(async () => {
      const closed = new Promise<void>((resolve) => response.once('close', () => resolve()))
      await Promise.all([answer(request, response), closed])
    })
    if (!this.#isBusy) void this.#answerAll()
  }

  async #answerAll(): Promise<void> {
    this.#isBusy = true
    clearTimeout(this.#timer)
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) await next()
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

/** Closes a connection on which nothing was sent or received for too long. */
export function closeIfSilent(socket: Socket): void {
  const countBytes = (): number => socket.bytesRead + socket.bytesWritten
  const before = countBytes()
  // A route that has to wait itself sets the limit to 0 meanwhile.
  setTimeout(() => (countBytes() === before && socket.timeout !== 0 ? socket.destroy() : undefined), IDLE_GRACE_MS)
}
