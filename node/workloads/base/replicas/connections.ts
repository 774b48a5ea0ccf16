/** HTTP connections to the port of a replica. Each is a stream through its provider's node, and is used again. */
import { Agent, type ClientRequest, type IncomingMessage, request, type RequestOptions } from 'node:http'
import type { Duplex } from 'node:stream'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { Semaphore } from '../../../core/semaphore.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { ReplicaSetPlan } from './plan.ts'

/** The longest wait for a connection to a replica that was ready before. Others may wait in line for as long as this works. */
const CONNECT_MS = 5_000
/**
 * The same if another replica could answer. Only the connection has to be there by then: how long the program takes to answer says
 * nothing about whether it is still there.
 */
const HURRIED_CONNECT_MS = 1_000
/** Connections that are opened at the same time. A provider refuses more than 16, among them those for logs. */
const MAX_OPENING = 12
/** Idle connections that are kept. A burst opens more, and they close after it. */
const MAX_IDLE = 32

type Plan = Pick<ReplicaSetPlan, 'port' | 'job'>

/** What a request to a replica needs. */
export interface Asked {
  method: string
  path: string
  headers: Record<string, string | string[]>
  body: Buffer
  signal: AbortSignal
  /** Whether another replica could answer, so that nothing is gained by waiting until a lost one is back. */
  hasOthers?: boolean | undefined
}

/** The connections to one HTTP server, each a stream through another node. */
export class Connections {
  readonly #agent: ReplicaAgent

  /** @param waitMs how long one connection may take to open */
  constructor(connect: () => Promise<Duplex>, waitMs = CONNECT_MS) {
    this.#agent = new ReplicaAgent(connect, waitMs)
  }

  /** To the program of a replica. If each of its providers runs the program, that of rank 0 answers for all. */
  static toReplica(node: Pick<SwarmNode, 'openPort'>, job: JobId, { port, job: { needs, split } }: Plan): Connections {
    const rank = needs.perNode || split !== undefined ? 0 : undefined
    return new Connections(async () => await node.openPort(job, { port, rank, waitMs: CONNECT_MS }))
  }

  /** Resolves with the head of the answer. Its body has to be read or destroyed. */
  async ask(asked: Asked): Promise<IncomingMessage> {
    for (;;) {
      try {
        return await this.#send(asked)
      } catch (error) {
        if (!(error instanceof StaleConnection) || asked.signal.aborted) throw error
        // The node on the other side is gone. To connect to it again takes seconds, and mostly fails.
        if (asked.hasOthers === true && !isCut(error.cause)) throw error.cause
        // Many servers close idle connections after a few seconds, sometimes just when the next request comes.
        // The others are as old. A new one tells whether the program cannot cope with this request.
        this.#agent.closeIdle()
      }
    }
  }

  /** Whether the server still takes connections. */
  async isThere(): Promise<boolean> {
    try {
      const stream = await this.#agent.open()
      stream.on('error', () => {})
      stream.destroy()
      return true
    } catch (error) {
      return isFull(error)
    }
  }

  close(): void {
    this.#agent.destroy()
  }

  /** Calls `giveUp` if no connection opens for a request. One that waits in line behind others that do is left alone. */
  #hurry(sent: ClientRequest, giveUp: () => void): void {
    let before = this.#agent.opened
    const look = (): void => {
      if (this.#agent.opened === before) return giveUp()
      before = this.#agent.opened
      timer.refresh()
    }
    const timer = setTimeout(look, HURRIED_CONNECT_MS)
    for (const event of ['socket', 'close']) sent.once(event, () => clearTimeout(timer))
  }

  async #send({ method, path, headers, body, signal, hasOthers }: Asked): Promise<IncomingMessage> {
    const length = body.length > 0 || method === 'POST' ? { 'content-length': String(body.length) } : {}
    const sent = request({ agent: this.#agent, method, path, headers: { ...headers, ...length } })
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    const giveUp = (why: string): void => {
      // While there is no connection yet, Node says nothing of this.
      reject(new Error(why))
      sent.destroy()
    }
    follow(signal, sent, () => giveUp('the request was aborted'))
    if (hasOthers === true && !sent.reusedSocket) this.#hurry(sent, () => giveUp('the connection timed out'))
    let answer: IncomingMessage | undefined
    sent.on('response', (response) => {
      answer = response
      resolve(response)
    })
    sent.on('error', (error) => {
      // Without a length, Node takes any end of the connection for the end of the answer.
      answer?.destroy(error)
      reject(sent.reusedSocket ? new StaleConnection(error.message, { cause: error }) : error)
    })
    sent.on('upgrade', (_, socket) => {
      socket.destroy()
      reject(new Error('it switched protocols without an upgrade request'))
    })
    sent.end(body)
    return await promise
  }
}

/** Whether the provider lets this node open no more connections. Those that are open go on. */
export function isFull(error: unknown): boolean {
  return codeOf(error) === TransferErrorCode.busy
}

/** Whether the provider lets nobody into its jobs: its owner forbids it, or its version of Swarm cannot do it. */
export function isShut(error: unknown): boolean {
  const code = codeOf(error)
  return code === TransferErrorCode.noAttach || code === TransferErrorCode.badRequest
}

/** Whether the provider itself cannot be reached. Its node may be gone, or only its line. */
export function isAway(error: unknown): boolean {
  if (!(error instanceof NodeError) || error.code !== NodeErrorCode.noPort || error.cause === undefined) return false
  // Without a code, it did not answer in time.
  return (codeOf(error) ?? TransferErrorCode.unreachable) === TransferErrorCode.unreachable
}

/** Whether there was a connection, and the program ended it or sent no HTTP. */
export function isCut(error: unknown): boolean {
  return /^(?:ECONNRESET$|HPE_)/.test((error as NodeJS.ErrnoException).code ?? '')
}

function codeOf(error: unknown): TransferErrorCode | undefined {
  const { cause } = error as Error
  return cause instanceof TransferError ? cause.code : undefined
}

/** A connection that was used before did not carry the next request. */
class StaleConnection extends Error {}

class ReplicaAgent extends Agent {
  readonly #connect: () => Promise<Duplex>
  readonly #opening = new Semaphore(MAX_OPENING)
  readonly #ended = new AbortController()
  readonly #waitMs: number
  /** How many connections there have been. */
  opened = 0

  constructor(connect: () => Promise<Duplex>, waitMs: number) {
    super({ keepAlive: true, maxFreeSockets: MAX_IDLE })
    this.#connect = connect
    this.#waitMs = waitMs
  }

  override destroy(): void {
    this.#ended.abort()
    super.destroy()
  }

  closeIdle(): void {
    for (const socket of Object.values(this.freeSockets).flat()) socket?.destroy()
  }

  async open(): Promise<Duplex> {
    // In a burst of requests the last ones wait long, which is no fault as long as others are connected meanwhile.
    for (let before = -1; !(await this.#opening.acquire(1, this.#waitMs, this.#ended.signal)); before = this.opened)
      if (before === this.opened || this.#ended.signal.aborted)
        throw new Error('it did not accept the connection in time')
    try {
      const stream = await this.#connect()
      this.opened += 1
      return stream
    } finally {
      this.#opening.release()
    }
  }

  override createConnection(_: RequestOptions, done?: (error: Error | null, stream: Duplex) => void): undefined {
    this.open().then(
      (stream) => done?.(null, asSocket(stream)),
      (error: unknown) => done?.(error as Error, undefined as unknown as Duplex)
    )
    return undefined
  }
}

/** Calls `stop` when the signal aborts before the request is over. Node's own option `signal` takes longer. */
function follow(signal: AbortSignal, sent: ClientRequest, stop: () => void): void {
  if (signal.aborted) return stop()
  signal.addEventListener('abort', stop, { once: true })
  sent.once('close', () => signal.removeEventListener('abort', stop))
}

/** Node's agent calls these methods of a socket. They mean nothing for a stream between two nodes. */
function asSocket(stream: Duplex): Duplex {
  const same = (): Duplex => stream
  // Node takes its own listener away before the last error can come, and that would end this process.
  stream.on('error', () => {})
  // A program that closes an idle connection ends one direction. What is then written to the other one is never answered.
  stream.allowHalfOpen = false
  return Object.assign(stream, { setKeepAlive: same, setNoDelay: same, setTimeout: same, ref: same, unref: same })
}
