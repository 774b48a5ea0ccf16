/**
 * A loopback reverse proxy for a job's web UI: its Ray dashboard or its notebook. Requests need the cookie that the
 * login URL sets or the listener's token, and a valid Host and Origin. The secrets keep out other users of this machine,
 * the Origin check other websites, and the Host check DNS rebinding. The UI comes from an untrusted provider, so it may
 * connect only to this listener and cannot set cookies.
 */
import { randomBytes } from 'node:crypto'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Duplex } from 'node:stream'
import type { DashboardTunnel } from '../../jobs/job.ts'
import { checkHostAndOrigin, BrowserAuth, isSecret } from '../dashboard/guard.ts'

export interface DashboardListener {
  /** Returns a new single-use login URL. */
  newUrl: () => string
  /** A bearer token for clients without cookies, such as `ray job submit`. It is never sent to the job. */
  token: string
  close: () => Promise<void>
  /** Aborts when the listener is closed. */
  closed: AbortSignal
}

/** The settings for one kind of web UI. */
export interface PageKind {
  /** The command that prints login URLs for this UI. */
  command: string
  /** Headers added to every response. */
  policy: Readonly<Record<string, string>>
}

/**
 * A content security policy that lets a page connect only to this listener. Ray and Jupyter need inline scripts and
 * styles. Callers append the value of `frame-ancestors`.
 */
const CSP_PREFIX =
  "default-src 'self' 'unsafe-inline' 'unsafe-eval' data: blob:; form-action 'self'; base-uri 'self'; frame-ancestors"
const COMMON_HEADERS = { 'referrer-policy': 'no-referrer', 'x-content-type-options': 'nosniff' }

export const DASHBOARD_PAGE: PageKind = {
  command: 'swarm job dashboard',
  policy: { ...COMMON_HEADERS, 'content-security-policy': `${CSP_PREFIX} 'none'`, 'cache-control': 'no-store' }
}
/** JupyterLab shows HTML files in frames. Its scripts are large, so the browser may cache them. */
export const NOTEBOOK_PAGE: PageKind = {
  command: 'swarm notebook JOB',
  policy: { ...COMMON_HEADERS, 'content-security-policy': `${CSP_PREFIX} 'self'` }
}

/** Headers that are not forwarded in either direction: hop-by-hop headers, credentials and security policies. */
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
  const auth = new BrowserAuth()
  const server = createServer((req, res) => {
    // Anyone on this machine can send a malformed request that makes `serve` throw. That must not crash the node.
    serve(req, res).catch(() => res.destroy())
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const cookieName = `swarm-dashboard-${port}`
  const token = randomBytes(32).toString('hex')
  const isAuthorized = (req: IncomingMessage): boolean =>
    auth.hasCookie(req, cookieName) || isSecret(req.headers.authorization ?? '', `Bearer ${token}`)

  const refuse = (res: ServerResponse, status: number, reason: string, headers: Record<string, string> = {}): void => {
    res.writeHead(status, { ...policy, ...headers, 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
  }

  async function serve(req: IncomingMessage, res: ServerResponse): Promise<void> {
    const refusalReason = checkHostAndOrigin(req, port, command)
    if (refusalReason !== undefined) return refuse(res, 403, refusalReason)
    if (auth.redeemKey(req)) {
      const headers = { ...policy, 'set-cookie': `${auth.cookie(cookieName)}; HttpOnly; SameSite=Strict; Path=/` }
      if (req.headers['sec-fetch-site'] !== 'cross-site')
        return void res.writeHead(303, { ...headers, location: '/' }).end()
      // On a cross-site navigation, the browser would omit the cookie after an HTTP redirect, so use a meta refresh.
      // This happens with `openBrowser`, which opens URLs from a local file.
      return void res
        .writeHead(200, { ...headers, 'content-type': 'text/html; charset=utf-8' })
        .end('<!doctype html><title>Swarm</title><meta http-equiv="refresh" content="0;url=/">\n')
    }
    if (!isAuthorized(req))
      return refuse(res, 401, `run \`${command}\` and open the URL that it prints; each one works once`)
    try {
      await forward(tunnel, policy, req, res)
    } catch (error) {
      if (res.headersSent) res.destroy()
      // The UI is down while the job resumes on another provider, so make the browser retry.
      else
        refuse(res, 502, `the job is not responding yet; this page will retry: ${(error as Error).message}`, {
          refresh: '3'
        })
    }
  }

  server.on('upgrade', (req, socket, head) => {
    socket.on('error', () => {})
    if (checkHostAndOrigin(req, port, command) !== undefined || !isAuthorized(req))
      return void socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
    upgrade(tunnel, req, socket, head).catch(() => socket.destroy())
  })

  return {
    token,
    closed: ended.signal,
    newUrl: () => `http://127.0.0.1:${port}${auth.newPath()}`,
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
  // The browser may have disconnected meanwhile.
  if (res.destroyed) return void connection.destroy()
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const headers = { ...forwardedHeaders(req), ...tunnel.headers, host: '127.0.0.1', connection: 'close' }
  const upstreamRequest = request({ method: req.method, path: req.url, headers, createConnection: () => connection })
  res.on('close', resolve)
  upstreamRequest.on('response', (upstreamResponse) => {
    try {
      res.writeHead(upstreamResponse.statusCode ?? 502, { ...forwardedHeaders(upstreamResponse), ...policy })
    } catch (error) {
      // The provider sent an invalid status or header.
      return reject(error as Error)
    }
    upstreamResponse.pipe(res)
    upstreamResponse.on('error', reject).on('close', () => connection.destroy())
  })
  // Without a listener for it, Node would close the connection on an unexpected upgrade and emit no error.
  upstreamRequest
    .on('error', reject)
    .on('upgrade', () => reject(new Error('it switched protocols without an upgrade request')))
  req.pipe(upstreamRequest)
  await promise.finally(() => connection.destroy())
}

function forwardedHeaders(message: IncomingMessage): Record<string, string | string[]> {
  return Object.fromEntries(
    Object.entries(message.headers).flatMap(([name, value]) =>
      value === undefined || DROPPED_HEADERS.has(name) ? [] : [[name, value]]
    )
  )
}

/** Proxies a WebSocket, which Ray's log view uses: sends the upgrade request, then copies bytes both ways. */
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
