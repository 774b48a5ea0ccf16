/** Opens streams to peers by their id. */
import type { PeerId as Libp2pPeerId, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { withoutPeer } from './addresses.ts'
import type { Direct } from './direct/direct.ts'
import { reasonOf, UnreachableError } from './errors.ts'
import type { SwarmLibp2p } from './swarm-libp2p.ts'
import type { PeerMemory } from './peers/memory.ts'

/** Timeout for finding a peer, dialing it and negotiating the protocol. */
const DIAL_TIMEOUT_MS = 10_000
/** Limits for rediscovering a peer: how many relays are tried, and the DHT lookup's timeout. */
const MAX_RELAYS = 8
const LOOKUP_MS = 4000
/** Long enough for each address of an advert to time out in turn. */
const SEARCH_MS = 60_000
/** Limits background searches, so that most of libp2p's dial slots stay free for foreground dials. */
const MAX_SEARCHES = 8
/** A connection can close while the peer is up, as when libp2p drops one of two. Nothing was sent, so a retry is safe. */
const CLOSED_WHILE_OPENING = new Set(['UnexpectedEOFError', 'StreamStateError', 'ConnectionClosedError'])

/** Opens a stream to a peer. Throws `UnreachableError`. */
export type OpenStream = (to: PeerId, protocol: string, signal?: AbortSignal) => Promise<Stream>

/**
 * Uses an existing connection, then the addresses in the peer store, then the DHT. The DHT is queried only if there is
 * a connected peer: kad-dht would otherwise wait for one until the signal aborts.
 * @param relays addresses of connected nodes that relay connections
 */
export function createOpenStream(
  node: SwarmLibp2p,
  memory: Pick<PeerMemory, 'ready'>,
  relays: () => Multiaddr[]
): OpenStream {
  const isUnknown = async (to: Libp2pPeerId): Promise<boolean> => {
    if (node.getPeers().length > 0) return false
    const peerInfo = await node.peerStore.get(to).catch(node.services.storeErrors.log)
    return (peerInfo?.addresses.length ?? 0) === 0
  }
  /**
   * Rediscovers a peer whose known addresses fail, for example because its relay is gone. Tries this node's connected
   * relays, where the peer often has a reservation, and then the DHT.
   */
  const rediscover = async (to: Libp2pPeerId, signal: AbortSignal): Promise<void> => {
    const circuitAddresses = relays()
      .slice(0, MAX_RELAYS)
      .map((relay) => relay.encapsulate(`/p2p-circuit/p2p/${to.toString()}`))
    if (
      circuitAddresses.length > 0 &&
      (await node.dial(circuitAddresses, { signal }).catch(() => undefined)) !== undefined
    )
      return
    const found: Multiaddr[] = []
    const timeoutSignal = AbortSignal.any([signal, AbortSignal.timeout(LOOKUP_MS)])
    for await (const event of node.services.dht.findPeer(to, { signal: timeoutSignal, useCache: false }))
      if (event.name === 'FINAL_PEER') found.push(...event.peer.multiaddrs)
    await node.dial(
      found.map((address) => multiaddr(`${withoutPeer(address)}/p2p/${to.toString()}`)),
      { signal }
    )
  }
  const searches = new Set<PeerId>()
  /**
   * Addresses are dialed in a fixed order, so if a peer's address has changed, two dead ones would use up every dial's
   * timeout. This tries all of them and then the DHT in the background, for the caller's next attempt. Stopping libp2p
   * aborts it.
   */
  const search = (to: Libp2pPeerId): void => {
    const id = to.toString()
    if (searches.has(id) || searches.size >= MAX_SEARCHES || node.status !== 'started') return
    searches.add(id)
    node
      .dial(to, { signal: AbortSignal.timeout(SEARCH_MS) })
      .catch(async () => {
        if (node.status === 'started' && node.getPeers().length > 0)
          await rediscover(to, AbortSignal.timeout(DIAL_TIMEOUT_MS))
      })
      .catch(() => undefined)
      .finally(() => searches.delete(id))
  }

  return async (to, protocol, signal) => {
    await memory.ready(to)
    const peer = peerIdFromString(to)
    if (await isUnknown(peer)) throw new UnreachableError(to, [])
    const startedMs = performance.now()
    const timeoutSignal = AbortSignal.timeout(DIAL_TIMEOUT_MS)
    const options = {
      signal: signal === undefined ? timeoutSignal : AbortSignal.any([signal, timeoutSignal]),
      negotiateFully: false
    }
    try {
      return await node.dialProtocol(peer, protocol, options).catch(async (error: Error) => {
        if (!CLOSED_WHILE_OPENING.has(error.name)) throw error
        return await node.dialProtocol(peer, protocol, options)
      })
    } catch (cause) {
      // A caller that gives up early, such as a lookup, does not need this particular peer.
      if (options.signal.aborted && performance.now() - startedMs > DIAL_TIMEOUT_MS / 2) search(peer)
      const isLost = node.getConnections(peer).length === 0 && node.getPeers().length > 0
      if (!isLost || options.signal.aborted) throw new UnreachableError(to, [reasonOf(cause)], { cause })
      try {
        await rediscover(peer, options.signal)
        return await node.dialProtocol(peer, protocol, options)
      } catch {
        throw new UnreachableError(to, [reasonOf(cause)], { cause })
      }
    }
  }
}

/**
 * For bulk transfers. Uses a direct connection if there is one. Otherwise this stream is relayed, and hole punching
 * starts for later streams.
 */
export function preferDirect(open: OpenStream, direct: Pick<Direct, 'want'>): OpenStream {
  return async (to, protocol, signal) => {
    const candidateExchange = direct.want(to)
    const stream = await open(to, protocol, signal)
    await candidateExchange
    // The first call did nothing if the peer was not connected yet.
    await direct.want(to)
    return stream
  }
}
