/**
 * The job API is an HTTP server that the node runs inside a job's network namespace. Its clients are untrusted
 * programs, and their requests use the node's own memory and CPU time, outside the job's cgroup. So headers,
 * connections, concurrent requests, buffered bodies and idle time are all limited, invalid requests get a 400, and no
 * input can crash the node.
 */
import { createServer, type IncomingMessage, type Server as Http, type ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type BodyMemory, trackBodies } from './body-memory.ts'
import { closeIfIdle, JobApiConnection } from './connection.ts'
import { Semaphore } from '../../core/semaphore.ts'
import { JobApiRefusal, type JobApiRoute, pathOf, reply } from './route.ts'
import { type Meter, metered } from '../../core/usage/web-meter.ts'

const MAX_ROUTE_REQUESTS = 32
const MAX_HEADER_BYTES = 16 * 1024

/** Options of `JobApiServer`. */
export interface JobApiOptions {
  /** The token that every request needs as `authorization: Bearer …`. By default none. */
  bearer?: () => string | undefined
  /** Called with unexpected errors of routes, for the event log. */
  onError?: (path: string, error: unknown) => void
  /** Meters the web requests that routes make on behalf of the job. */
  meter?: Meter | undefined
  /** Overrides some of the limits, for tests. */
  bounds?: Partial<typeof DEFAULT_LIMITS>
}

/** The limits of one job API server. */
const DEFAULT_LIMITS = {
  /**
   * Each of a job's processes keeps one or two connections, and a job has at most a few hundred processes on a member.
   */
  connections: 512,
  /** Maximum concurrent requests. Each route also has its own limit. */
  requests: 384,
  /** The memory limit for request bodies. Responses have a separate limit of the same size. */
  bodyBytes: 64 * 1024 * 1024,
  /** How long a request may be queued before it gets a 503. */
  waitMs: 10_000,
  /** A connection without traffic for this long is closed, even in the middle of a request. */
  idleMs: 120_000,
  /** How long a client may keep sending a body after the response was sent. */
  lingerMs: 5000
}

interface RegisteredRoute {
  route: JobApiRoute
  limit: Semaphore
}

/** An HTTP server for a job. Routes can be added at any time. A path without a route is a 404. */
export class JobApiServer {
  /** The prefixes of the routes that got a request. */
  readonly usedRoutes: Set<string> = new Set()
  readonly #options: JobApiOptions
  readonly #limits: typeof DEFAULT_LIMITS
  readonly #routes: RegisteredRoute[] = []
  readonly #requestSlots: Semaphore
  readonly #memory: BodyMemory
  readonly #http: Http
  readonly #connections = new Map<Socket, JobApiConnection>()
  readonly #listeners = new Set<Server>()

  constructor(options: JobApiOptions = {}) {
    this.#options = options
    this.#limits = { ...DEFAULT_LIMITS, ...options.bounds }
    const { requests, bodyBytes, idleMs } = this.#limits
    this.#requestSlots = new Semaphore(requests)
    this.#memory = { requests: new Semaphore(bodyBytes), responses: new Semaphore(bodyBytes) }
    this.#http = createServer({ maxHeaderSize: MAX_HEADER_BYTES, keepAliveTimeout: idleMs }, (request, response) => {
      const handle = async (): Promise<void> =>
        await metered(this.#options.meter, async () => await this.#handleRequest(request, response))
      this.#connections.get(request.socket)?.add(request, response, handle)
    })
    this.#http.timeout = idleMs
    this.#http.on('timeout', closeIfIdle)
    this.#http.on('clientError', refuseInvalid)
    this.#http.on('upgrade', (_: IncomingMessage, socket: Duplex) => void socket.destroy())
    this.#http.on('connect', (_: IncomingMessage, socket: Duplex) => void socket.destroy())
  }

  /** Adds a route. */
  add(route: JobApiRoute): this {
    this.#routes.push({ route, limit: new Semaphore(route.maxRequests ?? MAX_ROUTE_REQUESTS) })
    this.#routes.sort((a, b) => b.route.prefix.length - a.route.prefix.length)
    return this
  }

  /**
   * Serves the connections of a listener. Call it as soon as the listener exists, because it is already accepting
   * connections.
   */
  serve(listener: Server): void {
    const { connections, idleMs } = this.#limits
    this.#listeners.add(listener)
    listener.on('error', () => {})
    listener.on('connection', (socket: Socket) => {
      if (this.#connections.size >= connections) return refuseConnection(socket, connections)
      this.#connections.set(socket, new JobApiConnection(socket, idleMs))
      socket.once('close', () => this.#connections.delete(socket))
      this.#http.emit('connection', socket)
    })
  }

  /** Closes all listeners and connections. */
  close(): void {
    for (const listener of this.#listeners) listener.close()
    for (const socket of this.#connections.keys()) socket.destroy()
  }

  async #handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    request.on('error', () => {})
    response.on('error', () => {})
    // A route that pipes a stream adds up to ten listeners to the server's own.
    response.setMaxListeners(16)
    response.once('finish', () => {
      if (!request.complete) linger(request, this.#limits.lingerMs)
    })
    const clientGone = new AbortController()
    response.once('close', () => clientGone.abort())
    const releaseMemory = trackBodies(request, clientGone.signal, this.#memory, this.#limits.waitMs)
    using _ =
      request.method === 'PUT'
        ? setInterval(() => sendContinue(request, response), this.#limits.idleMs / 2).unref()
        : undefined
    try {
      this.#checkBearer(request)
      const path = pathOf(request)
      const matched = this.#routes.find(({ route: { prefix } }) => path === prefix || path.startsWith(`${prefix}/`))
      if (matched === undefined) throw new JobApiRefusal(404, `nothing is at ${JSON.stringify(path)}`)
      this.usedRoutes.add(matched.route.prefix)
      await this.#enqueue(matched, clientGone.signal, async () => await matched.route.handle(request, response))
    } catch (error) {
      this.#sendError(request, response, error)
    } finally {
      releaseMemory()
    }
  }

  /**
   * Runs `work` within the concurrency limits of the route and of the server. The route's slot is acquired first, so
   * that requests queued for one route do not block the others.
   */
  async #enqueue({ limit, route }: RegisteredRoute, clientGone: AbortSignal, work: () => Promise<void>): Promise<void> {
    const { waitMs } = this.#limits
    if (!(await limit.acquire(1, waitMs, clientGone))) throw tooManyRequestsError(limit, `to ${route.prefix}`)
    if (!(await this.#requestSlots.acquire(1, waitMs, clientGone))) {
      limit.release()
      throw tooManyRequestsError(this.#requestSlots, 'to this job API')
    }
    try {
      await work()
    } finally {
      limit.release()
      this.#requestSlots.release()
    }
  }

  #checkBearer({ headers }: IncomingMessage): void {
    const { bearer } = this.#options
    if (bearer === undefined) return
    const token = bearer()
    if (token === undefined || headers.authorization !== `Bearer ${token}`)
      throw new JobApiRefusal(401, 'this job API only serves the nodes of this attempt')
  }

  #sendError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    const isRefusal = error instanceof JobApiRefusal
    if (!isRefusal) this.#options.onError?.((request.url ?? '').slice(0, 200), error)
    if (response.headersSent) return void response.destroy()
    if (isRefusal && error.status === 503) response.setHeader('retry-after', '1')
    reply(response, isRefusal ? error.status : 500, {
      error: isRefusal ? error.message : 'the node failed to handle the request'
    })
  }
}

/**
 * Sends "100 Continue" as a keep-alive while a body is processed, which can take longer than the idle timeout.
 * Otherwise the client would assume that the connection is lost and resend everything. Python and most other clients
 * ignore this interim status.
 */
function sendContinue(request: IncomingMessage, response: ServerResponse): void {
  if (request.complete && !response.headersSent && !response.destroyed) response.writeContinue()
}

/**
 * Drains the rest of a request body after an early response. Most clients read the response only after they have sent
 * everything, and would lose it if the connection were closed (RFC 9112, section 9.6).
 */
function linger(request: IncomingMessage, ms: number): void {
  const timer = setTimeout(() => request.destroy(), ms).unref()
  request.once('close', () => clearTimeout(timer))
  request.unpipe().resume()
}

function tooManyRequestsError({ capacity }: Semaphore, scope: string): JobApiRefusal {
  return new JobApiRefusal(503, `${capacity} requests ${scope} are in progress on this member; try again in a moment`)
}

function refuseInvalid(_: Error, socket: Duplex): void {
  socket.on('error', () => {})
  if (socket.writable) socket.end('HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: 0\r\n\r\n')
  else socket.destroy()
}

/** Sends the reason and closes the connection without waiting until the client reads it. */
function refuseConnection(socket: Socket, connections: number): void {
  const body = JSON.stringify({
    error: `this job API already has ${connections} connections; close some, or try again`
  })
  const head = `HTTP/1.1 503 Service Unavailable\r\nconnection: close\r\nretry-after: 1\r\ncontent-length: ${body.length}`
  socket.on('error', () => {})
  socket.end(`${head}\r\ncontent-type: application/json\r\n\r\n${body}`, () => socket.destroy())
}
