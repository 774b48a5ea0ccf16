/** The peers that a node remembers permanently, so that it can rejoin after any time offline. */
import type { PeerId } from '../messages/messages.ts'

/** The size of the set. Entries never expire; only higher-scoring peers evict them. */
export const MAX_GOOD_PEERS = 64
/** The maximum score. A peer gains a point per successful dial and per hour connected. */
export const MAX_PEER_SCORE = 9
/** How many peers outside the set are scored, so that they can earn a place in it. */
const MAX_OTHERS = 1024

/** A peer and its new score. 0 means that it was evicted. */
export type ScoreChange = readonly [peer: PeerId, worth: number]

export class GoodPeers {
  #good = new Map<PeerId, number>()
  #others = new Map<PeerId, number>()

  /** Highest score first. The first two are the anchor peers, which the node dials first at its next start. */
  list(): PeerId[] {
    return [...this.#good].sort(([, a], [, b]) => b - a).map(([peer]) => peer)
  }

  load(peer: PeerId, score: number): void {
    if (this.#good.size < MAX_GOOD_PEERS) this.#good.set(peer, Math.min(MAX_PEER_SCORE, score))
  }

  /** Adds a point after a successful dial, or after another hour connected to the peer. */
  met(peer: PeerId): ScoreChange[] {
    const previousScore = this.#good.get(peer)
    const score = Math.min(MAX_PEER_SCORE, (previousScore ?? this.#others.get(peer) ?? 0) + 1)
    if (previousScore !== undefined || this.#good.size < MAX_GOOD_PEERS) {
      this.#good.set(peer, score)
      return score === previousScore ? [] : [[peer, score]]
    }
    const [worst, lowestScore] = [...this.#good].reduce((a, b) => (b[1] < a[1] ? b : a))
    this.#others.delete(peer)
    if (score <= lowestScore) {
      this.#others.set(peer, score)
      if (this.#others.size > MAX_OTHERS) this.#others.delete(this.#others.keys().next().value as PeerId)
      return []
    }
    this.#good.delete(worst)
    this.#good.set(peer, score)
    return [
      [worst, 0],
      [peer, score]
    ]
  }

  /** Halves the score of a peer that did not respond while others did. */
  doubted(peer: PeerId): ScoreChange[] {
    const previousScore = this.#good.get(peer) ?? 1
    if (previousScore === 1) return []
    const score = previousScore >> 1
    this.#good.set(peer, score)
    return [[peer, score]]
  }
}
