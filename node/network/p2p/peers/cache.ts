/**
 * Keeps the peers that were changed last in memory, decoded. libp2p locks, reads, decodes and writes the record of a peer for
 * every stream and for every answer of the DHT that names the peer, and mostly finds nothing new.
 */
import type { Peer, PeerData, PeerId, PeerStore, Tag } from '@libp2p/interface'
import { RecentMap } from '../../../core/recent-map.ts'

/** More than a node has connections. */
const MAX_KEPT = 500
/** After this time a record is written anew. `joining/memory.ts` forgets those first that were written long ago. */
const KEEP_MS = 3_600_000

/** Has no peer while a change is under way, or after one has failed. */
interface Kept {
  peer?: Peer
  untilMs: number
}

/** Changes the store itself, because libp2p has handed it to all its parts. */
export function cachePeers(store: PeerStore, monoMs = (): number => performance.now()): void {
  const kept = new RecentMap<string, Kept>(MAX_KEPT)
  const { get, merge, patch, save, delete: remove } = store

  const known = (id: PeerId): Peer | undefined => {
    const entry = kept.get(id.toString())
    if (entry?.peer === undefined || monoMs() >= entry.untilMs) return undefined
    kept.set(id.toString(), entry)
    return entry.peer
  }
  /** The store makes changes in order. Each has an entry of its own, so an earlier one cannot fill that of a later one. */
  const change = async (id: PeerId, write: () => Promise<Peer>): Promise<Peer> => {
    const entry: Kept = { untilMs: 0 }
    kept.set(id.toString(), entry)
    const peer = await write()
    entry.peer = copyOf(peer)
    entry.untilMs = monoMs() + Math.min(KEEP_MS, ...Array.from(peer.tags.values(), msLeftOf))
    return peer
  }

  store.get = async (id, options) => {
    const peer = known(id)
    return peer === undefined ? await get.call(store, id, options) : copyOf(peer)
  }
  store.merge = async (id, data, options) => {
    const peer = known(id)
    if (peer !== undefined && hasAll(peer, data)) return copyOf(peer)
    return await change(id, async () => await merge.call(store, id, data, options))
  }
  store.patch = async (id, ...how) => await change(id, async () => await patch.call(store, id, ...how))
  store.save = async (id, ...how) => await change(id, async () => await save.call(store, id, ...how))
  store.delete = async (id, options) => {
    kept.delete(id.toString())
    await remove.call(store, id, options)
  }
}

/** Whether the data is only protocols and addresses that the peer has already. */
function hasAll(peer: Peer, { protocols = [], multiaddrs = [], ...others }: PeerData): boolean {
  // The store takes the id of the peer off the end of its addresses.
  const end = `/p2p/${peer.id.toString()}`
  const addresses = new Set(peer.addresses.flatMap(({ multiaddr }) => [String(multiaddr), String(multiaddr) + end]))
  return (
    Object.keys(others).length === 0 &&
    protocols.every((protocol) => peer.protocols.includes(protocol)) &&
    multiaddrs.every((address) => addresses.has(address.toString()))
  )
}

/** libp2p has the end of a tag in its peers, but not in their type. */
function msLeftOf({ expiry }: Tag & { expiry?: bigint }): number {
  return expiry === undefined ? Infinity : Number(expiry) - Date.now()
}

/** Callers may change what they get, as they may with a peer that was just decoded. */
function copyOf(peer: Peer): Peer {
  return {
    ...peer,
    addresses: peer.addresses.map((address) => ({ ...address })),
    protocols: [...peer.protocols],
    metadata: new Map(peer.metadata),
    tags: new Map(peer.tags)
  }
}
