/**
 * Load shedding for bootstrap nodes, which cannot stay connected to everyone. A node near its connection limit refers
 * each newcomer to other peers, and the newcomer connects to those and disconnects.
 */
import type { Rng } from '../rng.ts'

/** Fractions of the connection limit. A busy node refers newcomers elsewhere, and a full one does not let them stay. */
const BUSY_SHARE = 0.8
const FULL_SHARE = 0.95
/** The maximum number of peers in one referral. */
export const MAX_NAMED = 16
/** How long a newcomer has to connect elsewhere. */
export const MOVE_MS = 10_000

export function isBusy(links: number, most: number): boolean {
  return links > most * BUSY_SHARE
}

/** Whether a newcomer may stay connected. @param isRelayed it is behind NAT and uses this node as its relay */
export function mayStay(links: number, most: number, isRelayed: boolean): boolean {
  return isRelayed || links <= most * FULL_SHARE
}

/** Samples peers for a referral from as many IP networks as possible, so that no single operator can fill the list. */
export function drawPeers<T extends { network: string }>(peers: readonly T[], rng: Rng): T[] {
  const drawn = peers.map((peer) => ({ peer, place: rng.uint32() })).sort((a, b) => a.place - b.place)
  const seen = new Map<string, number>()
  const ranked = drawn.map(({ peer }) => {
    const rank = seen.get(peer.network) ?? 0
    seen.set(peer.network, rank + 1)
    return { peer, rank }
  })
  return ranked
    .sort((a, b) => a.rank - b.rank)
    .slice(0, MAX_NAMED)
    .map(({ peer }) => peer)
}
