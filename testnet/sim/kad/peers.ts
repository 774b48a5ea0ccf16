/**
 * All peers of a DHT: their IDs, whether they are online, and since when. They are also indexed in ID order, so that a
 * bucket is a range. A node that returns with a new identity becomes a new peer, and the old one stays offline.
 */
import { copyIntoLarger } from './arrays.ts'
import { sharedBits } from './ids.ts'

/** The peers, numbered from 0. The arrays may be longer than `count`. */
export class Peers {
  count: number
  ids: Uint32Array
  /** 1 if the peer is online. */
  alive: Uint8Array
  /** When it last came online or went offline, in ms. */
  since: Float64Array
  /**
   * 1 if the peer is in kad-dht's client mode: it sends requests but never serves them, so it is in no routing table.
   */
  client: Uint8Array
  /** The peers in ascending order of their ids. */
  sorted: Int32Array

  /**
   * All peers start offline.
   * @param ids distinct IDs in ascending order
   */
  constructor(ids: Uint32Array) {
    this.count = ids.length
    this.ids = ids
    this.alive = new Uint8Array(ids.length)
    this.since = new Float64Array(ids.length)
    this.client = new Uint8Array(ids.length)
    this.sorted = Int32Array.from(ids, (_, peer) => peer)
  }

  /** Size of the arrays in bytes. */
  get bytes(): number {
    return this.ids.length * 18
  }

  /** Adds an offline peer, and grows the arrays if needed. Returns its index, or -1 if the ID is taken. */
  add(id: number): number {
    const insertAt = this.lowerBound(id)
    if (insertAt < this.count && this.ids[this.sorted[insertAt] as number] === id) return -1
    if (this.count === this.ids.length) this.#grow(this.count + Math.max(16, this.count >> 4))
    const peer = this.count++
    this.ids[peer] = id
    this.sorted.copyWithin(insertAt + 1, insertAt, peer)
    this.sorted[insertAt] = peer
    return peer
  }

  /** Sets whether a peer is online. */
  set(peer: number, alive: boolean, nowMs: number): void {
    this.alive[peer] = alive ? 1 : 0
    this.since[peer] = nowMs
  }

  /** Whether a peer is online and may be in tables. */
  serves(peer: number): boolean {
    return this.alive[peer] === 1 && this.client[peer] === 0
  }

  /** The first index in `sorted`, between `from` and `to`, whose ID is at least `id`. */
  lowerBound(id: number, from = 0, to = this.count): number {
    let low = from
    let high = to
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.ids[this.sorted[middle] as number] as number) < id) low = middle + 1
      else high = middle
    }
    return low
  }

  /** The index range [from, to) in `sorted` of the peers that share their first `bits` bits with `id`. */
  subtree(id: number, bits: number): [number, number] {
    if (bits === 0) return [0, this.count]
    const width = 2 ** (32 - bits)
    const first = Math.floor(id / width) * width
    return [this.lowerBound(first), first + width > 0xffffffff ? this.count : this.lowerBound(first + width)]
  }

  /**
   * Writes up to `count` online, non-client peers closest to `target` to `into`, nearest first, and returns how many it
   * wrote. Skips the peer `excluded`.
   */
  closest(target: number, count: number, into: Int32Array, excluded = -1): number {
    let bits = Math.max(0, 31 - Math.clz32(Math.max(1, this.count / count)))
    let [from, to] = this.subtree(target, bits)
    while (bits > 0 && this.#countServing(from, to, excluded) < count) [from, to] = this.subtree(target, --bits)
    let found = 0
    for (let position = from; position < to; position++) {
      const peer = this.sorted[position] as number
      if (peer === excluded || !this.serves(peer)) continue
      const distance = ((this.ids[peer] as number) ^ target) >>> 0
      if (found === count && distance >= this.#distance(into[count - 1] as number, target)) continue
      let insertAt = found === count ? count - 1 : found++
      for (; insertAt > 0 && this.#distance(into[insertAt - 1] as number, target) > distance; insertAt--)
        into[insertAt] = into[insertAt - 1] as number
      into[insertAt] = peer
    }
    return found
  }

  /** The closest online, non-client peer, or -1. */
  nearest(target: number, excluded = -1): number {
    let best = -1
    let minDistance = Infinity
    for (let bits = Math.min(32, 33 - Math.clz32(this.count)); ; bits = Math.max(0, bits - 2)) {
      const [from, to] = this.subtree(target, bits)
      for (let position = from; position < to; position++) {
        const peer = this.sorted[position] as number
        const distance = this.#distance(peer, target)
        if (distance < minDistance && peer !== excluded && this.serves(peer)) [best, minDistance] = [peer, distance]
      }
      if (best !== -1 || bits === 0) return best
    }
  }

  /** The number of leading bits that the id of a peer shares with another id. */
  sharedBits(peer: number, id: number): number {
    return sharedBits(this.ids[peer] as number, id)
  }

  #distance(peer: number, target: number): number {
    return ((this.ids[peer] as number) ^ target) >>> 0
  }

  #countServing(from: number, to: number, excluded: number): number {
    let serving = 0
    for (let position = from; position < to; position++) {
      const peer = this.sorted[position] as number
      if (peer !== excluded && this.serves(peer)) serving++
    }
    return serving
  }

  #grow(capacity: number): void {
    this.ids = copyIntoLarger(this.ids, new Uint32Array(capacity))
    this.alive = copyIntoLarger(this.alive, new Uint8Array(capacity))
    this.since = copyIntoLarger(this.since, new Float64Array(capacity))
    this.client = copyIntoLarger(this.client, new Uint8Array(capacity))
    this.sorted = copyIntoLarger(this.sorted, new Int32Array(capacity))
  }
}
