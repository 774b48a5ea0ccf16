/**
 * Answers requests to services. `/v1/…` speaks OpenAI's API, and the model in a request tells the service. `/NAME/…` passes any
 * path to that service. Programs of this machine come in on loopback. Others come through the local network if the owner opens
 * it, or through their own node if they are invited.
 */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Duplex } from 'node:stream'
import { errorBody, refuse } from '../../base/api-errors.ts'
import { ask, NOT_FOR_GUESTS } from './ask.ts'
import { BodyRoom } from './body-room.ts'
import { type Callers, type ListenerKind, findCaller } from './callers.ts'
import type { ServiceMetrics } from '../metrics.ts'
import type { Guest } from '../guest.ts'
import { namesOf, type Served, servicesFor, tidied, unknownService } from './target.ts'
import { WebPages } from './web-pages.ts'

/** Who uses a path that belongs to no service. */
export interface Asker {
  /** Of the key: its checksum, or '' for programs of this machine. */
  owner: string
  guest?: Guest | undefined
}

/** Answers requests below a path that belongs to no service, such as `/v1/files`. */
export interface ApiRoute {
  /** A hono app's `fetch` is one. */
  answer: (request: Request, asker: Asker) => Response | Promise<Response>
  /** Whether other people may use it, who then see only what is theirs. */
  isForGuests?: boolean
}

export interface GatewayOptions extends Callers {
  services: () => readonly Served[]
  /** By the first part of their paths after `/v1/`. */
  routes: ReadonlyMap<string, ApiRoute>
  metrics: ServiceMetrics
  /** Of web pages that may ask, besides those of this machine. */
  webOrigins: readonly string[]
}

export class Gateway {
  readonly #options: GatewayOptions
  readonly #pages: WebPages
  readonly #bodies = new BodyRoom()
  readonly #servers: Record<ListenerKind, Server>
  /** Node closes only connections that it has opened. */
  readonly #accepted = new Set<Duplex>()

  constructor(options: GatewayOptions) {
    this.#options = options
    this.#pages = new WebPages(options.webOrigins)
    this.#servers = {
      loopback: this.#createServer('loopback'),
      network: this.#createServer('network'),
      node: this.#createServer('node')
    }
  }

  /** @param port the port of earlier, so that clients find it again. If it is taken, another one is used */
  async listen(port: number): Promise<number> {
    const server = this.#servers.loopback
    for (const tried of new Set([port, 0])) {
      server.listen(tried, '127.0.0.1')
      const isUp = await once(server, 'listening').then(
        () => true,
        () => false
      )
      if (isUp) break
    }
    return (server.address() as AddressInfo).port
  }

  /** Lets programs of other machines in, with keys of their own. Resolves with the port. Rejects if it cannot be opened. */
  async listenOnNetwork(host: string, port: number): Promise<number> {
    await this.closeNetwork()
    const server = this.#servers.network
    server.listen(port, host)
    await once(server, 'listening')
    return (server.address() as AddressInfo).port
  }

  async closeNetwork(): Promise<void> {
    await closed(this.#servers.network)
  }

  /** Takes requests from a connection to another node, which was let in before. */
  accept(connection: Duplex): void {
    this.#accepted.add(connection)
    connection.once('close', () => this.#accepted.delete(connection))
    this.#servers.node.emit('connection', connection)
  }

  async close(): Promise<void> {
    for (const connection of this.#accepted) connection.destroy()
    await Promise.all(Object.values(this.#servers).map(closed))
  }

  #createServer(listener: ListenerKind): Server {
    const server = createServer((req, res) => {
      this.#answer(listener, req, res).catch(() => res.destroy())
    })
    // Files for fine-tuning can take long. Other bodies have a limit of their own, at all listeners.
    server.requestTimeout = 0
    // Clients use a connection again for longer than Node's 5 s.
    server.keepAliveTimeout = 75_000
    return server
  }

  async #answer(listener: ListenerKind, req: IncomingMessage, res: ServerResponse): Promise<void> {
    this.#pages.mark(req, res)
    if (this.#pages.answer(req, res)) return
    const running = new AbortController()
    res.on('close', () => {
      // After a whole answer, the connection to the replica is used again.
      if (!res.writableFinished) running.abort()
    })
    const caller = await findCaller(this.#options, listener, req)
    if ('status' in caller) return refuse(res, caller)
    const { guest } = caller
    // Other parts of the API read it again.
    req.url = tidied(req.url ?? '/')
    const services = servicesFor(guest, this.#options.services())
    if (await this.#answerItself(req, res, guest, services)) return
    const refusal = guest?.begin(running)
    for (const [name, value] of Object.entries(guest?.limits ?? {})) res.setHeader(name, value)
    if (refusal !== undefined) return refuse(res, refusal)
    try {
      const held = await this.#bodies.read(req, guest?.bodies, running.signal)
      if ('status' in held) return refuse(res, held)
      const { metrics } = this.#options
      const { signal } = running
      await ask({ req, body: held.body, res, guest, services, metrics, signal }).finally(held.release)
    } finally {
      guest?.end(running)
    }
  }

  /** Answers what no service has to. @returns false if the request is for a service */
  async #answerItself(
    req: IncomingMessage,
    res: ServerResponse,
    guest: Guest | undefined,
    services: readonly Served[]
  ): Promise<boolean> {
    const { method, url = '' } = req
    const [, first = '', rest = ''] = /^\/v1\/([^/?]+)\/?([^?]*)/.exec(url) ?? []
    if (method === 'GET' && first === 'models') {
      answerModels(res, services, rest)
      return true
    }
    const route = this.#options.routes.get(first)
    const isMetrics = method === 'GET' && first === 'metrics' && rest === ''
    if (route === undefined && !isMetrics) return false
    if (guest !== undefined && route?.isForGuests !== true) refuse(res, NOT_FOR_GUESTS)
    else if (route !== undefined) await passTo(route, { owner: guest?.record.digest ?? '', guest }, req, res)
    else {
      const { type, text } = await this.#options.metrics.text()
      res.writeHead(200, { 'content-type': type }).end(text)
    }
    return true
  }
}

/** @param written the id of the model as it stands in the path, or '' for all */
function answerModels(res: ServerResponse, services: readonly Served[], written: string): void {
  const modelOf = (id: string): object => ({ id, object: 'model', created: 0, owned_by: 'swarm' })
  const names = namesOf(services)
  const id = decoded(written)
  if (id !== '' && !names.includes(id)) return refuse(res, { ...unknownService(id, services), param: 'model' })
  const found = id === '' ? { object: 'list', data: names.map(modelOf) } : modelOf(id)
  res.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(found))
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    // It has a percent sign that stands for itself.
    return text
  }
}

/** The route reads the body itself, which can be as large as it likes. */
async function passTo({ answer }: ApiRoute, asker: Asker, req: IncomingMessage, res: ServerResponse): Promise<void> {
  const errorHandler = (error: unknown): Response => {
    const refusal = { status: 500, code: 'internal_error', message: (error as Error).message }
    return new Response(errorBody(refusal), { status: 500, headers: { 'content-type': 'application/json' } })
  }
  const route = async (request: Request): Promise<Response> => await answer(request, asker)
  const { getRequestListener } = await import('@hono/node-server')
  await getRequestListener(route, { errorHandler, overrideGlobalObjects: false })(req, res)
}

async function closed(server: Server): Promise<void> {
  const ended = new Promise((resolve) => server.close(resolve))
  server.closeAllConnections()
  await ended
}
