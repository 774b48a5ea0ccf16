/** Persists peer addresses and recently seen providers in libp2p's peer store. */
import { peerIdFromString } from '@libp2p/peer-id'
import { KeyedQueue } from '../../../core/queues.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import type { AddressRules } from '../addresses.ts'
import { readAddress } from '../names.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** Size of the LRU list of providers that every lookup queries directly. */
const MAX_PROVIDERS = 16
const PROVIDER_TAG = 'swarm-provider'
const PROVIDER_TTL_MS = 7 * 86_400_000
/** Limit on the addresses taken from one message. */
const MAX_ADDRESSES = 16
/**
 * Unchanged addresses are not rewritten within this time. Nearly every job message carries them, and storing them each
 * time took a seventh of the time between granting a lease and opening its tunnel.
 */
const REMEMBER_ADDRESSES_MS = 60_000
const MAX_REMEMBERED = 1024

export type PeerMemory = ReturnType<typeof createPeerMemory>

export function createPeerMemory(node: SwarmLibp2p, rules: AddressRules) {
  const writeQueue = new KeyedQueue()
  const providers = new Set<PeerId>()
  const stored = new Map<PeerId, { addrs: string; atMs: number }>()
  const self = node.peerId.toString()
  // Identify replaces the stored addresses by those that it receives.
  node.addEventListener('peer:identify', ({ detail }) => stored.delete(detail.peerId.toString()))

  // Whether these addresses were stored recently. If not, it records that they are being stored now.
  const isStored = (peer: PeerId, addrs: string): boolean => {
    const last = stored.get(peer)
    const atMs = performance.now()
    if (last?.addrs === addrs && atMs - last.atMs < REMEMBER_ADDRESSES_MS) return true
    if (stored.size >= MAX_REMEMBERED) stored.clear()
    stored.set(peer, { addrs, atMs })
    return false
  }
  const merge = (peer: PeerId, change: Parameters<typeof node.peerStore.merge>[1]): void => {
    writeQueue
      .run(peer, async () => await node.peerStore.merge(peerIdFromString(peer), change))
      .catch(node.services.storeErrors.log)
  }
  const touch = (peer: PeerId): boolean => {
    const wasListed = providers.delete(peer)
    providers.add(peer)
    if (providers.size > MAX_PROVIDERS) providers.delete(providers.values().next().value as PeerId)
    return wasListed
  }

  return {
    providers: () => [...providers],
    /** Resolves when the stored addresses of a peer are up to date. */
    ready: async (peer: PeerId) => await writeQueue.idle(peer),
    addrsOf: async (peer: PeerId): Promise<string[]> => {
      const record = await node.peerStore.get(peerIdFromString(peer)).catch(node.services.storeErrors.log)
      return (record?.addresses ?? []).slice(0, MAX_ADDRESSES).map(({ multiaddr }) => multiaddr.toString())
    },
    stop: async () => await writeQueue.idle(),
    /** Reads the providers from the peer store. */
    load: async (): Promise<void> => {
      for (const peer of await node.peerStore.all()) if (peer.tags.has(PROVIDER_TAG)) touch(peer.id.toString())
    },
    rememberProvider: (peer: PeerId): void => {
      if (peer === self || touch(peer)) return
      merge(peer, { tags: { [PROVIDER_TAG]: { value: 1, ttl: PROVIDER_TTL_MS } } })
    },
    /** Stores addresses that a peer signed, except those that may never be dialed. */
    learn: (peer: PeerId, addrs: string[]): void => {
      if (peer === self || isStored(peer, addrs.join())) return
      const multiaddrs = addrs.slice(0, MAX_ADDRESSES).flatMap(readAddress).filter(rules.mayStore)
      if (multiaddrs.length > 0) merge(peer, { multiaddrs })
    }
  }
}
