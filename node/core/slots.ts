/** Limits the number of concurrent streams, per peer and in total. */
import type { PeerId } from '../../protocol/messages/messages.ts'

/** A reservation for one stream. `free` releases it, and is idempotent. */
export interface Slot extends Disposable {
  free: () => void
}

export class Slots {
  #maxPerPeer: number
  #maxTotal: number
  #open = new Map<PeerId, number>()
  #total = 0

  constructor(maxPerPeer: number, maxTotal: number) {
    this.#maxPerPeer = maxPerPeer
    this.#maxTotal = maxTotal
  }

  /** Returns undefined if a limit has been reached. */
  take(peer: PeerId): Slot | undefined {
    const openCount = this.#open.get(peer) ?? 0
    if (openCount >= this.#maxPerPeer || this.#total >= this.#maxTotal) return undefined
    this.#open.set(peer, openCount + 1)
    this.#total += 1
    let isTaken = true
    const free = (): void => {
      if (!isTaken) return
      isTaken = false
      this.#total -= 1
      const remaining = (this.#open.get(peer) ?? 1) - 1
      if (remaining === 0) this.#open.delete(peer)
      else this.#open.set(peer, remaining)
    }
    return { free, [Symbol.dispose]: free }
  }
}
