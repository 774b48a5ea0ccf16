/** Accepts WebSockets, with its own certificate or behind a reverse proxy. */
import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, isIP, type Socket } from 'node:net'
import { createSecureContext } from 'node:tls'
import { type Listener, type ListenerEvents, type Logger, TypedEventEmitter, type Upgrader } from '@libp2p/interface'
import { getThinWaistAddresses, ipPortToMultiaddr } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import { type WebSocket, WebSocketServer } from 'ws'
import { searchableText } from '../../../core/disk/text-file.ts'
import { ipKind } from '../../ip-kinds.ts'
import { hasTls, hostOf } from '../addresses.ts'
import { AddressError, reasonOf } from '../errors.ts'
import { SOCKET_OPTIONS, WebSocketConnection } from './connection.ts'
import { readInherited, takeSocket } from '../../../machine/privileged/monitor/inherited.ts'

/** Timeout for the TLS handshake, and for the HTTP request. */
const OPEN_TIMEOUT_MS = 10_000
const TIMEOUTS = {
  headersTimeout: OPEN_TIMEOUT_MS,
  requestTimeout: OPEN_TIMEOUT_MS,
  connectionsCheckingInterval: OPEN_TIMEOUT_MS
}
/** How often the certificate is reloaded, because it may be renewed while the node runs. */
const RELOAD_MS = 600_000

export interface CertificateFiles {
  tlsCert?: string | undefined
  tlsKey?: string | undefined
}

interface ListenerOptions extends CertificateFiles {
  upgrader: Upgrader
  log: Logger
  maxSockets: number
}

/** Checks that a TLS listen address has a valid certificate and an announced TLS address. @throws AddressError */
export function checkTlsSettings(
  files: CertificateFiles,
  listen: readonly Multiaddr[],
  announce: readonly Multiaddr[]
): void {
  if (!listen.some(hasTls)) return
  readCertificate(files)
  if (!announce.some(hasTls))
    throw new AddressError(
      'a /tls/ws address is dialed by the name in its certificate; add --announce /dns/NAME/tcp/443/tls/ws'
    )
}

function readCertificate({ tlsCert, tlsKey }: CertificateFiles): { cert: Buffer; key: Buffer } {
  if (tlsCert === undefined || tlsKey === undefined)
    throw new AddressError('listening on /tls/ws needs --tls-cert and --tls-key; behind a reverse proxy, listen on /ws')
  try {
    const pem = (file: string): Buffer => Buffer.from(searchableText(readInherited(file)))
    const pair = { cert: pem(tlsCert), key: pem(tlsKey) }
    createSecureContext(pair)
    return pair
  } catch (cause) {
    throw new AddressError(
      `--tls-cert and --tls-key must be a certificate and its key in PEM files: ${reasonOf(cause)}`,
      { cause }
    )
  }
}

export class WebSocketListener extends TypedEventEmitter<ListenerEvents> implements Listener {
  readonly #options: ListenerOptions
  readonly #sockets = new Set<Socket>()
  #server: Server | undefined
  #address: Multiaddr | undefined
  #reloadTimer: NodeJS.Timeout | undefined

  constructor(options: ListenerOptions) {
    super()
    this.#options = options
  }

  async listen(address: Multiaddr): Promise<void> {
    const { host = '', port = 0 } = hostOf(address) ?? {}
    const server = hasTls(address) ? this.#tlsServer() : createServer(TIMEOUTS)
    const webSockets = new WebSocketServer({ ...SOCKET_OPTIONS, noServer: true, clientTracking: false })
    const isProxied = !hasTls(address) && isIP(host) !== 0 && ipKind(host) === 'loopback'
    this.#server = server
    this.#address = address
    server.maxConnections = this.#options.maxSockets
    server.setTimeout(OPEN_TIMEOUT_MS)
    server.on('connection', (socket) => this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket))))
    server.on('request', rejectPlainHttp)
    server.on('upgrade', (request, socket, head) =>
      webSockets.handleUpgrade(request, socket, head, (webSocket) => {
        this.#accept(
          webSocket.on('error', () => {}),
          request,
          isProxied
        ).catch(() => webSocket.terminate())
      })
    )
    server.on('error', (error) => this.#options.log.error('%e', error))
    await once(server.listen(takeSocket('tcp', host, port) ?? { host, port, ipv6Only: isIP(host) === 6 }), 'listening')
    this.safeDispatchEvent('listening')
  }

  #tlsServer(): Server {
    const server = createTlsServer({
      ...TIMEOUTS,
      handshakeTimeout: OPEN_TIMEOUT_MS,
      ...readCertificate(this.#options)
    })
    this.#reloadTimer = setInterval(() => {
      try {
        server.setSecureContext(readCertificate(this.#options))
      } catch {
        // A renewal may have replaced only one of the two files so far. Keep the old certificate.
      }
    }, RELOAD_MS).unref()
    return server
  }

  /**
   * Behind a reverse proxy, the address comes from X-Forwarded-For, or per-host limits would count all peers as one.
   */
  async #accept(socket: WebSocket, request: IncomingMessage, isProxied: boolean): Promise<void> {
    const { upgrader, log } = this.#options
    const { remoteAddress = '', remotePort = 0 } = request.socket
    const forwarded = String(request.headers['x-forwarded-for']).split(',').at(-1)?.trim() ?? ''
    const host = isProxied && isIP(forwarded) !== 0 ? forwarded : remoteAddress
    const remoteAddr = ipPortToMultiaddr(host, remotePort).encapsulate('/ws')
    const connection = new WebSocketConnection(socket, { remoteAddr, direction: 'inbound', log })
    await upgrader.upgradeInbound(connection, { signal: AbortSignal.timeout(OPEN_TIMEOUT_MS) })
  }

  /** A TLS listener reports no addresses, because its certificate is valid only for the announced name. */
  getAddrs(): Multiaddr[] {
    if (this.#server?.listening !== true || this.#address === undefined || hasTls(this.#address)) return []
    const { port } = this.#server.address() as AddressInfo
    return getThinWaistAddresses(this.#address, port).map((address) => address.encapsulate('/ws'))
  }

  updateAnnounceAddrs(): void {}

  async close(): Promise<void> {
    clearInterval(this.#reloadTimer)
    this.#server?.close()
    for (const socket of this.#sockets) socket.destroy()
    this.safeDispatchEvent('close')
  }
}

function rejectPlainHttp(_: IncomingMessage, response: ServerResponse): void {
  response.writeHead(426, { connection: 'close', upgrade: 'websocket' }).end('This address accepts only WebSockets.\n')
}
