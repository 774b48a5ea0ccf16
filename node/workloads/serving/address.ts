/**
 * The HTTP endpoint for this node's services. It opens on first use, because most nodes never run a service. The port
 * and API key persist across restarts, so they can be stored in client configuration.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { Queue } from '../../core/queues.ts'
import type { Via } from '../../jobs/invitations/invitation.ts'
import { StateFile } from '../base/state-file.ts'
import { WorkloadError } from '../base/errors.ts'
import type { MetricsRow, ServiceMetrics } from './metrics.ts'
import type { Callers } from './gateway/callers.ts'
import { type ApiRoute, Gateway } from './gateway/gateway.ts'
import { Keys } from './keys.ts'
import type { Served } from './gateway/target.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

/** A host and port on this machine. */
export interface Listener {
  host: string
  port: number
}

/** The port and API key that local clients use. */
export interface Access {
  port: number
  key: string
  /** The listen address for remote clients, which use their own API keys. Absent unless the owner enables it. */
  network?: Listener
}

/** The host of a deputy. Guests cannot reach a deputy themselves, since it has no network of its own. */
export interface ServicesHost {
  via: () => Promise<Via>
  /** Takes a port of the host, and resolves with its address. @throws WorkloadError ADDRESS */
  openPort: (port: number) => Promise<Listener>
  closePort: () => Promise<void>
  /** Sets where the connections to that port go. Undefined turns them away. */
  forwardPortTo: (connect: (() => Socket) | undefined) => void
}

export interface ServiceAddressOptions extends Pick<Callers, 'isOwnerOnly'> {
  /** The state directory of all services. */
  folder: string
  services: () => readonly Served[]
  webOrigins: readonly string[]
  /** Only a deputy has one. */
  host?: ServicesHost | undefined
}

interface OpenEndpoint {
  gateway: Gateway
  access: Access
}

export class ServiceAddress {
  /** The API keys of guests, the people other than the owner who may use the services. */
  readonly keys: Keys
  readonly #options: ServiceAddressOptions
  readonly #file: StateFile<Access>
  readonly #routes = new Map<string, ApiRoute>()
  readonly #listenQueue = new Queue()
  #opened: Promise<OpenEndpoint> | undefined
  /** Resolves once the previous gateway has released its port. */
  #paused = Promise.resolve()
  #isClosed = false
  /** Kept across a pause. Undefined until the endpoint first opens. */
  #metrics: ServiceMetrics | undefined

  constructor(options: ServiceAddressOptions) {
    this.#options = options
    // Service names cannot start with a dot, so these file names cannot collide with one.
    this.keys = new Keys(join(options.folder, '.keys.json'))
    this.#file = new StateFile(join(options.folder, '.access.json'), 'service')
  }

  /**
   * Adds a route under `/v1` for clients that have this node's API key. It is served only after a call to `open`.
   * @param name the first path segment: `files` for `/v1/files` and `/v1/files/…`
   */
  addRoute(name: string, route: ApiRoute): void {
    this.#routes.set(name, route)
  }

  /**
   * Opens the endpoint if it is not open yet.
   * @throws NodeError stopping
   */
  async open(): Promise<Access> {
    return (await this.#open()).access
  }

  /** Returns the metrics, for recording requests that bypass the endpoint. */
  async metrics(): Promise<ServiceMetrics> {
    await this.#open()
    return this.#metrics as ServiceMetrics
  }

  /** A service's request metrics since this node started. */
  async metricsOf(service: string): Promise<MetricsRow[]> {
    return (await this.#metrics?.of(service)) ?? []
  }

  /** The way to this node, if guests cannot dial it. */
  async via(): Promise<Via | undefined> {
    return await this.#options.host?.via()
  }

  /**
   * Accepts a connection from a node that presents the key of a service invitation. Returns the handler for that
   * connection, or undefined if it is refused.
   */
  async admit(key: string, from: PeerId): Promise<((connection: Duplex) => void) | undefined> {
    const guest = await this.keys.find(key)
    if (guest?.admit(from) !== true) return undefined
    const { gateway } = await this.#open()
    return (connection) => gateway.accept(connection)
  }

  /**
   * Listens for remote clients on this address, or stops listening for them if it is undefined.
   * @throws WorkloadError ADDRESS
   */
  async listen(requested: Listener | undefined): Promise<Access> {
    const { host } = this.#options
    if (host !== undefined) return await this.#listenAtHost(host, requested)
    if (requested !== undefined) await checkListener(requested, (await this.#file.read())?.network)
    const opened = await this.#open()
    return await this.#listenQueue.run(async () => {
      const { gateway } = opened
      const { network: previousListener, ...localAccess } = opened.access
      try {
        if (requested === undefined) await gateway.closeNetwork()
        const access =
          requested === undefined ? localAccess : { ...localAccess, network: await openNetwork(gateway, requested) }
        await this.#file.save(access)
        opened.access = access
        return access
      } catch (error) {
        // Restore the previous listener.
        await gateway.closeNetwork()
        if (previousListener !== undefined) await openNetwork(gateway, previousListener).catch(() => {})
        throw error
      }
    })
  }

  async #listenAtHost(host: ServicesHost, requested: Listener | undefined): Promise<Access> {
    if (requested !== undefined && requested.host !== '0.0.0.0') {
      const message = `the owner of your deputy's host chooses the address: give only the port, ${requested.port}`
      throw new WorkloadError('service', 'ADDRESS', message)
    }
    const opened = await this.#open()
    return await this.#listenQueue.run(async () => {
      const { network: _, ...localAccess } = opened.access
      if (requested === undefined) await host.closePort()
      const access =
        requested === undefined ? localAccess : { ...localAccess, network: await host.openPort(requested.port) }
      await this.#file.save(access)
      opened.access = access
      return access
    })
  }

  /** Closes the endpoint. The next `open` reuses the port. */
  async pause(): Promise<void> {
    const opened = this.#opened
    this.#opened = undefined
    this.#options.host?.forwardPortTo(undefined)
    if (opened !== undefined) this.#paused = opened.then(async ({ gateway }) => await gateway.close()).catch(() => {})
    await this.#paused
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.pause()
    await this.keys.close()
  }

  async #open(): Promise<OpenEndpoint> {
    // A pending request must not reopen the endpoint.
    if (this.#isClosed) throw new NodeError(NodeErrorCode.stopping, 'this node is stopping')
    this.#opened ??= this.#start()
    this.#opened.catch(() => (this.#opened = undefined))
    return await this.#opened
  }

  async #start(): Promise<OpenEndpoint> {
    await this.#paused
    const { services, webOrigins, isOwnerOnly, host } = this.#options
    // Imported lazily: most nodes have no service and do not need the Prometheus client (5 MiB).
    this.#metrics ??= new (await import('./metrics.ts')).ServiceMetrics()
    const savedAccess = (await this.#file.read()) ?? { port: 0, key: `swarm-${randomBytes(24).toString('base64url')}` }
    const gateway = new Gateway({
      services,
      key: savedAccess.key,
      keys: this.keys,
      isOwnerOnly,
      routes: this.#routes,
      metrics: this.#metrics,
      webOrigins
    })
    const access = { ...savedAccess, port: await gateway.listen(savedAccess.port) }
    try {
      if (access.port !== savedAccess.port) await this.#file.save(access)
      if (host !== undefined) {
        const port = await gateway.listenOnNetwork('127.0.0.1', 0)
        if (this.#opened !== undefined) host.forwardPortTo(() => connect({ host: '127.0.0.1', port, noDelay: true }))
      }
      // The network address may no longer exist, for example if the network is down. Local clients are still served.
      const { network } = access
      if (network !== undefined)
        access.network = await (host?.openPort(network.port) ?? openNetwork(gateway, network)).catch(() => network)
      return { gateway, access }
    } catch (error) {
      await gateway.close()
      throw error
    }
  }
}

/**
 * Test-binds the new address first, because switching aborts the requests on the current one.
 * @throws WorkloadError ADDRESS
 */
async function checkListener(requested: Listener, current: Listener | undefined): Promise<void> {
  // The current port is in use until the switch, so test with a free one.
  const port = requested.port === current?.port ? 0 : requested.port
  const server = createServer((socket) => socket.destroy())
  try {
    await once(server.listen(port, requested.host), 'listening')
  } catch (cause) {
    throw cannotListen(requested, cause)
  }
  await once(server.close(), 'close')
}

async function openNetwork(gateway: Gateway, { host, port }: Listener): Promise<Listener> {
  try {
    return { host, port: await gateway.listenOnNetwork(host, port) }
  } catch (cause) {
    throw cannotListen({ host, port }, cause)
  }
}

function cannotListen({ host, port }: Listener, cause: unknown): WorkloadError {
  const fix =
    isConfined() && port < 1024 ? 'a confined node needs a port from 1024 on' : 'choose another address of this machine'
  const message = `cannot listen on ${host}:${port} (${(cause as Error).message}): ${fix}`
  return new WorkloadError('service', 'ADDRESS', message, { cause })
}
