/**
 * Everybody joins through the same few well-known nodes, and none of them has room for all. Once most of a node's connections
 * are taken, it names other peers to each newcomer, which connects to those and leaves.
 */
import type { Rng } from '../rng.ts'

/** Parts of a node's connections. Above the first it names others to newcomers, above the second they cannot stay. */
const BUSY_SHARE = 0.8
const FULL_SHARE = 0.95
/** Most peers that are named to one newcomer. */
export const MAX_NAMED = 16
/** How long a newcomer may take to find a place elsewhere. */
export const MOVE_MS = 10_000

export function isBusy(links: number, most: number): boolean {
  return links > most * BUSY_SHARE
}

/**
 * Whether a newcomer that wants to stay may do so.
 * @param isRelayed it is behind a router, and others reach it through this node
 */
export function mayStay(links: number, most: number, isRelayed: boolean): boolean {
  return isRelayed || links <= most * FULL_SHARE
}

/** Draws the peers that are named: as many parts of the internet as possible, so that no single owner can fill the list. */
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
