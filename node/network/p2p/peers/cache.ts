/**
 * A write-through cache of decoded peer store records. libp2p locks, reads, decodes and rewrites a peer's record for
 * every stream and every DHT response that mentions the peer, usually without changing it.
 */
import type { Peer, PeerData, PeerId, PeerStore, Tag } from '@libp2p/interface'
import { RecentMap } from '../../../core/recent-map.ts'

/** Larger than a node's connection limit. */
const MAX_ENTRIES = 500
/** Entries expire so that records get rewritten, because `joining/memory.ts` evicts by last write time. */
const TTL_MS = 3_600_000

/** `peer` is absent during a write, and after a failed one. */
interface CacheEntry {
  peer?: Peer
  untilMs: number
}

/** Patches the store in place, because libp2p's components already hold references to it. */
export function cachePeers(store: PeerStore, monoMs = (): number => performance.now()): void {
  const cache = new RecentMap<string, CacheEntry>(MAX_ENTRIES)
  const { get, merge, patch, save, delete: remove } = store

  const cachedPeer = (id: PeerId): Peer | undefined => {
    const entry = cache.get(id.toString())
    if (entry?.peer === undefined || monoMs() >= entry.untilMs) return undefined
    cache.set(id.toString(), entry)
    return entry.peer
  }
  /**
   * The store applies writes in order. Each write gets a new entry, so an earlier result cannot replace a later one.
   */
  const writeThrough = async (id: PeerId, write: () => Promise<Peer>): Promise<Peer> => {
    const entry: CacheEntry = { untilMs: 0 }
    cache.set(id.toString(), entry)
    const peer = await write()
    entry.peer = copyOf(peer)
    entry.untilMs = monoMs() + Math.min(TTL_MS, ...Array.from(peer.tags.values(), msLeftOf))
    return peer
  }

  store.get = async (id, options) => {
    const peer = cachedPeer(id)
    return peer === undefined ? await get.call(store, id, options) : copyOf(peer)
  }
  store.merge = async (id, data, options) => {
    const peer = cachedPeer(id)
    if (peer !== undefined && hasAll(peer, data)) return copyOf(peer)
    return await writeThrough(id, async () => await merge.call(store, id, data, options))
  }
  store.patch = async (id, ...args) => await writeThrough(id, async () => await patch.call(store, id, ...args))
  store.save = async (id, ...args) => await writeThrough(id, async () => await save.call(store, id, ...args))
  store.delete = async (id, options) => {
    cache.delete(id.toString())
    await remove.call(store, id, options)
  }
}

/** Whether merging `data` would change nothing. */
function hasAll(peer: Peer, { protocols = [], multiaddrs = [], ...otherFields }: PeerData): boolean {
  // The store strips the trailing peer ID from addresses.
  const peerSuffix = `/p2p/${peer.id.toString()}`
  const addresses = new Set(
    peer.addresses.flatMap(({ multiaddr }) => [String(multiaddr), String(multiaddr) + peerSuffix])
  )
  return (
    Object.keys(otherFields).length === 0 &&
    protocols.every((protocol) => peer.protocols.includes(protocol)) &&
    multiaddrs.every((address) => addresses.has(address.toString()))
  )
}

/** libp2p sets `expiry`, but omits it from the `Tag` type. */
function msLeftOf({ expiry }: Tag & { expiry?: bigint }): number {
  return expiry === undefined ? Infinity : Number(expiry) - Date.now()
}

/** Callers may mutate the result, as they can with the uncached store. */
function copyOf(peer: Peer): Peer {
  return {
    ...peer,
    addresses: peer.addresses.map((address) => ({ ...address })),
    protocols: [...peer.protocols],
    metadata: new Map(peer.metadata),
    tags: new Map(peer.tags)
  }
}
