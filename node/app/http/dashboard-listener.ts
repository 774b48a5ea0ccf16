/**
 * Listens on loopback in front of a page that one job serves: its Ray dashboard or its notebook. Requests need the
 * cookie that the printed address sets, and the right Host and Origin. That keeps out other users of this machine, who
 * lack the cookie, other web pages, whose Origin differs, and DNS rebinding, where the Host differs. The page itself
 * comes from a provider, who is a stranger, so it may connect only to this listener and set no cookies.
 */
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Duplex } from 'node:stream'
import type { DashboardTunnel } from '../../jobs/job.ts'
import { checkSource, Entrance } from '../dashboard/guard.ts'

export interface DashboardListener {
  /** Returns a new address, which works once. */
  newUrl: () => string
  close: () => Promise<void>
  /** Aborts when the listener is closed. */
  closed: AbortSignal
}

/** A kind of page. */
export interface PageKind {
  /** The command that prints addresses of such pages. */
  command: string
  /** Headers of every response. */
  policy: Readonly<Record<string, string>>
}

/** Lets a page connect only to this listener. The pages of Ray and Jupyter need inline scripts and styles. */
const OWN_SOURCES =
  "default-src 'self' 'unsafe-inline' 'unsafe-eval' data: blob:; form-action 'self'; base-uri 'self'; frame-ancestors"
const POLICY = { 'referrer-policy': 'no-referrer', 'x-content-type-options': 'nosniff' }

export const DASHBOARD_PAGE: PageKind = {
  command: 'swarm job dashboard',
  policy: { ...POLICY, 'content-security-policy': `${OWN_SOURCES} 'none'`, 'cache-control': 'no-store' }
}
/** JupyterLab shows HTML files in frames. Its scripts are large and may stay in the browser's cache. */
export const NOTEBOOK_PAGE: PageKind = {
  command: 'swarm notebook JOB',
  policy: { ...POLICY, 'content-security-policy': `${OWN_SOURCES} 'self'` }
}

/** Headers that are not forwarded in either direction: they belong to one connection, or hold secrets or policies. */
const DROPPED_HEADERS = new Set([
  'connection',
  'keep-alive',
  'transfer-encoding',
  'upgrade',
  'proxy-authorization',
  'te',
  'trailer',
  'cookie',
  'set-cookie',
  'authorization',
  'x-ray-authorization',
  'content-security-policy'
])

/** Listens on a free port of 127.0.0.1. Closing the listener also closes `tunnel`. */
export async function listenForDashboard(
  tunnel: DashboardTunnel,
  { command, policy }: PageKind = DASHBOARD_PAGE
): Promise<DashboardListener> {
  const ended = new AbortController()
  const entrance = new Entrance()
  const server = createServer((req, res) => {
    // Anybody on this machine can send a malformed request that makes `serve` throw. It must not end the node.
    serve(req, res).catch(() => res.destroy())
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const cookieName = `swarm-dashboard-${port}`

  const refuse = (res: ServerResponse, status: number, reason: string, headers: Record<string, string> = {}): void => {
    res.writeHead(status, { ...policy, ...headers, 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
  }

  async function serve(req: IncomingMessage, res: ServerResponse): Promise<void> {
    const wrong = checkSource(req, port, command)
    if (wrong !== undefined) return refuse(res, 403, wrong)
    if (entrance.opensWith(req)) {
      const headers = { ...policy, 'set-cookie': `${entrance.cookie(cookieName)}; HttpOnly; SameSite=Strict; Path=/` }
      if (req.headers['sec-fetch-site'] !== 'cross-site')
        return void res.writeHead(303, { ...headers, location: '/' }).end()
      // Such a browser would send no cookie after a redirect. `openBrowser` opens addresses from a file.
      return void res
        .writeHead(200, { ...headers, 'content-type': 'text/html; charset=utf-8' })
        .end('<!doctype html><title>Swarm</title><meta http-equiv="refresh" content="0;url=/">\n')
    }
    if (!entrance.hasCookie(req, cookieName))
      return refuse(res, 401, `run \`${command}\` and open the URL that it prints; each one works once`)
    try {
      await forward(tunnel, policy, req, res)
    } catch (error) {
      if (res.headersSent) res.destroy()
      // While a job goes on elsewhere its page does not answer, so the browser asks again until it does.
      else
        refuse(res, 502, `the job is not responding yet; this page will retry: ${(error as Error).message}`, {
          refresh: '3'
        })
    }
  }

  server.on('upgrade', (req, socket, head) => {
    socket.on('error', () => {})
    if (checkSource(req, port, command) !== undefined || !entrance.hasCookie(req, cookieName))
      return void socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
    upgrade(tunnel, req, socket, head).catch(() => socket.destroy())
  })

  return {
    closed: ended.signal,
    newUrl: () => `http://127.0.0.1:${port}${entrance.newPath()}`,
    async close() {
      if (ended.signal.aborted) return
      ended.abort()
      const closing = new Promise((resolve) => server.close(resolve))
      server.closeAllConnections()
      await closing
      await tunnel.close()
    }
  }
}

/** Forwards a request over a new connection, and streams the response back. */
async function forward(
  tunnel: DashboardTunnel,
  policy: PageKind['policy'],
  req: IncomingMessage,
  res: ServerResponse
): Promise<void> {
  const connection = await tunnel.connect()
  connection.on('error', () => {})
  // The browser may have left meanwhile, and would then never read the response.
  if (res.destroyed) return void connection.destroy()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const headers = { ...forwardedHeaders(req), ...tunnel.headers, host: '127.0.0.1', connection: 'close' }
  const asked = request({ method: req.method, path: req.url, headers, createConnection: () => connection })
  res.on('close', resolve)
  asked.on('response', (answer) => {
    try {
      res.writeHead(answer.statusCode ?? 502, { ...forwardedHeaders(answer), ...policy })
    } catch (error) {
      // The provider sent an invalid status or header.
      return reject(error as Error)
    }
    answer.pipe(res)
    answer.on('error', reject).on('close', () => connection.destroy())
  })
  // Without a listener for it, Node would close the connection on an unexpected upgrade and emit no error.
  asked.on('error', reject).on('upgrade', () => reject(new Error('it switched protocols without an upgrade request')))
  req.pipe(asked)
  await promise.finally(() => connection.destroy())
}

function forwardedHeaders(message: IncomingMessage): Record<string, string | string[]> {
  return Object.fromEntries(
    Object.entries(message.headers).flatMap(([name, value]) =>
      value === undefined || DROPPED_HEADERS.has(name) ? [] : [[name, value]]
    )
  )
}

/** Forwards a WebSocket, as Ray's log view uses: sends the request with its own headers, then copies bytes both ways. */
async function upgrade(tunnel: DashboardTunnel, req: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
  const connection = await tunnel.connect()
  connection.on('error', () => socket.destroy()).on('close', () => socket.destroy())
  if (socket.destroyed) return void connection.destroy()
  const headers = {
    ...forwardedHeaders(req),
    ...tunnel.headers,
    host: '127.0.0.1',
    connection: 'Upgrade',
    upgrade: req.headers.upgrade ?? 'websocket'
  }
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}`)
  connection.write(`${req.method} ${req.url} HTTP/1.1\r\n${lines.join('\r\n')}\r\n\r\n`)
  if (head.length > 0) connection.write(head)
  socket.on('close', () => connection.destroy())
  connection.pipe(socket)
  socket.pipe(connection)
}
