/**
 * The STUN client: asks other nodes' STUN servers for a socket's mapped address, and classifies the NAT.
 * Query from the port that will carry the traffic, because each local port gets its own mapping.
 */
import { randomBytes } from 'node:crypto'
import { addAbortListener } from 'node:events'
import { isIPv4 } from 'node:net'
import { type Endpoint, UdpReach } from '../../../protocol/messages/messages.ts'
import { pause } from '../../core/waiting.ts'
import type { DatagramPort } from './datagram-port.ts'
import { decodeReply, encodeRequest, type StunReply } from './stun-wire.ts'

/** The result of NAT detection for one socket. */
export interface UdpView {
  udp: UdpReach
  /** The socket's NAT-mapped address. Absent if no STUN server responded. */
  mapped?: Endpoint
  /** A user-facing description of unusual NAT behavior. */
  problem?: string
}

export interface StunOptions {
  /** @default 1500 */
  timeoutMs?: number
  signal?: AbortSignal
}

/** Two STUN servers show whether the NAT's mapping depends on the destination. The third is a spare. */
const MAX_SERVERS = 3
const RETRANSMIT_AT_MS = [100, 300, 700]
/** Extra time to wait for a reply from the alternate port before concluding that the NAT filters it. */
const ALTERNATE_PORT_GRACE_MS = 60

/** Returns the socket's NAT-mapped address from the first STUN response, or undefined if there is none. */
export async function queryMappedAddress(
  port: DatagramPort,
  servers: readonly Endpoint[],
  options: StunOptions = {}
): Promise<Endpoint | undefined> {
  const transactions = new Transactions(port, options)
  try {
    const replies = chooseServers(servers).map((server) => transactions.ask(server))
    return (await firstDefined(replies))?.mapped
  } finally {
    transactions.end()
  }
}

/**
 * Classifies the NAT: `open` lets in replies from any port, `easy` keeps one mapping for all destinations, `hard`
 * (symmetric) does not, and `none` means that UDP is unusable. If only one STUN server answers, its alternate port
 * serves as the second destination.
 */
export async function classifyNat(
  port: DatagramPort,
  servers: readonly Endpoint[],
  options: StunOptions = {}
): Promise<UdpView> {
  const transactions = new Transactions(port, options)
  try {
    const chosen = chooseServers(servers)
    const alternatePortReplies = chosen.map((server) => transactions.ask(server, true))
    const responses = chosen.map(async (server) => ({ server, reply: await transactions.ask(server) }))
    const first = await firstDefined(
      responses.map(async (response) => ((await response).reply === undefined ? undefined : response))
    )
    if (first?.reply === undefined) return { udp: UdpReach.none }
    const { server, reply } = first
    const { mapped } = reply
    const isOpen = await Promise.race([
      firstDefined(alternatePortReplies).then((alternateReply) => alternateReply !== undefined),
      pause(ALTERNATE_PORT_GRACE_MS + transactions.elapsedMs, transactions.ended).catch(() => undefined)
    ])
    const repeatedReply = await transactions.ask(server)
    if (repeatedReply !== undefined && repeatedReply.mapped.port !== mapped.port) {
      return { udp: UdpReach.none, mapped, problem: 'the NAT changes the port for each datagram' }
    }
    if (isOpen === true) return { udp: UdpReach.open, mapped }
    const otherReplies = responses
      .filter((_, i) => chosen[i] !== server)
      .map(async (response) => (await response).reply)
    const second =
      (await firstDefined(otherReplies)) ??
      (reply.otherPort === undefined ? undefined : await transactions.ask({ ...server, port: reply.otherPort }))
    return { udp: second !== undefined && second.mapped.port !== mapped.port ? UdpReach.hard : UdpReach.easy, mapped }
  } finally {
    transactions.end()
  }
}

/**
 * Picks servers of one address family, preferably IPv4, on distinct hosts: one host cannot reliably reveal a hard NAT.
 */
function chooseServers(servers: readonly Endpoint[]): Endpoint[] {
  const ipv4Servers = servers.filter(({ address }) => isIPv4(address))
  const hosts = new Map((ipv4Servers.length > 0 ? ipv4Servers : servers).map((server) => [server.address, server]))
  return [...hosts.values()].slice(0, MAX_SERVERS)
}

/** The first result that is not undefined, if any. */
async function firstDefined<T>(values: Array<Promise<T | undefined>>): Promise<T | undefined> {
  const found = values.map(async (value) => (await value) ?? Promise.reject(new Error('no answer')))
  return await Promise.any(found).catch(() => undefined)
}

/** The pending STUN transactions of one socket. They share one timeout. */
class Transactions {
  readonly #port: DatagramPort
  readonly #pending = new Map<string, (reply: StunReply) => void>()
  readonly ended: AbortSignal
  readonly #stop = new AbortController()
  readonly #startedAt = performance.now()
  readonly #unlisten: () => void

  constructor(port: DatagramPort, { timeoutMs = 1500, signal }: StunOptions) {
    this.#port = port
    this.ended = AbortSignal.any([this.#stop.signal, AbortSignal.timeout(timeoutMs), ...(signal ? [signal] : [])])
    this.#unlisten = port.listen((bytes) => {
      const reply = decodeReply(bytes)
      if (reply !== undefined) this.#pending.get(idKey(reply.id))?.(reply)
    })
  }

  get elapsedMs(): number {
    return performance.now() - this.#startedAt
  }

  /** Sends a binding request, with retransmissions. Resolves with undefined on timeout. */
  async ask(server: Endpoint, fromOtherPort = false): Promise<StunReply | undefined> {
    const id = randomBytes(12)
    const response = Promise.withResolvers<StunReply | undefined>()
    const send = (): void => {
      if (!this.ended.aborted) this.#port.send(encodeRequest({ id, fromOtherPort }), server)
    }
    const retransmitTimers = RETRANSMIT_AT_MS.map((ms) => setTimeout(send, ms))
    this.#pending.set(idKey(id), response.resolve)
    using _ = addAbortListener(this.ended, () => response.resolve(undefined))
    send()
    try {
      return await response.promise
    } finally {
      retransmitTimers.forEach(clearTimeout)
      this.#pending.delete(idKey(id))
    }
  }

  end(): void {
    this.#stop.abort()
    this.#unlisten()
  }
}

function idKey(id: Uint8Array): string {
  return Buffer.from(id).toString('hex')
}
