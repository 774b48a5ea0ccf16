/**
 * The HTTP gateway for services. `/v1/…` is OpenAI-compatible, and the request's model selects the service. `/NAME/…`
 * forwards any path to that service. Local clients connect over loopback. Remote clients connect over the local network
 * if the owner enables it, or through their own node if they are invited. A guest is a client with its own API key,
 * rather than the owner's.
 */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Duplex } from 'node:stream'
import { settleWithin } from '../../../core/waiting.ts'
import { errorBody, type Refusal, refuse } from '../../base/api-errors.ts'
import { routeServiceRequest, NOT_FOR_GUESTS } from './ask.ts'
import { BodyMemoryBudget } from './body-room.ts'
import { type Callers, type ListenerKind, findCaller } from './callers.ts'
import type { ServiceMetrics } from '../metrics.ts'
import type { Guest } from '../guest.ts'
import {
  contextLengthOf,
  namesOf,
  NOT_READY_HEADER,
  type Served,
  servicesFor,
  normalizeUrl,
  unknownService
} from './target.ts'
import { CorsPolicy } from './web-pages.ts'

const STOPPING: Refusal = {
  status: 503,
  code: 'service_stopping',
  message: 'the service or its node is stopping or restarting; try again later',
  retryAfterMs: 5_000
}
/** How long a list of models waits for those of other nodes. */
const REFRESH_MS = 1_000
/** How long a closing gateway waits for its clients to receive that error. */
const CLOSE_MS = 1_000

/** The caller of an `ApiRoute`. */
export interface RouteCaller {
  /** The hash of the caller's API key, or '' for local clients. */
  owner: string
  guest?: Guest | undefined
}

/** Handles requests under a path that belongs to no service, such as `/v1/files`. */
export interface ApiRoute {
  /** The request handler, such as a Hono app's `fetch`. */
  answer: (request: Request, caller: RouteCaller) => Response | Promise<Response>
  /** Whether guests may use this route. They see only their own data. */
  isForGuests?: boolean
}

export interface GatewayOptions extends Callers {
  services: () => readonly Served[]
  /** Keyed by the first path segment after `/v1/`. */
  routes: ReadonlyMap<string, ApiRoute>
  metrics: ServiceMetrics
  /** Allowed CORS origins, in addition to local ones. */
  webOrigins: readonly string[]
}

export class Gateway {
  readonly #options: GatewayOptions
  readonly #cors: CorsPolicy
  readonly #bodies = new BodyMemoryBudget()
  readonly #servers: Record<ListenerKind, Server>
  /**
   * Connections from other nodes. They are tracked here because an HTTP server closes only the connections that it
   * accepted itself.
   */
  readonly #accepted = new Set<Duplex>()
  readonly #requests = new Map<ServerResponse, AbortController>()
  #isClosing = false

  constructor(options: GatewayOptions) {
    this.#options = options
    this.#cors = new CorsPolicy(options.webOrigins)
    this.#servers = {
      loopback: this.#createServer('loopback'),
      network: this.#createServer('network'),
      node: this.#createServer('node')
    }
  }

  /** @param port the previous port, so that clients can reconnect. If it is in use, a free port is chosen */
  async listen(port: number): Promise<number> {
    const server = this.#servers.loopback
    for (const candidate of new Set([port, 0])) {
      server.listen(candidate, '127.0.0.1')
      const isUp = await once(server, 'listening').then(
        () => true,
        () => false
      )
      if (isUp) break
    }
    return (server.address() as AddressInfo).port
  }

  /**
   * Listens for remote clients, which use their own API keys. Resolves with the port, or rejects if it cannot be
   * opened.
   */
  async listenOnNetwork(host: string, port: number): Promise<number> {
    await this.closeNetwork()
    const server = this.#servers.network
    server.listen(port, host)
    await once(server, 'listening')
    return (server.address() as AddressInfo).port
  }

  async closeNetwork(): Promise<void> {
    await closeServer(this.#servers.network)
  }

  /** Serves requests on a connection from another node that has already been admitted. */
  accept(connection: Duplex): void {
    this.#accepted.add(connection)
    connection.once('close', () => this.#accepted.delete(connection))
    this.#servers.node.emit('connection', connection)
  }

  /** Answers all running and waiting requests with an error. */
  async close(): Promise<void> {
    this.#isClosing = true
    await settleWithin(CLOSE_MS, this.#refuseRequests())
    for (const connection of this.#accepted) connection.destroy()
    await Promise.all(Object.values(this.#servers).map(closeServer))
  }

  async #refuseRequests(): Promise<void> {
    for (const controller of this.#requests.values()) controller.abort(STOPPING)
    await Promise.allSettled(Array.from(this.#requests.keys(), async (res) => await once(res, 'close')))
    // Destroying a connection to another node would drop the bytes that are not sent yet.
    await Promise.allSettled(Array.from(this.#accepted, async (connection) => await once(connection.end(), 'close')))
  }

  #createServer(listener: ListenerKind): Server {
    const server = createServer((req, res) => {
      this.#handleRequest(listener, req, res).catch(() => res.destroy())
    })
    // Uploads of fine-tuning files can be slow. Other bodies have their own timeout, on all listeners.
    server.requestTimeout = 0
    // Clients reuse idle connections for longer than Node's default of 5 s.
    server.keepAliveTimeout = 75_000
    return server
  }

  async #handleRequest(listener: ListenerKind, req: IncomingMessage, res: ServerResponse): Promise<void> {
    this.#cors.setHeaders(req, res)
    if (this.#cors.answer(req, res)) return
    if (this.#isClosing) return refuse(res, STOPPING)
    const controller = new AbortController()
    this.#requests.set(res, controller)
    res.on('close', () => {
      this.#requests.delete(res)
      // Do not abort after a complete response, so that the connection to the replica can be reused.
      if (!res.writableFinished) controller.abort()
    })
    const caller = await findCaller(this.#options, listener, req)
    if ('status' in caller) return refuse(res, caller)
    const { guest } = caller
    // Normalize the URL in place, because other handlers read it too.
    req.url = normalizeUrl(req.url ?? '/')
    const services = (): readonly Served[] => servicesFor(guest, this.#options.services())
    if (await this.#handleOwnPath(req, res, guest, services)) return
    const refusal = guest?.begin(controller)
    for (const [name, value] of Object.entries(guest?.limits ?? {})) res.setHeader(name, value)
    if (refusal !== undefined) return refuse(res, refusal)
    try {
      const bufferedBody = await this.#bodies.read(req, guest?.bodies, controller.signal)
      if ('status' in bufferedBody) return refuse(res, bufferedBody)
      const { metrics } = this.#options
      const { signal } = controller
      await routeServiceRequest({ req, body: bufferedBody.body, res, guest, services, metrics, signal }).finally(
        bufferedBody.release
      )
    } finally {
      guest?.end(controller)
    }
  }

  /**
   * Handles the gateway's own paths: models, metrics and API routes.
   * @returns false if the request is for a service
   */
  async #handleOwnPath(
    req: IncomingMessage,
    res: ServerResponse,
    guest: Guest | undefined,
    services: () => readonly Served[]
  ): Promise<boolean> {
    const { method, url = '' } = req
    const [, firstSegment = '', rest = ''] = /^\/v1\/([^/?]+)\/?([^?]*)/.exec(url) ?? []
    if (method === 'GET' && firstSegment === 'models') {
      await settleWithin(REFRESH_MS, Promise.all(services().map(async (each) => await each.refreshModels?.())))
      sendModels(res, services(), rest)
      return true
    }
    const route = this.#options.routes.get(firstSegment)
    const isMetrics = method === 'GET' && firstSegment === 'metrics' && rest === ''
    if (route === undefined && !isMetrics) return false
    if (guest !== undefined && route?.isForGuests !== true) refuse(res, NOT_FOR_GUESTS)
    else if (route !== undefined) await dispatchToRoute(route, { owner: guest?.record.digest ?? '', guest }, req, res)
    else {
      const { type, text } = await this.#options.metrics.text()
      res.writeHead(200, { 'content-type': type }).end(text)
    }
    return true
  }
}

/** @param encodedId the URL-encoded model ID, or '' to list all models */
function sendModels(res: ServerResponse, services: readonly Served[], encodedId: string): void {
  const notReady = services.filter(({ lacksReplicas }) => lacksReplicas === true).map(({ name }) => name)
  if (notReady.length > 0) res.setHeader(NOT_READY_HEADER, notReady.join(','))
  const modelOf = (id: string): object => {
    const length = contextLengthOf(id, services)
    // OpenAI has no such field, so clients read that of vLLM, OpenRouter, Anthropic or llama.cpp.
    const context = { max_model_len: length, context_length: length, max_input_tokens: length, meta: { n_ctx: length } }
    return { id, object: 'model', created: 0, owned_by: 'swarm', ...(length !== undefined && context) }
  }
  const names = namesOf(services)
  const id = decodeLeniently(encodedId)
  if (id !== '' && !names.includes(id)) return refuse(res, { ...unknownService(id, services), param: 'model' })
  const body = id === '' ? { object: 'list', data: names.map(modelOf) } : modelOf(id)
  res.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(body))
}

function decodeLeniently(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    // The text contains a literal percent sign.
    return text
  }
}

/** The route reads the body itself, so the gateway's size limit does not apply. */
async function dispatchToRoute(
  { answer }: ApiRoute,
  caller: RouteCaller,
  req: IncomingMessage,
  res: ServerResponse
): Promise<void> {
  const errorHandler = (error: unknown): Response => {
    const refusal = { status: 500, code: 'internal_error', message: (error as Error).message }
    return new Response(errorBody(refusal), { status: 500, headers: { 'content-type': 'application/json' } })
  }
  const route = async (request: Request): Promise<Response> => await answer(request, caller)
  const { getRequestListener } = await import('@hono/node-server')
  await getRequestListener(route, { errorHandler, overrideGlobalObjects: false })(req, res)
}

async function closeServer(server: Server): Promise<void> {
  const ended = new Promise((resolve) => server.close(resolve))
  server.closeAllConnections()
  await ended
}
