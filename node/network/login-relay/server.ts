/** The relay on a cluster's login node: an HTTP proxy inside TLS that accepts only CONNECT, and only with its password. */
import { hash, randomBytes, timingSafeEqual } from 'node:crypto'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { createServer, type IncomingMessage, STATUS_CODES } from 'node:http'
import { connect, isIP, type LookupFunction, type Socket } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { RELAY_USER } from '../../core/login-relay-url.ts'
import { splice } from '../../machine/privileged/network/splice.ts'
import { ipKind } from '../ip-kinds.ts'
import { type Acceptor, listenTls } from '../streams/tls.ts'
import { type Relay, tlsKeyOf } from './file.ts'

/** Timeout for the CONNECT request, and for dialing its target. */
const CONNECT_TIMEOUT_MS = 20_000
/** Detects hosts that lost power without closing their connections. */
const KEEP_ALIVE = { keepAlive: true, keepAliveInitialDelay: 60_000 }
/** Limit on unauthenticated connections per host. */
const MAX_UNAUTHENTICATED = 256

export interface RelayServerOptions {
  /** The address to listen on. @default all */
  address?: string | undefined
  port?: number | undefined
  mayReach?: (ip: string) => boolean
}

/** Services on loopback trust their callers, and link-local addresses lead to a cloud's metadata. */
function isRoutable(ip: string): boolean {
  return !['loopback', 'unusable'].includes(ipKind(ip))
}

export async function serveRelay({
  address,
  port = 0,
  mayReach = isRoutable
}: RelayServerOptions): Promise<{ relay: Relay } & Disposable> {
  const key = randomBytes(32).toString('hex')
  const password = randomBytes(24).toString('hex')
  const expectedAuthHash = hash('sha256', `Basic ${btoa(`${RELAY_USER}:${password}`)}`, 'buffer')
  const sockets = new Set<Socket>()
  const unauthenticated = new Map<Socket, NodeJS.Timeout>()
  const clearAuthTimer = (socket: Socket): void => {
    clearTimeout(unauthenticated.get(socket))
    unauthenticated.delete(socket)
  }
  const track = (socket: Socket): Socket => {
    sockets.add(socket)
    return socket.on('error', () => {}).once('close', () => sockets.delete(socket))
  }

  const server = createServer((_, response) => {
    response.writeHead(405, { allow: 'CONNECT', connection: 'close' }).end()
  })
  server.on('connection', (socket) => {
    track(socket).once('close', () => clearAuthTimer(socket))
    const fromSameHost = [...unauthenticated.keys()].filter(
      ({ remoteAddress }) => remoteAddress === socket.remoteAddress
    )
    if (fromSameHost.length >= MAX_UNAUTHENTICATED) fromSameHost[0]?.destroy()
    unauthenticated.set(
      socket,
      setTimeout(() => socket.destroy(), CONNECT_TIMEOUT_MS)
    )
  })
  server.on('connect', ({ url = '', headers }: IncomingMessage, socket: Socket, head: Buffer) => {
    if (!timingSafeEqual(hash('sha256', headers['proxy-authorization'] ?? '', 'buffer'), expectedAuthHash))
      return refuse(socket, 407)
    clearAuthTimer(socket)
    void dial(url, mayReach).then((target) => {
      if (typeof target === 'number') return refuse(socket, target)
      if (socket.destroyed) return void target.destroy()
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      track(target).write(head)
      splice(target, socket)
    })
  })
  const closed = new AbortController()
  const acceptor: Acceptor = { key: tlsKeyOf({ key }), accept: (socket) => server.emit('connection', socket) }
  const bound = await listenTls({ host: address, port, signal: closed.signal }, (identity) =>
    identity === acceptor.key.identity && !closed.signal.aborted ? acceptor : undefined
  )
  const addresses = ['::', '0.0.0.0'].includes(bound.address) ? ownAddresses() : [bound.address]
  return {
    relay: { host: hostname(), pid: process.pid, addresses, port: bound.port, key, password },
    [Symbol.dispose]() {
      closed.abort()
      for (const socket of sockets) socket.destroy()
    }
  }
}

function ownAddresses(): string[] {
  return Object.values(networkInterfaces())
    .flatMap((rows = []) => rows.map(({ address }) => address))
    .filter(isRoutable)
}

function refuse(socket: Socket, status: number): void {
  const challenge = status === 407 ? 'proxy-authenticate: Basic realm="swarm"\r\n' : ''
  socket.end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${challenge}connection: close\r\n\r\n`).destroySoon()
}

/** @returns the connection, or the HTTP status that says why there is none */
async function dial(authority: string, mayReach: (ip: string) => boolean): Promise<Socket | number> {
  const [, host, port] = /^\[?([\w.:-]+)\]?:(\d{1,5})$/.exec(authority) ?? []
  if (host === undefined || Number(port) > 65_535) return 400
  if (isIP(host) !== 0 && !mayReach(host)) return 403
  let status = 502
  // Connect to exactly the addresses that were checked, to prevent DNS rebinding.
  const checkedLookup: LookupFunction = (name, _, callback) =>
    void lookup(name, { all: true }).then(
      (found) => {
        const allowed = found.filter(({ address }) => mayReach(address))
        if (allowed.length === 0) status = 403
        callback(allowed.length === 0 ? new Error('forbidden') : null, allowed)
      },
      (error: Error) => callback(error, [])
    )
  const options = { ...KEEP_ALIVE, noDelay: true, allowHalfOpen: true, autoSelectFamily: true }
  const target = connect({ ...options, host, port: Number(port), lookup: checkedLookup })
  try {
    await once(target, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) })
    return target
  } catch {
    target.destroy()
    return status
  }
}
