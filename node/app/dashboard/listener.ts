/**
 * Serves the page at one address. A printed address has a key that works once and is turned into a cookie. Cookies of 127.0.0.1 go
 * to every port, also to those that `swarm job forward` opens into jobs of strangers. So the page lies below a path that nobody
 * can guess, and the cookie is for that path alone.
 */
import { randomBytes } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { getRequestListener } from '@hono/node-server'
import type { DashboardFile } from './files.ts'
import { checkSource, Entrance } from './guard.ts'

/** The command that prints addresses of the page. */
const COMMAND = 'swarm dashboard'
const COOKIE = 'swarm-page'
/** Phones forget other cookies when they close their browser. */
const PHONE_COOKIE = 'Secure; Max-Age=2592000; '

/** Only the page's own files run, and it talks to nobody but this node. Text of peers could not run even as markup. */
export const POLICY: Readonly<Record<string, string>> = {
  'content-security-policy': [
    "default-src 'none'",
    ...["script-src 'self'", "style-src 'self'", "connect-src 'self'", "img-src 'self' blob:", "manifest-src 'self'"],
    ...["base-uri 'none'", "form-action 'none'", "frame-ancestors 'none'"],
    ...["require-trusted-types-for 'script'", "trusted-types 'none'"]
  ].join('; '),
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store'
}

export interface NodeDashboardOptions {
  files: ReadonlyMap<string, DashboardFile>
  /** Answers requests below `/v1`. */
  api: (request: Request) => Promise<Response>
  mayUse: (method: string, path: string) => boolean
  /** For other machines: an address of this one, and its certificate. Default: loopback, without TLS */
  network?: { host: string; key: string; cert: string }
}

export class NodeDashboardListener {
  readonly #options: NodeDashboardOptions
  readonly #answer: ReturnType<typeof getRequestListener>
  readonly #entrance = new Entrance()
  /** Begins and ends with a slash. */
  readonly #path = `/${randomBytes(16).toString('hex')}/`
  readonly #server: Server

  private constructor(options: NodeDashboardOptions) {
    this.#options = options
    this.#answer = getRequestListener(options.api)
    const onRequest = (req: IncomingMessage, res: ServerResponse): void => {
      // Anybody who reaches the port can send a malformed request that makes `serve` throw. It must not end the node.
      this.#serve(req, res).catch(() => res.destroy())
    }
    this.#server = options.network === undefined ? createServer(onRequest) : createTlsServer(options.network, onRequest)
  }

  /** Listens on a free port. */
  static async open(options: NodeDashboardOptions): Promise<NodeDashboardListener> {
    const listener = new NodeDashboardListener(options)
    const server = listener.#server
    const host = options.network?.host ?? '127.0.0.1'
    await new Promise<void>((resolve, reject) => server.once('error', reject).listen(0, host, resolve))
    return listener
  }

  /** Returns an address, which works once. */
  newUrl(): string {
    return this.#origin + this.#entrance.newPath()
  }

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve))
    this.#server.closeAllConnections()
    await closed
  }

  get #port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  get #origin(): string {
    const { network } = this.#options
    return network === undefined ? `http://127.0.0.1:${this.#port}` : `https://${hostOf(network.host)}:${this.#port}`
  }

  async #serve(req: IncomingMessage, res: ServerResponse): Promise<void> {
    const { files, mayUse, network } = this.#options
    for (const [name, value] of Object.entries(POLICY)) res.setHeader(name, value)
    const wrong = this.#checkOrigin(req) ?? checkSite(req)
    if (wrong !== undefined) return refuse(res, 403, wrong)
    const { pathname, search } = new URL(req.url ?? '/', 'http://localhost')
    if (this.#entrance.opensWith(req)) {
      const more = network === undefined ? '' : PHONE_COOKIE
      res.setHeader(
        'set-cookie',
        `${this.#entrance.cookie(COOKIE)}; ${more}HttpOnly; SameSite=Strict; Path=${this.#path}`
      )
      res.writeHead(200, { 'content-type': 'text/html; charset=utf-8' })
      // After a redirect, the browser would still count the place from where the address was opened, and send no cookie.
      return void res.end(
        `<!doctype html><title>Swarm</title><link rel="icon" href="${this.#path}icon.svg"><meta http-equiv="refresh" content="0;url=${this.#path}">\n`
      )
    }
    if (!pathname.startsWith(this.#path) || !this.#entrance.hasCookie(req, COOKIE))
      return refuse(res, 401, `run \`${COMMAND}\` and open the URL that it prints; each one works once`)
    const name = pathname.slice(this.#path.length)
    if (name.startsWith('v1/')) {
      if (!mayUse(req.method ?? '', `/${name}`)) return refuse(res, 403, 'the dashboard is not allowed to do that')
      req.url = `/${name}${search}`
      return await this.#answer(req, res)
    }
    const file = files.get(name === '' ? 'index.html' : name)
    if (file === undefined || req.method !== 'GET') return refuse(res, 404, 'file not found')
    res.writeHead(200, { 'content-type': file.type, 'content-length': file.body.length }).end(file.body)
  }

  #checkOrigin(req: IncomingMessage): string | undefined {
    if (this.#options.network === undefined) return checkSource(req, this.#port, COMMAND)
    const { host, origin = this.#origin } = req.headers
    return origin === this.#origin && `https://${host}` === this.#origin
      ? undefined
      : 'cross-origin requests are refused'
  }
}

function hostOf(host: string): string {
  return host.includes(':') ? `[${host}]` : host
}

/** Browsers say where a request comes from, also if it has no Origin. Opening the printed address is `none`. */
function checkSite({ headers, url = '' }: IncomingMessage): string | undefined {
  const site = headers['sec-fetch-site']
  // A chat or a mail in which somebody finds the printed address is another site.
  const isFirst = url.startsWith('/?key=')
  return site === undefined || site === 'same-origin' || site === 'none' || isFirst
    ? undefined
    : 'cross-origin requests are refused'
}

function refuse(res: ServerResponse, status: number, reason: string): void {
  res.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
}
