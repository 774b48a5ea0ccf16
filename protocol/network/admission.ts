/**
 * Load shedding for bootstrap nodes, which cannot stay connected to everyone. A node near its connection limit refers
 * each newcomer to other peers, and the newcomer connects to those and disconnects.
 */
import type { Rng } from '../rng.ts'

/** Fractions of the connection limit. A busy node refers newcomers elsewhere, and a full one does not let them stay. */
const BUSY_SHARE = 0.8
const FULL_SHARE = 0.95
/** The maximum number of peers in one referral. */
export const MAX_REFERRED_PEERS = 16
/** How long a newcomer has to connect elsewhere. */
export const REFERRAL_GRACE_MS = 10_000

export function isBusy(connections: number, maxConnections: number): boolean {
  return connections > maxConnections * BUSY_SHARE
}

/**
 * Whether a newcomer may stay connected.
 * @param isRelayed whether it is behind NAT and uses this node as its relay
 */
export function mayStay(connections: number, maxConnections: number, isRelayed: boolean): boolean {
  return isRelayed || connections <= maxConnections * FULL_SHARE
}

/** Samples peers for a referral from as many IP networks as possible, so that no single operator can fill the list. */
export function samplePeers<T extends { network: string }>(peers: readonly T[], rng: Rng): T[] {
  const shuffled = peers.map((peer) => ({ peer, place: rng.uint32() })).sort((a, b) => a.place - b.place)
  const countByNetwork = new Map<string, number>()
  const ranked = shuffled.map(({ peer }) => {
    const rank = countByNetwork.get(peer.network) ?? 0
    countByNetwork.set(peer.network, rank + 1)
    return { peer, rank }
  })
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .slice(0, MAX_REFERRED_PEERS)
    .map(({ peer }) => peer)
}
