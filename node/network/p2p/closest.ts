/** Finds the peers closest to a key in the DHT, and estimates how many nodes the network has. */
import { hash } from 'node:crypto'
import type { PeerId as Libp2pPeerId } from '@libp2p/interface'
import type { KadDHT } from '@libp2p/kad-dht'
import { peerIdFromString } from '@libp2p/peer-id'
import { estimateNodes } from '../../../protocol/market/answers.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { reasonOf } from './errors.ts'

/** The routing table is public, but missing in the types of kad-dht. */
export interface RoutedDht extends KadDHT {
  routingTable: {
    size: number
    closestPeers: (kadId: Uint8Array, options: { count: number }) => Libp2pPeerId[]
    remove: (peer: Libp2pPeerId) => Promise<void>
    addEventListener: (type: 'peer:add', listener: () => void) => void
  }
}

/** Peers sorted by distance to a key, including this node. `complete` is false if the DHT walk failed. */
export interface Closest {
  peers: PeerId[]
  complete: boolean
  reason?: string
}

export type ClosestFinder = ReturnType<typeof createClosestFinder>

/**
 * Number of closest peers that are kept for a key. Eight are queried, and the others replace those that do not respond.
 */
const MAX_CLOSEST = 16
/** Timeout for a DHT walk, which normally takes between tens of milliseconds (loopback) and two seconds. */
const WALK_TIMEOUT_MS = 4000
const CACHE_TTL_MS = 30_000
const MAX_CACHED = 512
/**
 * If the routing table has at most this many peers and a walk finds no new ones, it holds the whole network. No walk is
 * needed for a while then.
 */
const SMALL_NETWORK = 32
/**
 * How long a DHT server trusts that result. A node that joins connects to it, which ends the trust at once. A DHT
 * client hears of nobody, and walks again after `CACHE_TTL_MS`.
 */
const SERVER_TABLE_TTL_MS = 600_000

/** A peer's Kademlia ID: the SHA-256 of its multihash, as in kad-dht. */
function kadIdOf(peer: PeerId): Buffer {
  return hash('sha256', peerIdFromString(peer).toMultihash().bytes, 'buffer')
}

/** Sorts peers by XOR distance to a key. kad-dht never returns the local node, so callers add it. */
export function sortByDistance(key: string, peers: Iterable<PeerId>): PeerId[] {
  const target = hash('sha256', key, 'buffer')
  return [...new Set(peers)]
    .map((peer) => ({ peer, distance: kadIdOf(peer).map((byte, i) => byte ^ (target[i] as number)) }))
    .sort((a, b) => Buffer.compare(a.distance, b.distance))
    .map(({ peer }) => peer)
}

/** kad-dht's bucket size: the routing table holds this many nearest neighbors, if the network has them. */
const NEIGHBOURS = 20

/** The XOR distance of two Kademlia IDs, as a fraction of the keyspace. */
function relativeDistance(a: Buffer, b: Buffer): number {
  return (((a.readUInt32BE() ^ b.readUInt32BE()) >>> 0) + 1) / 2 ** 32
}

/** Every DHT query gets its own timeout, because kad-dht would otherwise wait 180 s and then throw. */
export function createClosestFinder(self: PeerId, dht: RoutedDht) {
  const cache = new RecentMap<string, { at: number; found: Closest }>(MAX_CACHED)
  let tableCompleteUntil = -Infinity
  const closestInTable = (key: string, count: number): PeerId[] =>
    sortByDistance(key, [self, ...dht.routingTable.closestPeers(hash('sha256', key, 'buffer'), { count }).map(String)])
  /** The peers that have answered the running walks. A full bucket keeps them out of the routing table. */
  const progress = new Set<{ key: string; peers: PeerId[] }>()
  const answered = (key: string): PeerId[] => [...progress].flatMap((each) => (each.key === key ? each.peers : []))
  const local = (key: string): PeerId[] =>
    sortByDistance(key, [...closestInTable(key, MAX_CLOSEST), ...answered(key)]).slice(0, MAX_CLOSEST)

  const walk = async (key: string, signal: AbortSignal): Promise<Closest> => {
    const found: PeerId[] = []
    const tablePeers = new Set(closestInTable(key, SMALL_NETWORK + 1))
    let reason: string | undefined
    const own = { key, peers: [] as PeerId[] }
    progress.add(own)
    try {
      const options = { signal: AbortSignal.any([signal, AbortSignal.timeout(WALK_TIMEOUT_MS)]) }
      for await (const event of dht.getClosestPeers(new TextEncoder().encode(key), options)) {
        if (event.name === 'PEER_RESPONSE') own.peers.push(event.from.toString())
        if (event.name === 'FINAL_PEER') found.push(event.peer.id.toString())
      }
    } catch (error) {
      reason = `walk to ${key}: ${reasonOf(error)}`
    }
    const complete = reason === undefined
    if (
      complete &&
      tablePeers.size <= SMALL_NETWORK &&
      found.length > 0 &&
      found.every((peer) => tablePeers.has(peer))
    ) {
      tableCompleteUntil = performance.now() + (dht.getMode() === 'server' ? SERVER_TABLE_TTL_MS : CACHE_TTL_MS)
    }
    const peers = sortByDistance(key, [self, ...found, ...(complete ? [] : local(key))]).slice(0, MAX_CLOSEST)
    progress.delete(own)
    return reason === undefined ? { peers, complete } : { peers, complete, reason }
  }

  return {
    /** The closest peers in the routing table, and among those that have answered a running walk. */
    local,
    /**
     * Estimates the network's size from the distance to the nearest neighbors. An incomplete routing table makes the
     * estimate too low, never too high.
     */
    networkNodes: (): number => {
      const kadId = kadIdOf(self)
      const nearest = dht.routingTable.closestPeers(kadId, { count: NEIGHBOURS })
      const farthest = nearest[NEIGHBOURS - 1]
      if (farthest === undefined) return nearest.length + 1
      return estimateNodes(NEIGHBOURS, relativeDistance(kadId, kadIdOf(String(farthest))))
    },
    /**
     * In a small network, one walk shows whether the routing table is complete. If so, the next lookups skip their
     * walks.
     */
    survey: async (signal: AbortSignal): Promise<void> => {
      const { size } = dht.routingTable
      if (size > 0 && size < SMALL_NETWORK && performance.now() >= tableCompleteUntil) await walk(self, signal)
    },
    /** Clears cached walks, because a peer has connected, disconnected or failed to respond. */
    reset: (): void => {
      cache.clear()
      tableCompleteUntil = -Infinity
    },
    /**
     * Walks the DHT. After `WALK_TIMEOUT_MS`, or on failure, the result comes from `local`. Results are
     * cached for `CACHE_TTL_MS`. `skipCache` ignores a cached result.
     */
    find: async (key: string, signal: AbortSignal, skipCache = false): Promise<Closest> => {
      const cached = cache.get(key)
      if (!skipCache && cached !== undefined && performance.now() - cached.at < CACHE_TTL_MS) return cached.found
      if (performance.now() < tableCompleteUntil) return { peers: local(key), complete: true }
      // There is no peer to query. kad-dht would wait for its first peer until the signal aborts.
      if (dht.routingTable.size === 0) return { peers: [self], complete: true }
      const found = await walk(key, signal)
      if (found.complete && found.peers.length > 1) cache.set(key, { at: performance.now(), found })
      return found
    }
  }
}
