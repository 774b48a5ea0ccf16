/** A deputy's only way out of its sandbox: connections to the nodes of this network, and to the allowed data hosts. */
import type { LookupAddress } from 'node:dns'
import { lookup } from 'node:dns/promises'
import { once } from 'node:events'
import { STATUS_CODES } from 'node:http'
import { connect, type Socket } from 'node:net'
import { type Duplex, pipeline } from 'node:stream'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { hostAccess } from '../../files/web/host-policy.ts'
import { isPublicAddress } from '../../files/web/public-address.ts'
import type { P2p } from '../../network/p2p/p2p.ts'

const MAX_TUNNELS = 256
const CONNECT_TIMEOUT_MS = 8000
/** Node abandons an address after this time, and its default is too short for a slow link. */
const ATTEMPT_TIMEOUT_MS = 2000
/** The handshakes of one deputy must neither occupy the host's dialer nor serve as a port scan. */
const MAX_HANDSHAKES_AT_ONCE = 16
const MAX_HANDSHAKES_PER_MINUTE = 240
const VERIFIED_MS = 10 * MINUTE_MS
const HTTPS_PORT = 443

export interface GatewayOptions {
  p2p: Pick<P2p, 'dial' | 'addrs'>
  /** The `dataHosts` setting as it applies to the deputy's user now, and the owner's hub and package indexes. */
  hosts: () => readonly string[]
  /** Their subdomains are allowed, like public data hosts. */
  domains?: readonly string[]
  /** For tests. */
  resolve?: (host: string) => Promise<LookupAddress[]>
  now?: () => number
  open?: typeof openSocket
}

export class Gateway {
  readonly #options: GatewayOptions
  readonly #now: () => number
  readonly #tunnels = new Set<Duplex>()
  /** When each multiaddr passed the network's handshake. */
  readonly #verifiedAt = new Map<string, number>()
  readonly #handshakes = new Map<string, Promise<boolean>>()
  #handshakeTimes: number[] = []
  #isOpen = true

  constructor(options: GatewayOptions) {
    this.#options = options
    this.#now = options.now ?? (() => performance.now())
  }

  /** Closing also ends the open connections. */
  setOpen(isOpen: boolean): void {
    this.#isOpen = isOpen
    if (!isOpen) for (const tunnel of this.#tunnels) tunnel.destroy()
  }

  /** Answers a CONNECT request on `tunnel`, and then carries its connection. Never rejects. */
  async serve(authority: string, tunnel: Duplex): Promise<void> {
    const isAvailable = this.#isOpen && this.#tunnels.size < MAX_TUNNELS
    if (!isAvailable) return refuse(tunnel, 503)
    this.#tunnels.add(tunnel.once('close', () => this.#tunnels.delete(tunnel)))
    const target = await this.#dial(authority).catch(() => 502)
    if (typeof target === 'number') return refuse(tunnel, target)
    if (tunnel.destroyed) return void target.destroy()
    tunnel.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(tunnel, target, tunnel, () => {})
  }

  /** @returns the connection, or the HTTP status that says why there is none */
  async #dial(authority: string): Promise<Socket | number> {
    const [, host, digits] = /^\[?([\w.:-]{1,253})\]?:(\d{1,5})$/.exec(authority) ?? []
    const url = URL.parse(`https://${authority}`)
    if (host === undefined || url === null) return 400
    const { hosts, domains = [], resolve = resolveHost, open = openSocket } = this.#options
    const port = Number(digits)
    const access = hostAccess(hosts(), url)
    const mayBePublic = access === 'public' || domains.some((domain) => url.hostname.endsWith(`.${domain}`))
    const isWeb = (ip: string): boolean =>
      access === 'listed' || (mayBePublic && port === HTTPS_PORT && isPublicAddress(ip))
    const addresses = await resolve(host)
    const webAddresses = addresses.filter(({ address }) => isWeb(address))
    if (webAddresses.length > 0) return (await open(webAddresses, port)) ?? 502
    let status = 403
    for (const each of addresses) {
      const multiaddr = `/ip${each.family}/${each.address}/tcp/${port}`
      if (!(await this.#isPeer(multiaddr))) continue
      const socket = await open([each], port)
      if (socket !== undefined) return socket
      this.#verifiedAt.delete(multiaddr)
      status = 502
    }
    return status
  }

  /** The host may not know the user's other friends, so it dials an address itself, under its own rules for dialing. */
  async #isPeer(address: string): Promise<boolean> {
    const { p2p } = this.#options
    if (p2p.addrs().some((own) => own.replace(/\/p2p\/\w+$/, '') === address)) return true
    const now = this.#now()
    for (const [each, at] of this.#verifiedAt) if (now > at + VERIFIED_MS) this.#verifiedAt.delete(each)
    if (this.#verifiedAt.has(address)) return true
    const pending = this.#handshakes.get(address)
    if (pending !== undefined) return await pending
    this.#handshakeTimes = this.#handshakeTimes.filter((at) => now < at + MINUTE_MS)
    if (this.#handshakes.size >= MAX_HANDSHAKES_AT_ONCE || this.#handshakeTimes.length >= MAX_HANDSHAKES_PER_MINUTE)
      return false
    this.#handshakeTimes.push(now)
    const handshake = this.#shakeHands(address).finally(() => this.#handshakes.delete(address))
    this.#handshakes.set(address, handshake)
    return await handshake
  }

  async #shakeHands(address: string): Promise<boolean> {
    try {
      await this.#options.p2p.dial(address, AbortSignal.timeout(CONNECT_TIMEOUT_MS))
      this.#verifiedAt.set(address, this.#now())
      return true
    } catch {
      return false
    }
  }
}

async function resolveHost(host: string): Promise<LookupAddress[]> {
  return await lookup(host, { all: true })
}

/**
 * Connects to exactly the addresses that were checked, to prevent DNS rebinding. Node alternates between their families,
 * so a route that silently drops IPv6 costs one attempt.
 */
async function openSocket(addresses: LookupAddress[], port: number): Promise<Socket | undefined> {
  const socket = connect({
    // Node calls `lookup` only for a name.
    host: 'checked.invalid',
    lookup: (_host, _options, callback) => process.nextTick(callback, null, addresses),
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: ATTEMPT_TIMEOUT_MS,
    port,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: MINUTE_MS
  })
  return await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_TIMEOUT_MS) }).then(
    () => socket.on('error', () => {}),
    () => void socket.destroy()
  )
}

function refuse(tunnel: Duplex, status: number): void {
  if (tunnel.destroyed) return
  tunnel.resume().end(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nconnection: close\r\n\r\n`)
}
