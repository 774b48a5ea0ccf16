/** The peers that a node remembers permanently, so that it can rejoin after any time offline. */
import type { PeerId } from '../messages/messages.ts'

/** The size of the set. Entries never expire; only higher-scoring peers evict them. */
export const MAX_GOOD = 64
/** The maximum score. A peer gains a point per successful dial and per hour connected. */
export const MAX_WORTH = 9
/** How many peers outside the set are scored, so that they can earn a place in it. */
const MAX_OTHERS = 1024

/** A peer and its new score. 0 means that it was evicted. */
export type WorthChange = readonly [peer: PeerId, worth: number]

export class GoodPeers {
  #good = new Map<PeerId, number>()
  #others = new Map<PeerId, number>()

  /** Highest score first. The first two are the anchor peers for the next start. */
  list(): PeerId[] {
    return [...this.#good].sort(([, a], [, b]) => b - a).map(([peer]) => peer)
  }

  load(peer: PeerId, worth: number): void {
    if (this.#good.size < MAX_GOOD) this.#good.set(peer, Math.min(MAX_WORTH, worth))
  }

  /** This node has reached the peer, or has been connected to it for another hour. */
  met(peer: PeerId): WorthChange[] {
    const before = this.#good.get(peer)
    const worth = Math.min(MAX_WORTH, (before ?? this.#others.get(peer) ?? 0) + 1)
    if (before !== undefined || this.#good.size < MAX_GOOD) {
      this.#good.set(peer, worth)
      return worth === before ? [] : [[peer, worth]]
    }
    const [worst, least] = [...this.#good].reduce((a, b) => (b[1] < a[1] ? b : a))
    this.#others.delete(peer)
    if (worth <= least) {
      this.#others.set(peer, worth)
      if (this.#others.size > MAX_OTHERS) this.#others.delete(this.#others.keys().next().value as PeerId)
      return []
    }
    this.#good.delete(worst)
    this.#good.set(peer, worth)
    return [
      [worst, 0],
      [peer, worth]
    ]
  }

  /** Halves the score of a peer that did not answer while others did. */
  doubted(peer: PeerId): WorthChange[] {
    const before = this.#good.get(peer) ?? 1
    if (before === 1) return []
    const worth = before >> 1
    this.#good.set(peer, worth)
    return [[peer, worth]]
  }
}
