/** Establishes a direct UDP connection, using a relayed connection for signaling. `direct.ts` decides when. */
import { randomBytes } from 'node:crypto'
import type { Connection, Logger, Stream, Upgrader } from '@libp2p/interface'
import { lpStream } from '@libp2p/utils'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { queryMappedAddress } from '../../paths/stun-client.ts'
import { MAX_CANDIDATES, ownAddresses, vetEndpoints } from '../../wireguard/endpoints.ts'
import { directAddress, UdxConnection } from './connection.ts'
import { decodeHello, DirectError, encodeHello, type Hello, MAX_HELLO_BYTES, SECRET_BYTES } from './hello.ts'
import { Punch } from './punch.ts'
import { type OpenSocket, UdpSocket } from './udp-socket.ts'

/** The signaling protocol for hole punching. */
export const DIRECT_PROTOCOL = '/swarm/direct/1.0.0'

/** Timeout for learning the socket's NAT mapping from STUN servers. */
const STUN_TIMEOUT_MS = 1000
/** Timeout for closing a connection at shutdown. */
const CLOSE_MS = 500

export interface TransportOptions {
  upgrader: Upgrader
  /** Public nodes that report a socket's mapped address. */
  stunServers: () => Endpoint[]
  log: Logger
}

/** `connect` and `accept` reject if hole punching fails or the signal aborts. */
export class DirectTransport {
  readonly #options: TransportOptions
  readonly #socket = new UdpSocket()
  readonly #connections = new Set<UdxConnection>()

  constructor(options: TransportOptions) {
    this.#options = options
  }

  /** Initiates hole punching with the peer of a relayed connection. Calls `onAgreed` when signaling is done. */
  async connect(relayed: Connection, onAgreed: () => void, signal: AbortSignal): Promise<Connection> {
    const upgraded = Promise.withResolvers<Connection>()
    await this.#withSocket(async (socket) => {
      const localStream = socket.createStream()
      let stream: Stream | undefined
      let punch: Punch | undefined
      try {
        const hello = await this.#createHello(socket, localStream.id, relayed, signal)
        stream = await relayed.newStream(DIRECT_PROTOCOL, { signal })
        const frames = lpStream(stream, { maxDataLength: MAX_HELLO_BYTES })
        await frames.write(encodeHello(hello), { signal })
        const peerHello = decodeHello((await frames.read({ signal })).subarray())
        await stream.close({ signal })
        onAgreed()
        const candidates = usableCandidates(peerHello, socket, relayed)
        if (candidates.length === 0) throw new DirectError('the peer has no usable address')
        const secrets = [hello.secret, peerHello.secret] as const
        punch = new Punch({ socket, candidates, secrets, isInitiator: true, signal })
        const endpoint = await punch.answered
        if (endpoint === undefined) throw new DirectError(`no answer from ${candidates.map(textOf).join(', ')}`)
        localStream.connect(peerHello.stream, endpoint)
        const raw = this.#wrap(localStream.stream, endpoint, relayed, 'outbound')
        upgraded.resolve(await this.#options.upgrader.upgradeOutbound(raw, { signal }))
        return raw
      } catch (error) {
        localStream.stream.destroy()
        stream?.abort(error as Error)
        throw error
      } finally {
        punch?.end()
      }
    })
    return await upgraded.promise
  }

  /** Accepts a peer's hole punching request, on a stream of `DIRECT_PROTOCOL`. */
  async accept(stream: Stream, relayed: Connection, signal: AbortSignal): Promise<void> {
    await this.#withSocket(async (socket) => {
      const arrived = Promise.withResolvers<Endpoint>()
      let peerHello: Hello | undefined
      let punch: Punch | undefined
      const localStream = socket.createStream((from) => {
        if (peerHello === undefined || punch?.isProven(from) !== true) return false
        localStream.connect(peerHello.stream, from)
        arrived.resolve(from)
        return true
      })
      try {
        const frames = lpStream(stream, { maxDataLength: MAX_HELLO_BYTES })
        peerHello = decodeHello((await frames.read({ signal })).subarray())
        const hello = await this.#createHello(socket, localStream.id, relayed, signal)
        const candidates = usableCandidates(peerHello, socket, relayed)
        const secrets = [peerHello.secret, hello.secret] as const
        punch = new Punch({ socket, candidates, secrets, isInitiator: false, signal })
        await frames.write(encodeHello(hello), { signal })
        await stream.close({ signal })
        const endpoint = await Promise.race([arrived.promise, punch.ended])
        if (endpoint === undefined) throw new DirectError('no datagram of the peer arrived')
        const raw = this.#wrap(localStream.stream, endpoint, relayed, 'inbound')
        await this.#options.upgrader.upgradeInbound(raw, { signal })
        return raw
      } catch (error) {
        localStream.stream.destroy()
        throw error
      } finally {
        punch?.end()
      }
    })
  }

  /** Closes all connections. Takes two seconds at most. */
  async close(): Promise<void> {
    const signal = AbortSignal.timeout(CLOSE_MS)
    await Promise.all(
      [...this.#connections].map((connection) =>
        connection.close({ signal }).catch((error: Error) => connection.abort(error))
      )
    )
    await this.#socket.close()
  }

  /** The socket stays in use until the connection is closed. */
  async #withSocket(connect: (socket: OpenSocket) => Promise<UdxConnection>): Promise<void> {
    try {
      const connection = await connect(await this.#socket.acquire())
      if (connection.status !== 'open') throw new DirectError('the peer closed the connection at once')
      this.#connections.add(connection)
      connection.addEventListener('close', () => {
        this.#connections.delete(connection)
        this.#socket.release()
      })
    } catch (error) {
      this.#socket.release()
      throw error
    }
  }

  async #createHello(socket: OpenSocket, stream: number, relayed: Connection, signal: AbortSignal): Promise<Hello> {
    const mapped = await queryMappedAddress(socket, this.#options.stunServers(), { timeoutMs: STUN_TIMEOUT_MS, signal })
    const { addresses } = ownAddresses(isOnLoopback(relayed) ? { loopback: true } : {})
    const localEndpoints = addresses.map((address) => ({ address, port: socket.port }))
    const candidates = (mapped === undefined ? localEndpoints : [mapped, ...localEndpoints]).slice(0, MAX_CANDIDATES)
    return { candidates, stream, secret: randomBytes(SECRET_BYTES) }
  }

  #wrap(
    stream: ConstructorParameters<typeof UdxConnection>[0],
    endpoint: Endpoint,
    { remotePeer }: Connection,
    direction: 'inbound' | 'outbound'
  ): UdxConnection {
    const log = this.#options.log.newScope('connection')
    return new UdxConnection(stream, { remoteAddr: directAddress(endpoint, remotePeer.toString()), direction, log })
  }
}

/** The peer's addresses that this node may send to. */
function usableCandidates({ candidates }: Hello, { hasIpv6 }: OpenSocket, relayed: Connection): Endpoint[] {
  const allowLoopback = isOnLoopback(relayed) || ownAddresses().onLoopback
  return vetEndpoints(candidates, { allowLoopback, hasIpv6 })
}

/** Whether the relay is on this machine, as in a testnet. Then the peer is there too. */
function isOnLoopback({ remoteAddr }: Connection): boolean {
  return /^\/(ip4\/127\.|ip6\/::1\/)/.test(remoteAddr.toString())
}

function textOf({ address, port }: Endpoint): string {
  return `${address}:${port}`
}
