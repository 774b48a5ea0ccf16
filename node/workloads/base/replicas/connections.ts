/** A pool of keep-alive HTTP connections to a replica. Each is a stream through its provider's node. */
import { Agent, type ClientRequest, type IncomingMessage, request, type RequestOptions } from 'node:http'
import type { Duplex } from 'node:stream'
import { errorsWith } from '../../../../protocol/errors.ts'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { Semaphore } from '../../../core/semaphore.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { TransferError, TransferErrorCode } from '../../../files/transfer/errors.ts'
import type { ReplicaSetPlan } from './plan.ts'

/**
 * The connect timeout for a replica that has been ready before. Queued attempts keep waiting as long as other
 * connections succeed.
 */
const CONNECT_MS = 5_000
/**
 * The connect timeout if another replica could serve the request. It covers only the connection, because the program's
 * response time does not show whether it is alive.
 */
const FAILOVER_CONNECT_MS = 1_000
/** The limit on concurrent connection attempts. A provider refuses more than 16, including those for logs. */
const MAX_OPENING = 12
/** The limit on idle connections. A burst opens more, which are closed afterwards. */
const MAX_IDLE = 32
/** Surplus connections stay this long, since responses arrive in groups and the next requests follow at once. */
const SURPLUS_MS = 1_000

type Plan = Pick<ReplicaSetPlan, 'port' | 'job'>
export type PortNode = Pick<SwarmNode, 'openPort' | 'unattestedMembers'>

/** An HTTP request to a replica. */
export interface ReplicaRequest {
  method: string
  path: string
  headers: Record<string, string | string[]>
  body: Buffer
  signal: AbortSignal
  /** Whether another replica could serve the request. If so, there is no point in waiting for a lost one to return. */
  hasOthers?: boolean | undefined
}

/** The connections to one HTTP server, each a stream through another node. */
export class Connections {
  readonly #agent: ReplicaAgent
  readonly #check: () => void

  /**
   * @param waitMs the connect timeout
   * @param check throws if the server must get nothing
   */
  constructor(connect: () => Promise<Duplex>, waitMs = CONNECT_MS, check = (): void => {}) {
    this.#check = check
    this.#agent = new ReplicaAgent(connect, waitMs)
  }

  /** Creates the pool for a replica. If the program runs on each of its providers, rank 0 serves all requests. */
  static toReplica(node: PortNode, job: JobId, { port, job: { needs, split } }: Plan): Connections {
    const rank = needs.perNode || split !== undefined ? 0 : undefined
    const check = (): void => checkAttested(node, job)
    const connect = async (): Promise<Duplex> => {
      // A request can wait long for its turn to connect.
      check()
      return await node.openPort(job, { port, rank, waitMs: CONNECT_MS })
    }
    return new Connections(connect, CONNECT_MS, check)
  }

  /** Sends a request, and resolves once the response headers arrive. The caller must read or destroy the body. */
  async ask(replicaRequest: ReplicaRequest): Promise<IncomingMessage> {
    for (;;) {
      this.#check()
      try {
        return await this.#send(replicaRequest)
      } catch (error) {
        if (!(error instanceof StaleConnection) || replicaRequest.signal.aborted) throw error
        // The provider's node is gone. Reconnecting takes seconds, and usually fails.
        if (replicaRequest.hasOthers === true && !isConnectionBrokenError(error.cause)) throw error.cause
        // Many servers close idle connections after a few seconds, sometimes just as the next request arrives. The
        // other idle connections are equally old, so retry on a new one. If that fails too, the request itself is the
        // cause.
        this.#agent.closeIdle()
      }
    }
  }

  /** Whether the server still accepts connections. */
  async isThere(): Promise<boolean> {
    try {
      const stream = await this.#agent.open()
      stream.on('error', () => {})
      stream.destroy()
      return true
    } catch (error) {
      return isConnectionLimitError(error)
    }
  }

  close(): void {
    this.#agent.destroy()
  }

  /**
   * Calls `giveUp` if a request gets no connection in time. The timeout is extended as long as other connections are
   * being opened.
   */
  #limitConnectTime(outgoing: ClientRequest, giveUp: () => void): void {
    let lastOpenedCount = this.#agent.openedCount
    const checkProgress = (): void => {
      if (this.#agent.openedCount === lastOpenedCount) return giveUp()
      lastOpenedCount = this.#agent.openedCount
      timer.refresh()
    }
    const timer = setTimeout(checkProgress, FAILOVER_CONNECT_MS)
    for (const event of ['socket', 'close']) outgoing.once(event, () => clearTimeout(timer))
  }

  async #send({ method, path, headers, body, signal, hasOthers }: ReplicaRequest): Promise<IncomingMessage> {
    const length = body.length > 0 || method === 'POST' ? { 'content-length': String(body.length) } : {}
    const outgoing = request({ agent: this.#agent, method, path, headers: { ...headers, ...length } })
    const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
    const giveUp = (why: string): void => {
      // Node.js emits no error for a request that is destroyed before it has a socket.
      reject(new Error(why))
      outgoing.destroy()
    }
    onAbort(signal, outgoing, () => giveUp('the request was aborted'))
    if (hasOthers === true && !outgoing.reusedSocket)
      this.#limitConnectTime(outgoing, () => giveUp('the connection timed out'))
    let activeResponse: IncomingMessage | undefined
    outgoing.on('response', (response) => {
      activeResponse = response
      resolve(response)
    })
    outgoing.on('error', (error) => {
      // Without a content length, Node.js would treat the broken connection as the normal end of the response.
      activeResponse?.destroy(error)
      reject(outgoing.reusedSocket ? new StaleConnection(error.message, { cause: error }) : error)
    })
    outgoing.on('upgrade', (_, socket) => {
      socket.destroy()
      reject(new Error('it switched protocols without an upgrade request'))
    })
    outgoing.end(body)
    return await promise
  }
}

export class UnattestedError extends errorsWith('UnattestedError', 'ERR_ATTESTATION') {
  /** False if the verdict has merely expired. */
  readonly isRevoked: boolean

  constructor(machine: string, isRevoked: boolean) {
    super(`${machine} is no longer attested (see \`swarm attest\`)`)
    this.isRevoked = isRevoked
  }
}

/** Everything for a replica or a map's worker passes this check first. @throws UnattestedError */
export function checkAttested(node: PortNode, job: JobId): void {
  const [member] = node.unattestedMembers(job)
  if (member !== undefined) throw new UnattestedError(member.name, member.isRevoked)
}

/** Whether the provider's limit on connections from this node is reached. Open connections keep working. */
export function isConnectionLimitError(error: unknown): boolean {
  return codeOf(error) === TransferErrorCode.busy
}

/** Whether the provider refuses all connections into its jobs, because its owner forbids them. */
export function isAttachRefusedError(error: unknown): boolean {
  return codeOf(error) === TransferErrorCode.noAttach
}

/** Whether the provider itself is unreachable. Its node may be down, or only its network link. */
export function isProviderUnreachableError(error: unknown): boolean {
  if (!(error instanceof NodeError) || error.code !== NodeErrorCode.noPort || error.cause === undefined) return false
  // An error without a code is a timeout.
  return (codeOf(error) ?? TransferErrorCode.unreachable) === TransferErrorCode.unreachable
}

/** Whether a connection was established, but the program reset it or sent invalid HTTP. */
export function isConnectionBrokenError(error: unknown): boolean {
  return /^(?:ECONNRESET$|HPE_)/.test((error as NodeJS.ErrnoException).code ?? '')
}

function codeOf(error: unknown): TransferErrorCode | undefined {
  const { cause } = error as Error
  return cause instanceof TransferError ? cause.code : undefined
}

/** A request failed on a reused connection. */
class StaleConnection extends Error {}

class ReplicaAgent extends Agent {
  readonly #connect: () => Promise<Duplex>
  readonly #opening = new Semaphore(MAX_OPENING)
  readonly #ended = new AbortController()
  readonly #waitMs: number
  #surplusTimer: NodeJS.Timeout | undefined
  /** The total number of connections opened so far. */
  openedCount = 0

  constructor(connect: () => Promise<Duplex>, waitMs: number) {
    super({ keepAlive: true })
    this.#connect = connect
    this.#waitMs = waitMs
    this.on('free', () => (this.#surplusTimer ??= setTimeout(() => this.#closeSurplus(), SURPLUS_MS).unref()))
  }

  override destroy(): void {
    this.#ended.abort()
    clearTimeout(this.#surplusTimer)
    super.destroy()
  }

  closeIdle(): void {
    for (const socket of Object.values(this.freeSockets).flat()) socket?.destroy()
  }

  /** Closes those that have been idle longest. */
  #closeSurplus(): void {
    this.#surplusTimer = undefined
    for (const socket of Object.values(this.freeSockets).flat().slice(0, -MAX_IDLE)) socket?.destroy()
  }

  async open(): Promise<Duplex> {
    // In a burst, the last requests wait a long time. That is not an error as long as other connections are opened
    // meanwhile.
    for (
      let lastOpenedCount = -1;
      !(await this.#opening.acquire(1, this.#waitMs, this.#ended.signal));
      lastOpenedCount = this.openedCount
    )
      if (lastOpenedCount === this.openedCount || this.#ended.signal.aborted)
        throw new Error('it did not accept the connection in time')
    try {
      const stream = await this.#connect()
      this.openedCount += 1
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

/** Calls `stop` if the signal aborts before the request has closed. Node.js's built-in `signal` option is slower. */
function onAbort(signal: AbortSignal, outgoing: ClientRequest, stop: () => void): void {
  if (signal.aborted) return stop()
  signal.addEventListener('abort', stop, { once: true })
  outgoing.once('close', () => signal.removeEventListener('abort', stop))
}

/** Adds the socket methods that Node.js's HTTP agent calls, as no-ops. */
function asSocket(stream: Duplex): Duplex {
  const returnStream = (): Duplex => stream
  // Node.js removes its own listener before the last error can occur, and an unhandled error would crash the process.
  stream.on('error', () => {})
  // A program that closes an idle connection only half-closes the stream. A request written to it afterwards would
  // never get a response.
  stream.allowHalfOpen = false
  return Object.assign(stream, {
    setKeepAlive: returnStream,
    setNoDelay: returnStream,
    setTimeout: returnStream,
    ref: returnStream,
    unref: returnStream
  })
}
