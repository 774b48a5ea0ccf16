/**
 * Serves the dashboard at one address. A login URL contains a single-use key, which is exchanged for a cookie. Browsers
 * send the cookies of 127.0.0.1 to every port, including ports that `swarm job forward` forwards to jobs on untrusted
 * providers. So the dashboard is served under an unguessable path, and the cookie is scoped to that path.
 */
import { randomBytes } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { getRequestListener } from '@hono/node-server'
import type { DashboardFile } from './files.ts'
import { checkHostAndOrigin, BrowserAuth } from './guard.ts'

/** The command that prints login URLs. */
const COMMAND = 'swarm dashboard'
const COOKIE = 'swarm-page'
/** Makes the cookie persistent, because phones drop session cookies when the browser closes. */
const REMOTE_COOKIE_ATTRIBUTES = 'Secure; Max-Age=2592000; '

/**
 * The dashboard runs only its own files and connects only to this node. Text from peers cannot execute, even if it were
 * inserted as markup.
 */
export const DASHBOARD_SECURITY_HEADERS: Readonly<Record<string, string>> = {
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
  /** Handles requests under `/v1`. */
  api: (request: Request) => Promise<Response>
  /** Whether an API operation is allowed through this listener. */
  mayUse: (method: string, path: string) => boolean
  /**
   * To serve other machines: a local address to listen on, with its TLS key and certificate. Default: loopback, without
   * TLS
   */
  network?: { host: string; key: string; cert: string }
}

export class NodeDashboardListener {
  readonly #options: NodeDashboardOptions
  readonly #handleApi: ReturnType<typeof getRequestListener>
  readonly #auth = new BrowserAuth()
  /** The secret path prefix, with a leading and a trailing slash. */
  readonly #path = `/${randomBytes(16).toString('hex')}/`
  readonly #server: Server

  private constructor(options: NodeDashboardOptions) {
    this.#options = options
    this.#handleApi = getRequestListener(options.api)
    const onRequest = (req: IncomingMessage, res: ServerResponse): void => {
      // Anyone who can reach the port can send a malformed request that makes `serve` throw. That must not crash the
      // node.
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

  /** Returns a single-use login URL. */
  newUrl(): string {
    return this.#origin + this.#auth.newPath()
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
    return network === undefined ? `http://127.0.0.1:${this.#port}` : `https://${urlHost(network.host)}:${this.#port}`
  }

  async #serve(req: IncomingMessage, res: ServerResponse): Promise<void> {
    const { files, mayUse, network } = this.#options
    for (const [name, value] of Object.entries(DASHBOARD_SECURITY_HEADERS)) res.setHeader(name, value)
    const refusalReason = this.#checkOrigin(req) ?? checkSite(req)
    if (refusalReason !== undefined) return refuse(res, 403, refusalReason)
    const { pathname, search } = new URL(req.url ?? '/', 'http://localhost')
    if (this.#auth.redeemKey(req)) {
      const extraAttributes = network === undefined ? '' : REMOTE_COOKIE_ATTRIBUTES
      res.setHeader(
        'set-cookie',
        `${this.#auth.cookie(COOKIE)}; ${extraAttributes}HttpOnly; SameSite=Strict; Path=${this.#path}`
      )
      res.writeHead(200, { 'content-type': 'text/html; charset=utf-8' })
      // Use a meta refresh. After an HTTP redirect, the browser could still treat the navigation as cross-site and omit
      // the SameSite cookie.
      return void res.end(
        `<!doctype html><title>Swarm</title><link rel="icon" href="${this.#path}icon.svg"><meta http-equiv="refresh" content="0;url=${this.#path}">\n`
      )
    }
    if (!pathname.startsWith(this.#path) || !this.#auth.hasCookie(req, COOKIE))
      return askToLogIn(res, network === undefined ? COMMAND : `${COMMAND} --listen`)
    const name = pathname.slice(this.#path.length)
    if (name.startsWith('v1/')) {
      if (!mayUse(req.method ?? '', `/${name}`)) return refuse(res, 403, 'the dashboard is not allowed to do that')
      req.url = `/${name}${search}`
      return await this.#handleApi(req, res)
    }
    const file = files.get(name === '' ? 'index.html' : name)
    if (file === undefined || req.method !== 'GET') return refuse(res, 404, 'file not found')
    res.writeHead(200, { 'content-type': file.type, 'content-length': file.body.length }).end(file.body)
  }

  #checkOrigin(req: IncomingMessage): string | undefined {
    if (this.#options.network === undefined) return checkHostAndOrigin(req, this.#port, COMMAND)
    const { host, origin = this.#origin } = req.headers
    return origin === this.#origin && `https://${host}` === this.#origin
      ? undefined
      : 'cross-origin requests are refused'
  }
}

function urlHost(host: string): string {
  return host.includes(':') ? `[${host}]` : host
}

/**
 * Checks Sec-Fetch-Site, which browsers send even without an Origin header. It is `none` when the user opens a URL
 * directly.
 */
function checkSite({ headers, url = '' }: IncomingMessage): string | undefined {
  const site = headers['sec-fetch-site']
  // A login URL may be opened from a chat or an email, which counts as cross-site.
  const isLoginUrl = url.startsWith('/?key=')
  return site === undefined || site === 'same-origin' || site === 'none' || isLoginUrl
    ? undefined
    : 'cross-origin requests are refused'
}

/** A page, because phones show plain text in tiny letters. */
function askToLogIn(res: ServerResponse, command: string): void {
  res.writeHead(401, { 'content-type': 'text/html; charset=utf-8' }).end(`<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Swarm</title>
<main>
<h1>This link does not work any more</h1>
<p>Each link works once. On the node's machine, run this command, and open the URL that it prints:</p>
<pre>${command}</pre>
</main>
`)
}

function refuse(res: ServerResponse, status: number, reason: string): void {
  res.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
}
