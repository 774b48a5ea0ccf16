/** The node's own page for people: on loopback, and if its owner wants it, also for phones and other machines. */
import { networkInterfaces } from 'node:os'
import { SwarmError } from '../../../protocol/errors.ts'
import { Queue } from '../../core/queues.ts'
import { readDashboardFiles } from './files.ts'
import type { NodeDashboardListener, NodeDashboardOptions } from './listener.ts'
import { answerPhone, mayLook, mayUse } from './rights.ts'
import { certificateFor } from './certificate.ts'

/** Where another machine opens the page. */
export interface NetworkDashboard {
  url: string
  /** SHA-256 of the certificate, as browsers show it. */
  fingerprint: string
}

interface Network {
  host: string
  listener: NodeDashboardListener
  fingerprint: string
}

type Api = (request: Request) => Promise<Response>

export class NodeDashboard {
  readonly #api: Api
  readonly #readFiles: typeof readDashboardFiles
  #own: Promise<NodeDashboardListener> | undefined
  #network: Network | undefined
  /** Opens and closes one after the other, so that no listener is forgotten. */
  readonly #queue = new Queue()

  /** @param api answers requests below `/v1` */
  constructor(api: Api, readFiles = readDashboardFiles) {
    this.#api = api
    this.#readFiles = readFiles
  }

  /** Returns an address on loopback, which works once. The first call begins to listen. */
  async open(): Promise<string> {
    this.#own ??= this.#readFiles().then(async (files) => await open({ files, api: this.#api, mayUse }))
    const listener = await this.#own.catch((error: unknown) => {
      this.#own = undefined
      throw error
    })
    return listener.newUrl()
  }

  /** The same for other machines. They may look, pause and stop, and run nothing. @param folder keeps the certificate @throws SwarmError */
  async openNetwork(host: string, folder: string): Promise<NetworkDashboard> {
    const own = Object.values(networkInterfaces()).flatMap((rows) => (rows ?? []).map(({ address }) => address))
    if (!own.includes(host)) {
      const message = `${host} is not an address of this machine, which has ${own.join(', ')}`
      throw new SwarmError('PageError', 'ERR_PAGE_ADDRESS', message)
    }
    return await this.#queue.run(async () => {
      const network = this.#network?.host === host ? this.#network : await this.#listenAt(host, folder)
      if (network !== this.#network) await this.#endNetwork()
      this.#network = network
      const { listener, fingerprint } = network
      return { url: listener.newUrl(), fingerprint }
    })
  }

  async #listenAt(host: string, folder: string): Promise<Network> {
    const [files, { fingerprint, ...tls }] = await Promise.all([this.#readFiles(), certificateFor(host, folder)])
    const html = files.get('index.html') ?? { type: '', body: '' }
    // The page leaves out the buttons that it may not use.
    const body = Buffer.from(String(html.body).replace('<html', '<html data-only-looks'))
    const shown = new Map(files).set('index.html', { type: html.type, body })
    const network = { host, ...tls }
    const api: Api = async (request) => await answerPhone(this.#api, request)
    const listener = await open({ files: shown, api, mayUse: mayLook, network })
    return { host, listener, fingerprint }
  }

  async closeNetwork(): Promise<void> {
    await this.#queue.run(async () => await this.#endNetwork())
  }

  async #endNetwork(): Promise<void> {
    const before = this.#network
    this.#network = undefined
    await before?.listener.close()
  }

  async close(): Promise<void> {
    await Promise.all([
      this.closeNetwork(),
      this.#own?.then(async (listener) => await listener.close()).catch(() => {})
    ])
  }
}

async function open(options: NodeDashboardOptions): Promise<NodeDashboardListener> {
  return await (await import('./listener.ts')).NodeDashboardListener.open(options)
}
