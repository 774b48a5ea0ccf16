/** The HTTP proxy inside a deputy's sandbox. It hands each CONNECT request to the host's gateway. */
import { once } from 'node:events'
import { createServer, request as httpRequest, type IncomingMessage, type ServerResponse } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { type Duplex, duplexPair, pipeline } from 'node:stream'
import { createSecureContext } from 'node:tls'
import { GATEWAY_URL } from '../../core/login-relay-url.ts'
import { TARGET_HEADER } from '../../deputies/control.ts'
import { tunnel as openTunnel } from '../../network/p2p/websocket/proxy.ts'

const TUNNEL_TIMEOUT_MS = 30_000

export class GatewayProxy {
  readonly #tunnels: ServerHttp2Stream[] = []
  readonly #requests: Array<{ target: string; socket: Duplex }> = []

  async listen(): Promise<void> {
    const { hostname, port } = new URL(GATEWAY_URL)
    const server = createServer({ noDelay: true }, (request, response) => {
      forward(request, response).catch((error: Error) => response.destroy(error))
    })
    server.on('connect', ({ url = '' }: IncomingMessage, socket: Socket, head: Buffer) => {
      socket.on('error', () => {}).unshift(head)
      this.#requests.push({ target: url, socket })
      this.#pair()
    })
    await once(server.listen(Number(port), hostname).unref(), 'listening')
  }

  /** Takes a stream that the host has opened for the next connection. */
  offer(tunnel: ServerHttp2Stream): void {
    this.#tunnels.push(tunnel)
    this.#pair()
  }

  /** Opens a tunnel for this process itself. */
  open(target: string): Duplex {
    const [near, far] = duplexPair()
    near.once('close', () => far.destroy())
    far.on('error', (error) => near.destroy(error))
    this.#requests.push({ target, socket: far })
    this.#pair()
    return near
  }

  #pair(): void {
    while (this.#requests[0]?.socket.destroyed === true) this.#requests.shift()
    if (this.#tunnels.length === 0 || this.#requests.length === 0) return
    const tunnel = this.#tunnels.shift()!
    const { target, socket } = this.#requests.shift()!
    if (tunnel.destroyed) return void socket.destroy()
    tunnel.respond({ ':status': 200, [TARGET_HEADER]: target })
    pipeline(socket, tunnel, socket, () => {})
  }
}

/** Clients send plain HTTP to a proxy without CONNECT. It goes through a tunnel too, so the gateway still decides. */
async function forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const url = new URL(request.url ?? '')
  const target = { host: url.hostname.replaceAll(/[[\]]/g, ''), port: Number(url.port || 80) }
  const signal = AbortSignal.timeout(TUNNEL_TIMEOUT_MS)
  const socket = await openTunnel(new URL(GATEWAY_URL), target, createSecureContext, signal)
  if (response.destroyed) return void socket.destroy()
  response.once('close', () => socket.destroy())
  const headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => !name.startsWith('proxy-')))
  const upstream = httpRequest(url, { method: request.method, headers, createConnection: () => socket })
  request.pipe(upstream.on('error', (error) => response.destroy(error)))
  const [reply] = (await once(upstream, 'response')) as [IncomingMessage]
  pipeline(reply, response.writeHead(reply.statusCode ?? 502, reply.rawHeaders), () => {})
}
