/**
 * The job API is an HTTP server of the node that listens inside a job's network namespace. Its clients are strangers'
 * programs, and their requests use the node's own memory and time, outside of the job's cgroup. So there are limits for
 * headers, connections, concurrent requests, bodies in memory and idle time, invalid requests get a 400, and nothing
 * that a client sends can end the node.
 */
import { createServer, type IncomingMessage, type Server as Http, type ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { type BodyMemory, trackBodies } from './body-memory.ts'
import { closeIfSilent, JobApiConnection } from './connection.ts'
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
  /** Gets the web requests that routes make for the job. */
  meter?: Meter | undefined
  /** Replaces some of the limits, for tests. */
  bounds?: Partial<typeof BOUNDS>
}

/** The limits of one job API server. */
const BOUNDS = {
  /** A process of a job keeps one or two connections, and a job has at most some hundreds of processes on a member. */
  connections: 512,
  /** How many requests are handled at a time. Each route also has a limit of its own. */
  requests: 384,
  /** The memory for request bodies, and the same again for responses. */
  bodyBytes: 64 * 1024 * 1024,
  /** How long a request may be queued before it gets a 503. */
  waitMs: 10_000,
  /** A connection without traffic for this long is closed, even in the middle of a request. */
  idleMs: 120_000,
  /** How long a client may go on sending a body after it was answered. */
  lingerMs: 5000
}

interface OpenRoute {
  route: JobApiRoute
  limit: Semaphore
}

/** An HTTP server for a job. Routes can be added at any time. A path without a route is a 404. */
export class JobApiServer {
  /** The prefixes of the routes that got a request. */
  readonly usedRoutes: Set<string> = new Set()
  readonly #options: JobApiOptions
  readonly #bounds: typeof BOUNDS
  readonly #routes: OpenRoute[] = []
  readonly #requests: Semaphore
  readonly #memory: BodyMemory
  readonly #http: Http
  readonly #open = new Map<Socket, JobApiConnection>()
  readonly #listeners = new Set<Server>()

  constructor(options: JobApiOptions = {}) {
    this.#options = options
    this.#bounds = { ...BOUNDS, ...options.bounds }
    const { requests, bodyBytes, idleMs } = this.#bounds
    this.#requests = new Semaphore(requests)
    this.#memory = { requests: new Semaphore(bodyBytes), responses: new Semaphore(bodyBytes) }
    this.#http = createServer({ maxHeaderSize: MAX_HEADER_BYTES, keepAliveTimeout: idleMs }, (request, response) => {
      const answer = async (): Promise<void> =>
        await metered(this.#options.meter, async () => await this.#answer(request, response))
      this.#open.get(request.socket)?.add(request, response, answer)
    })
    this.#http.timeout = idleMs
    this.#http.on('timeout', closeIfSilent)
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
   * Serves the connections of a listener. Call it as soon as the listener exists, because it accepts connections
   * already.
   */
  serve(listener: Server): void {
    const { connections, idleMs } = this.#bounds
    this.#listeners.add(listener)
    listener.on('error', () => {})
    listener.on('connection', (socket: Socket) => {
      if (this.#open.size >= connections) return refuseConnection(socket, connections)
      this.#open.set(socket, new JobApiConnection(socket, idleMs))
      socket.once('close', () => this.#open.delete(socket))
      this.#http.emit('connection', socket)
    })
  }

  /** Closes all listeners and connections. */
  close(): void {
    for (const listener of this.#listeners) listener.close()
    for (const socket of this.#open.keys()) socket.destroy()
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    request.on('error', () => {})
    response.on('error', () => {})
    // A route that pipes adds up to ten listeners to those of the job API.
    response.setMaxListeners(16)
    response.once('finish', () => {
      if (!request.complete) linger(request, this.#bounds.lingerMs)
    })
    const gone = new AbortController()
    response.once('close', () => gone.abort())
    const releaseMemory = trackBodies(request, gone.signal, this.#memory, this.#bounds.waitMs)
    using _ =
      request.method === 'PUT'
        ? setInterval(() => sendContinue(request, response), this.#bounds.idleMs / 2).unref()
        : undefined
    try {
      this.#checkBearer(request)
      const path = pathOf(request)
      const found = this.#routes.find(({ route: { prefix } }) => path === prefix || path.startsWith(`${prefix}/`))
      if (found === undefined) throw new JobApiRefusal(404, `nothing is at ${JSON.stringify(path)}`)
      this.usedRoutes.add(found.route.prefix)
      await this.#enqueue(found, gone.signal, async () => await found.route.handle(request, response))
    } catch (error) {
      this.#refuse(request, response, error)
    } finally {
      releaseMemory()
    }
  }

  /**
   * Does `work` within the limits of the route and of the job API. The route's limit comes first, so that requests that
   * wait for one route do not block the others.
   */
  async #enqueue({ limit, route }: OpenRoute, gone: AbortSignal, work: () => Promise<void>): Promise<void> {
    const { waitMs } = this.#bounds
    if (!(await limit.acquire(1, waitMs, gone))) throw tooMany(limit, `to ${route.prefix}`)
    if (!(await this.#requests.acquire(1, waitMs, gone))) {
      limit.release()
      throw tooMany(this.#requests, 'to this job API')
    }
    try {
      await work()
    } finally {
      limit.release()
      this.#requests.release()
    }
  }

  #checkBearer({ headers }: IncomingMessage): void {
    const { bearer } = this.#options
    if (bearer === undefined) return
    const token = bearer()
    if (token === undefined || headers.authorization !== `Bearer ${token}`)
      throw new JobApiRefusal(401, 'this job API only serves the nodes of this attempt')
  }

  #refuse(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    const known = error instanceof JobApiRefusal
    if (!known) this.#options.onError?.((request.url ?? '').slice(0, 200), error)
    if (response.headersSent) return void response.destroy()
    if (known && error.status === 503) response.setHeader('retry-after', '1')
    reply(response, known ? error.status : 500, {
      error: known ? error.message : 'the node failed to handle the request'
    })
  }
}

/**
 * Sends "100 Continue" while a body is being processed, because that can take longer than a connection may be silent.
 * Otherwise the sender would think that the connection is lost and send everything again. Python's and most other
 * clients ignore this status before a response.
 */
function sendContinue(request: IncomingMessage, response: ServerResponse): void {
  if (request.complete && !response.headersSent && !response.destroyed) response.writeContinue()
}

/**
 * Reads and discards the rest of a body that was answered early. Most clients read the response only after they have
 * sent everything, and would lose it if the connection were closed (RFC 9112, section 9.6).
 */
function linger(request: IncomingMessage, ms: number): void {
  const timer = setTimeout(() => request.destroy(), ms).unref()
  request.once('close', () => clearTimeout(timer))
  request.unpipe().resume()
}

function tooMany({ capacity }: Semaphore, where: string): JobApiRefusal {
  return new JobApiRefusal(503, `${capacity} requests ${where} are in progress on this member; try again in a moment`)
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
