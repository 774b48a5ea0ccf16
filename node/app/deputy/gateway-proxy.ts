/** The HTTP proxy inside a deputy's sandbox. It hands each CONNECT request to the host's gateway. */
import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { GATEWAY_URL } from '../../core/login-relay-url.ts'
import { TARGET_HEADER } from '../../deputies/control.ts'

export class GatewayProxy {
  readonly #tunnels: ServerHttp2Stream[] = []
  readonly #requests: Array<{ target: string; socket: Socket }> = []

  async listen(): Promise<void> {
    const { hostname, port } = new URL(GATEWAY_URL)
    const server = createServer({ noDelay: true }, (_, response) => response.writeHead(405).end())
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
