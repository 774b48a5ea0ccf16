/**
 * A circuit relay v2 server with backpressure and rate limits. The one in `@libp2p/circuit-relay-v2` 4.2.13 buffers
 * without limit for a slow receiver, and cannot limit rates.
 */
import type { Connection, PeerId as Libp2pPeerId, Stream } from '@libp2p/interface'
import { peerIdFromMultihash } from '@libp2p/peer-id'
import { type LengthPrefixedStream, lpStream } from '@libp2p/utils'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { hostOf, isRelayed } from '../addresses.ts'
import type { Bans } from '../peers/bans.ts'
import { chunks, sendAll } from '../frames.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'
import type { RateLimiter } from './relay-rate.ts'
import {
  decodeHopRequest,
  encodeHopStatus,
  encodeStopConnect,
  HOP_PROTOCOL,
  isStopAccepted,
  MAX_RELAY_MESSAGE_BYTES,
  MAX_RELAY_CIRCUITS,
  RelayStatus,
  STOP_PROTOCOL
} from './relay-wire.ts'

/** The reservation TTL. A reservation also ends when its connection closes. */
const RESERVATION_MS = 3_600_000
/** Timeout for a hop request, including the stop handshake with the target. */
const REQUEST_TIMEOUT_MS = 10_000
/** Limit on one peer's connect requests per `RATE_WINDOW_MS`. Each costs the target a handshake. */
const MAX_REQUESTS = 256
const RATE_WINDOW_MS = 10_000
/** Protects peers with a reservation from connection pruning. */
export const RELAYED_TAG = 'swarm-relayed'

export interface RelayServerOptions {
  maxReservations: number
  maxPerHost: number
  bans: Pick<Bans, 'isBanned'>
  /** Creates the rate limiter for a new circuit. */
  newPace: () => RateLimiter
}

interface Reservation {
  host: string
  endsAt: number
}

export function createRelayServer(node: SwarmLibp2p, options: RelayServerOptions) {
  const { bans, maxReservations, maxPerHost, newPace } = options
  const reservations = new Map<PeerId, Reservation>()
  const circuitCounts = new Map<PeerId, number>()
  /** The number of connect requests per peer in the current rate limit window. */
  let requests = { since: -Infinity, of: new Map<PeerId, number>() }
  let running: AbortController | undefined
  node.addEventListener('peer:disconnect', ({ detail: peer }) => reservations.delete(peer.toString()))

  const hasCapacity = (peer: PeerId, host: string): boolean => {
    const others = [...reservations].filter(([other, { endsAt }]) => other !== peer && endsAt > performance.now())
    return others.length < maxReservations && others.filter(([, other]) => other.host === host).length < maxPerHost
  }
  const reserve = async (connection: Connection): Promise<Uint8Array> => {
    const peer = connection.remotePeer.toString()
    const host = hostOf(connection.remoteAddr)?.host ?? ''
    if (!hasCapacity(peer, host)) return encodeHopStatus(RelayStatus.reservationRefused)
    reservations.set(peer, { host, endsAt: performance.now() + RESERVATION_MS })
    const tags = { [RELAYED_TAG]: { value: 10, ttl: RESERVATION_MS } }
    await node.peerStore.merge(connection.remotePeer, { tags }).catch(node.services.storeErrors.log)
    const addrs = node.getMultiaddrs().filter((address) => !isRelayed(address))
    const expire = Math.floor((Date.now() + RESERVATION_MS) / 1000)
    return encodeHopStatus(RelayStatus.ok, { expire, addrs: addrs.slice(0, 8).map(({ bytes }) => bytes) })
  }

  const isOverRateLimit = (peer: PeerId): boolean => {
    const now = performance.now()
    if (now - requests.since > RATE_WINDOW_MS) requests = { since: now, of: new Map() }
    const count = (requests.of.get(peer) ?? 0) + 1
    requests.of.set(peer, count)
    return count > MAX_REQUESTS
  }

  /** Opens a stream to a peer with a reservation, or returns an error status. */
  const openStopStream = async (
    from: Connection,
    peer: Libp2pPeerId,
    signal: AbortSignal
  ): Promise<Stream | RelayStatus> => {
    const endsAt = reservations.get(peer.toString())?.endsAt ?? 0
    // Use the newest connection: if the peer's address changed, the older ones are dead.
    const connection = node
      .getConnections(peer)
      .findLast(({ remoteAddr, status }) => !isRelayed(remoteAddr) && status === 'open')
    if (endsAt < performance.now() || connection === undefined) return RelayStatus.noReservation
    const ends = [from.remotePeer.toString(), peer.toString()]
    if (
      isOverRateLimit(from.remotePeer.toString()) ||
      ends.some((end) => (circuitCounts.get(end) ?? 0) >= MAX_RELAY_CIRCUITS)
    )
      return RelayStatus.resourceLimitExceeded
    let stream: Stream | undefined
    try {
      stream = await connection.newStream(STOP_PROTOCOL, { signal, maxOutboundStreams: MAX_RELAY_CIRCUITS })
      const frames = framesOf(stream)
      await frames.write(encodeStopConnect(from.remotePeer.toMultihash().bytes), { signal })
      if (isStopAccepted((await frames.read({ signal })).subarray())) return frames.unwrap()
      stream.abort(new Error('the peer refuses the connection'))
    } catch (error) {
      stream?.abort(error as Error)
    }
    return RelayStatus.connectionFailed
  }

  /** Forwards bytes in both directions until the streams close. */
  const bridge = async (a: Stream, b: Stream, ends: PeerId[], stopped: AbortSignal): Promise<void> => {
    for (const end of ends) circuitCounts.set(end, (circuitCounts.get(end) ?? 0) + 1)
    const rateLimit = newPace()
    const abortBoth = (error: Error): void => {
      a.abort(error)
      b.abort(error)
    }
    const onStopped = (): void => abortBoth(stopped.reason as Error)
    stopped.addEventListener('abort', onStopped, { once: true })
    try {
      await Promise.all([forward(a, b, rateLimit, stopped), forward(b, a, rateLimit, stopped)])
    } catch (error) {
      abortBoth(error as Error)
    } finally {
      stopped.removeEventListener('abort', onStopped)
      for (const end of ends) {
        const remaining = (circuitCounts.get(end) ?? 1) - 1
        if (remaining > 0) circuitCounts.set(end, remaining)
        else circuitCounts.delete(end)
      }
    }
  }

  const serve = async (stream: Stream, connection: Connection, stopped: AbortSignal): Promise<void> => {
    const signal = AbortSignal.any([stopped, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
    const frames = framesOf(stream)
    const respond = async (bytes: Uint8Array): Promise<void> => {
      await frames.write(bytes, { signal })
      await stream.close({ signal })
    }
    try {
      const request = decodeHopRequest((await frames.read({ signal })).subarray())
      // Chained relays would hide the real client.
      if (isRelayed(connection.remoteAddr) || bans.isBanned(connection.remotePeer.toString()))
        return await respond(encodeHopStatus(RelayStatus.permissionDenied))
      if (request.type === 'unknown') return await respond(encodeHopStatus(RelayStatus.unexpectedMessage))
      if (request.type === 'reserve') return await respond(await reserve(connection))
      const peer = peerOf(request.peer)
      const target = await openStopStream(connection, peer, signal)
      if (typeof target === 'number') return await respond(encodeHopStatus(target))
      await frames.write(encodeHopStatus(RelayStatus.ok), { signal })
      await bridge(frames.unwrap(), target, [connection.remotePeer.toString(), peer.toString()], stopped)
    } catch (error) {
      stream.abort(error as Error)
    }
  }

  return {
    /** Registers the hop protocol, which identify then advertises. */
    start: async (): Promise<void> => {
      if (running !== undefined) return
      running = new AbortController()
      const { signal } = running
      await node.handle(HOP_PROTOCOL, (stream, connection) => void serve(stream, connection, signal), {
        maxInboundStreams: MAX_RELAY_CIRCUITS,
        maxOutboundStreams: MAX_RELAY_CIRCUITS
      })
    },
    /** Ends all relayed connections. */
    stop: async (): Promise<void> => {
      if (running === undefined) return
      running.abort(new Error('this node no longer relays'))
      running = undefined
      reservations.clear()
      await node.unhandle(HOP_PROTOCOL)
    }
  }
}

/** Parses an untrusted peer ID. Swarm's Ed25519 IDs are identity multihashes, so any other kind throws. */
function peerOf(id: Uint8Array): Libp2pPeerId {
  const multihash = Uint8Array.from(id)
  const [code, size] = multihash
  if (code !== 0 || size !== multihash.length - 2) throw new Error('that is not the id of a node')
  return peerIdFromMultihash({ code, size, digest: multihash.subarray(2), bytes: multihash })
}

function framesOf(stream: Stream): LengthPrefixedStream<Stream> {
  return lpStream(stream, { maxDataLength: MAX_RELAY_MESSAGE_BYTES })
}

async function forward(from: Stream, to: Stream, rateLimit: RateLimiter, signal: AbortSignal): Promise<void> {
  for await (const chunk of chunks(from)) {
    await rateLimit(chunk.byteLength, signal)
    await sendAll(to, chunk, signal)
  }
  await to.close({ signal })
}
