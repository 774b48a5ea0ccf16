/**
 * Serves the node's dashboard on loopback and, if the owner enables it, on a network address for phones and other
 * machines.
 */
import { networkInterfaces } from 'node:os'
import { SwarmError } from '../../../protocol/errors.ts'
import { Queue } from '../../core/queues.ts'
import { readDashboardFiles } from './files.ts'
import type { NodeDashboardListener, NodeDashboardOptions } from './listener.ts'
import { handleRemoteRequest, mayUseRemotely, mayUse } from './rights.ts'
import { certificateFor } from './certificate.ts'

/** How another machine reaches the dashboard. */
export interface NetworkDashboard {
  url: string
  /** SHA-256 of the certificate, as browsers show it. */
  fingerprint: string
}

interface NetworkEndpoint {
  host: string
  listener: NodeDashboardListener
  fingerprint: string
}

type Api = (request: Request) => Promise<Response>

export class NodeDashboard {
  readonly #api: Api
  readonly #readFiles: typeof readDashboardFiles
  #loopbackListener: Promise<NodeDashboardListener> | undefined
  #network: NetworkEndpoint | undefined
  /** Serializes opening and closing the network listener, so that none is leaked. */
  readonly #queue = new Queue()

  /** @param api handles requests under `/v1` */
  constructor(api: Api, readFiles = readDashboardFiles) {
    this.#api = api
    this.#readFiles = readFiles
  }

  /** Returns a single-use loopback URL. The first call starts the listener. */
  async open(): Promise<string> {
    this.#loopbackListener ??= this.#readFiles().then(
      async (files) => await openListener({ files, api: this.#api, mayUse })
    )
    const listener = await this.#loopbackListener.catch((error: unknown) => {
      this.#loopbackListener = undefined
      throw error
    })
    return listener.newUrl()
  }

  /**
   * Returns a single-use URL for other machines. They may view, pause and stop work, but not run anything.
   * @param folder where the certificate is stored
   * @throws SwarmError
   */
  async openNetwork(host: string, folder: string): Promise<NetworkDashboard> {
    const localAddresses = Object.values(networkInterfaces()).flatMap((rows) =>
      (rows ?? []).map(({ address }) => address)
    )
    if (!localAddresses.includes(host)) {
      const message = `${host} is not an address of this machine, which has ${localAddresses.join(', ')}`
      throw new SwarmError('PageError', 'ERR_PAGE_ADDRESS', message)
    }
    return await this.#queue.run(async () => {
      const network = this.#network?.host === host ? this.#network : await this.#listenAt(host, folder)
      if (network !== this.#network) await this.#closeNetworkListener()
      this.#network = network
      const { listener, fingerprint } = network
      return { url: listener.newUrl(), fingerprint }
    })
  }

  async #listenAt(host: string, folder: string): Promise<NetworkEndpoint> {
    const [files, { fingerprint, ...tls }] = await Promise.all([this.#readFiles(), certificateFor(host, folder)])
    const html = files.get('index.html') ?? { type: '', body: '' }
    // This attribute makes the dashboard hide the buttons that remote viewers may not use.
    const body = Buffer.from(String(html.body).replace('<html', '<html data-only-looks'))
    const remoteFiles = new Map(files).set('index.html', { type: html.type, body })
    const network = { host, ...tls }
    const api: Api = async (request) => await handleRemoteRequest(this.#api, request)
    const listener = await openListener({ files: remoteFiles, api, mayUse: mayUseRemotely, network })
    return { host, listener, fingerprint }
  }

  async closeNetwork(): Promise<void> {
    await this.#queue.run(async () => await this.#closeNetworkListener())
  }

  async #closeNetworkListener(): Promise<void> {
    const previous = this.#network
    this.#network = undefined
    await previous?.listener.close()
  }

  async close(): Promise<void> {
    await Promise.all([
      this.closeNetwork(),
      this.#loopbackListener?.then(async (listener) => await listener.close()).catch(() => {})
    ])
  }
}

async function openListener(options: NodeDashboardOptions): Promise<NodeDashboardListener> {
  return await (await import('./listener.ts')).NodeDashboardListener.open(options)
}
