/**
 * The provider adverts that one DHT node stores under one key. It follows the rules of `protocol/advert/store.ts`: at
 * most 256 adverts, and a full key rejects new providers.
 */
import { MAX_ADVERTS_PER_KEY } from '../../../protocol/advert/store.ts'

/** Adverts in typed arrays with one entry for each provider. */
export class AdvertTable {
  /** Parallel arrays: each provider's node index, its identity, and its advert's expiry time in simulated ms. */
  readonly nodes: Int32Array = new Int32Array(MAX_ADVERTS_PER_KEY)
  readonly identities: Int32Array = new Int32Array(MAX_ADVERTS_PER_KEY)
  readonly endsAt: Float64Array = new Float64Array(MAX_ADVERTS_PER_KEY)
  count = 0
  /** No advert expires before this time. */
  #nextExpiry = Infinity
  #indexByNode = new Map<number, number>()

  /** Stores or renews a provider's advert. @returns false if the table is full and the provider is new */
  put(node: number, identity: number, endsAtMs: number, now: number): boolean {
    const existingIndex = this.#indexByNode.get(node)
    if (existingIndex === undefined && this.count === MAX_ADVERTS_PER_KEY) this.expire(now)
    if (existingIndex === undefined && this.count === MAX_ADVERTS_PER_KEY) return false
    const index = existingIndex ?? this.count++
    this.#indexByNode.set(node, index)
    this.nodes[index] = node
    this.identities[index] = identity
    this.endsAt[index] = endsAtMs
    if (endsAtMs < this.#nextExpiry) this.#nextExpiry = endsAtMs
    return true
  }

  /** Removes a provider's advert, as a tombstone does. */
  drop(node: number): void {
    const index = this.#indexByNode.get(node)
    if (index !== undefined) this.#remove(index)
  }

  /** Removes expired adverts. */
  expire(now: number): void {
    if (now < this.#nextExpiry) return
    this.#nextExpiry = Infinity
    for (let index = this.count - 1; index >= 0; index--) {
      const endsAt = this.endsAt[index] as number
      if (endsAt <= now) this.#remove(index)
      else if (endsAt < this.#nextExpiry) this.#nextExpiry = endsAt
    }
  }

  clear(): void {
    this.count = 0
    this.#indexByNode.clear()
  }

  #remove(index: number): void {
    const last = --this.count
    this.#indexByNode.delete(this.nodes[index] as number)
    if (index === last) return
    this.nodes[index] = this.nodes[last] as number
    this.identities[index] = this.identities[last] as number
    this.endsAt[index] = this.endsAt[last] as number
    this.#indexByNode.set(this.nodes[index] as number, index)
  }
}
