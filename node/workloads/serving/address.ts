/**
 * The address at which programs reach the services of this node. It opens with the first need, because most nodes never have
 * one. Port and key stay the same after a restart, so that they can stand in the settings of other programs.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { Queue } from '../../core/queues.ts'
import { StateFile } from '../base/state-file.ts'
import { WorkloadError } from '../base/errors.ts'
import type { MetricsRow, ServiceMetrics } from './metrics.ts'
import type { Callers } from './gateway/callers.ts'
import { type ApiRoute, Gateway } from './gateway/gateway.ts'
import { Keys } from './keys.ts'
import type { Served } from './gateway/target.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

/** An address of this machine. */
export interface Listener {
  host: string
  port: number
}

/** Where programs of this machine reach services, and with which key. */
export interface Access {
  port: number
  key: string
  /** Where programs of other machines reach them, with keys of their own. Absent unless the owner wants it. */
  network?: Listener
}

export interface ServiceAddressOptions extends Pick<Callers, 'isOwnerOnly'> {
  /** The folder of all services. */
  folder: string
  services: () => readonly Served[]
  webOrigins: readonly string[]
}

interface Opened {
  gateway: Gateway
  access: Access
}

export class ServiceAddress {
  /** The keys of other people. */
  readonly keys: Keys
  readonly #options: ServiceAddressOptions
  readonly #file: StateFile<Access>
  readonly #routes = new Map<string, ApiRoute>()
  readonly #listening = new Queue()
  #opened: Promise<Opened> | undefined
  /** Settles when nothing listens at the port of earlier. */
  #paused = Promise.resolve()
  #isClosed = false
  /** They outlast a pause. Undefined before the first request could come. */
  #metrics: ServiceMetrics | undefined

  constructor(options: ServiceAddressOptions) {
    this.#options = options
    // No service can have a name with a dot in front.
    this.keys = new Keys(join(options.folder, '.keys.json'))
    this.#file = new StateFile(join(options.folder, '.access.json'), 'service')
  }

  /**
   * Adds paths below `/v1`, for programs that have the key of this node. What handles them needs the address: call `open`.
   * @param name the first part of the paths: `files` for `/v1/files` and `/v1/files/…`
   */
  addRoute(name: string, route: ApiRoute): void {
    this.#routes.set(name, route)
  }

  /** Opens the address if it is not open yet. @throws NodeError stopping */
  async open(): Promise<Access> {
    return (await this.#open()).access
  }

  /** Counts requests that come by another way than the address. */
  async metrics(): Promise<ServiceMetrics> {
    await this.#open()
    return this.#metrics as ServiceMetrics
  }

  /** A service's request metrics since this node started. */
  async metricsOf(service: string): Promise<MetricsRow[]> {
    return (await this.#metrics?.of(service)) ?? []
  }

  /** Lets a node in that has an invitation, and returns what takes its connection. */
  async admit(key: string, from: PeerId): Promise<((connection: Duplex) => void) | undefined> {
    const guest = await this.keys.find(key)
    if (guest?.admit(from) !== true) return undefined
    const { gateway } = await this.#open()
    return (connection) => gateway.accept(connection)
  }

  /** Lets programs of other machines in at this address, or at none. @throws EntryError ADDRESS */
  async listen(wanted: Listener | undefined): Promise<Access> {
    if (wanted !== undefined) await checkListener(wanted, (await this.#file.read())?.network)
    const opened = await this.#open()
    return await this.#listening.run(async () => {
      const { gateway } = opened
      const { network: before, ...own } = opened.access
      try {
        if (wanted === undefined) await gateway.closeNetwork()
        const access = wanted === undefined ? own : { ...own, network: await openNetwork(gateway, wanted) }
        await this.#file.save(access)
        opened.access = access
        return access
      } catch (error) {
        // All is as it was.
        await gateway.closeNetwork()
        if (before !== undefined) await openNetwork(gateway, before).catch(() => {})
        throw error
      }
    })
  }

  /** Closes the address until it is opened again, at the same port. */
  async pause(): Promise<void> {
    const opened = this.#opened
    this.#opened = undefined
    if (opened !== undefined) this.#paused = opened.then(async ({ gateway }) => await gateway.close()).catch(() => {})
    await this.#paused
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.pause()
    await this.keys.close()
  }

  async #open(): Promise<Opened> {
    // A request that still waits must not open the address again.
    if (this.#isClosed) throw new NodeError(NodeErrorCode.stopping, 'this node is stopping')
    this.#opened ??= this.#start()
    this.#opened.catch(() => (this.#opened = undefined))
    return await this.#opened
  }

  async #start(): Promise<Opened> {
    await this.#paused
    const { services, webOrigins, isOwnerOnly } = this.#options
    // Most nodes have no service, and do without the Prometheus client (5 MiB).
    this.#metrics ??= new (await import('./metrics.ts')).ServiceMetrics()
    const known = (await this.#file.read()) ?? { port: 0, key: `swarm-${randomBytes(24).toString('base64url')}` }
    const gateway = new Gateway({
      services,
      key: known.key,
      keys: this.keys,
      isOwnerOnly,
      routes: this.#routes,
      metrics: this.#metrics,
      webOrigins
    })
    const access = { ...known, port: await gateway.listen(known.port) }
    try {
      if (access.port !== known.port) await this.#file.save(access)
      // Its address may be gone, for example with the network. Programs of this machine are served all the same.
      if (access.network !== undefined) await openNetwork(gateway, access.network).catch(() => {})
      return { gateway, access }
    } catch (error) {
      await gateway.close()
      throw error
    }
  }
}

/** Tries an address first, because a change ends the requests at the current one. @throws EntryError ADDRESS */
async function checkListener(wanted: Listener, current: Listener | undefined): Promise<void> {
  // The current port becomes free with the change.
  const port = wanted.port === current?.port ? 0 : wanted.port
  const server = createServer((socket) => socket.destroy())
  try {
    await once(server.listen(port, wanted.host), 'listening')
  } catch (cause) {
    throw cannotListen(wanted, cause)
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
