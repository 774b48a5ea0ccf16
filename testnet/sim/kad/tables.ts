/**
 * The Kademlia routing tables of all peers in one array, with at least `k` slots per bucket. A bucket's index is the
 * length in bits of the prefix that its peers share with the table's owner.
 */
import type { Stream } from '../math/random.ts'
import { copyIntoLarger } from './arrays.ts'
import { distanceOf } from './ids.ts'
import { Peers } from './peers.ts'

/** Number of buckets besides the first log2(n). With random ids, a few of them are also used. */
export const SPARE_BUCKETS = 4

/** The tables of a network. After peers were added, call `grow`. */
export class RoutingTables {
  readonly peers: Peers
  readonly k: number
  /** The capacity of a bucket: `k` or more. */
  readonly places: number
  readonly buckets: number
  /**
   * The distance (`distanceOf`) to the target of each peer in the latest result of `closest` or `closer`, in the same
   * order.
   */
  readonly distances: Int32Array
  /** The peers in each bucket. Each bucket of each node is one row, with room for `places` entries. */
  #entries: Uint16Array | Int32Array
  #sizes: Uint8Array

  /** @param ids distinct ids in ascending order, or existing peers */
  constructor(ids: Uint32Array | Peers, k: number, places = k) {
    this.peers = ids instanceof Peers ? ids : new Peers(ids)
    this.k = k
    this.places = places
    this.buckets = Math.min(32, Math.ceil(Math.log2(Math.max(2, this.peers.count))) + SPARE_BUCKETS)
    this.distances = new Int32Array(this.buckets * places)
    this.#entries = allocateEntries(this.peers.ids.length, this.buckets * places)
    this.#sizes = new Uint8Array(this.peers.ids.length * this.buckets)
  }

  get ids(): Uint32Array {
    return this.peers.ids
  }

  /** Size of the arrays in bytes. */
  get bytes(): number {
    return this.#entries.byteLength + this.#sizes.byteLength + this.peers.bytes
  }

  /** Grows the arrays to fit all current peers. Call it after adding a peer. */
  grow(): void {
    const peers = this.peers.ids.length
    if (this.#sizes.length >= peers * this.buckets) return
    this.#entries = copyIntoLarger(this.#entries, allocateEntries(peers, this.buckets * this.places))
    this.#sizes = copyIntoLarger(this.#sizes, new Uint8Array(peers * this.buckets))
  }

  /** The bucket of `node` for an id. Ids that share more bits than there are buckets belong to the last one. */
  bucketOf(node: number, id: number): number {
    const shared = Math.clz32((this.peers.ids[node] as number) ^ id)
    return shared < this.buckets ? shared : this.buckets - 1
  }

  size(node: number, bucket: number): number {
    return this.#sizes[node * this.buckets + bucket] as number
  }

  entry(node: number, bucket: number, at: number): number {
    return this.#entries[(node * this.buckets + bucket) * this.places + at] as number
  }

  /** The number of entries in a bucket whose peer is offline. */
  countOffline(node: number, bucket: number): number {
    const row = node * this.buckets + bucket
    const end = row * this.places + (this.#sizes[row] as number)
    let offlineCount = 0
    for (let at = row * this.places; at < end; at++)
      if (this.peers.alive[this.#entries[at] as number] === 0) offlineCount++
    return offlineCount
  }

  /** Whether `node` has `peer` in its table. */
  hasPeer(node: number, peer: number): boolean {
    const row = node * this.buckets + this.bucketOf(node, this.peers.ids[peer] as number)
    const from = row * this.places
    const end = from + (this.#sizes[row] as number)
    for (let at = from; at < end; at++) if (this.#entries[at] === peer) return true
    return false
  }

  /** Adds a peer if its bucket has room. A full bucket keeps its entries, as kad-dht does while they respond. */
  add(node: number, peer: number): boolean {
    const row = node * this.buckets + this.bucketOf(node, this.peers.ids[peer] as number)
    const size = this.#sizes[row] as number
    if (size === this.places || node === peer) return false
    const from = row * this.places
    for (let at = 0; at < size; at++) if (this.#entries[from + at] === peer) return false
    this.#entries[from + size] = peer
    this.#sizes[row] = size + 1
    return true
  }

  /** Removes an unresponsive peer. */
  remove(node: number, peer: number): boolean {
    const row = node * this.buckets + this.bucketOf(node, this.peers.ids[peer] as number)
    const size = this.#sizes[row] as number
    const from = row * this.places
    for (let at = 0; at < size; at++) {
      if (this.#entries[from + at] !== peer) continue
      this.#entries[from + at] = this.#entries[from + size - 1] as number
      this.#sizes[row] = size - 1
      return true
    }
    return false
  }

  /** Clears the table of a node. */
  clear(node: number): void {
    this.#sizes.fill(0, node * this.buckets, (node + 1) * this.buckets)
  }

  /**
   * Removes peers that went offline before `beforeMs`. Full buckets have replacements available, and use `fullBeforeMs`
   * instead. According to ProbeLab's report RFM19, a bucket that is not full keeps offline peers until a new peer is
   * found.
   */
  dropOffline(node: number, beforeMs: number, fullBeforeMs = beforeMs): void {
    const { alive, since } = this.peers
    const end = (node + 1) * this.buckets
    for (let row = node * this.buckets; row < end; row++) {
      const from = row * this.places
      let size = this.#sizes[row] as number
      const limitMs = size === this.places ? fullBeforeMs : beforeMs
      for (let at = 0; at < size; ) {
        const peer = this.#entries[from + at] as number
        if (alive[peer] === 1 || (since[peer] as number) > limitMs) at++
        else this.#entries[from + at] = this.#entries[from + --size] as number
      }
      this.#sizes[row] = size
    }
  }

  /**
   * Fills all buckets of a node with random peers for which `accepts` returns true, as if the node had run for a long
   * time.
   */
  fill(node: number, stream: Stream, accepts: (peer: number) => boolean = () => true): void {
    this.clear(node)
    this.refill(node, stream, accepts)
  }

  /**
   * Like `fill`, but keeps existing entries and only tops up buckets that have room.
   * @param minRangeSize stop once the remaining buckets together cover at most this many peers, online or not
   */
  refill(node: number, stream: Stream, accepts: (peer: number) => boolean, minRangeSize = 1): void {
    const { peers, places } = this
    const ownId = peers.ids[node] as number
    let from = 0
    let to = peers.count
    let prefix = 0
    for (let bucket = 0; bucket < this.buckets - 1 && to - from > minRangeSize; bucket++) {
      // The next bit splits the range. The half without the node is this bucket, and the other half holds the deeper
      // buckets.
      const bit = 2 ** (31 - bucket)
      const middle = peers.lowerBound(prefix + bit, from, to)
      const isUpper = ownId >= prefix + bit
      if (this.size(node, bucket) < places) {
        if (isUpper) this.#addRandomPeers(node, bucket, from, middle, stream, accepts)
        else this.#addRandomPeers(node, bucket, middle, to, stream, accepts)
      }
      if (isUpper) {
        from = middle
        prefix += bit
      } else to = middle
    }
    if (to - from > minRangeSize) this.#addRandomPeers(node, this.buckets - 1, from, to, stream, accepts)
  }

  #addRandomPeers(
    node: number,
    bucket: number,
    from: number,
    to: number,
    stream: Stream,
    accepts: (peer: number) => boolean
  ): void {
    const rangeSize = to - from
    if (rangeSize === 0) return
    const { sorted } = this.peers
    const row = node * this.buckets + bucket
    if (rangeSize <= this.places * 2) {
      // A small range: go through all its peers, beginning with a random one.
      let index = from + stream.below(rangeSize)
      for (let i = 0; i < rangeSize && (this.#sizes[row] as number) < this.places; i++) {
        const peer = sorted[index] as number
        if (accepts(peer)) this.add(node, peer)
        if (++index === to) index = from
      }
      return
    }
    // A large range: draw random peers. The number of draws is capped in case hardly any peer is online.
    for (let draws = 0; (this.#sizes[row] as number) < this.places && draws < this.places * 20; draws++) {
      const peer = sorted[from + stream.below(rangeSize)] as number
      if (accepts(peer)) this.add(node, peer)
    }
  }

  /**
   * Writes the `count` entries of `node` that are closest to `target` into `into`, in any order, and their distances
   * into `distances`. Returns their number, which may be smaller. `into` must have room for a whole table.
   *
   * The closest entries are in the bucket that contains the target, then in all deeper ones together, and then in the
   * shallower ones, one after the other.
   */
  closest(node: number, target: number, count: number, into: Int32Array): number {
    const { buckets } = this
    const firstRow = node * buckets
    const targetBucket = this.bucketOf(node, target)
    let found = this.#appendBucket(firstRow + targetBucket, target, 0, into)
    if (found >= count) return this.#selectClosest(0, found, count, into)
    // The next closest entry can be in any deeper bucket, so all of them are read.
    const targetBucketCount = found
    for (let bucket = targetBucket + 1; bucket < buckets; bucket++)
      if (this.#sizes[firstRow + bucket] !== 0) found = this.#appendBucket(firstRow + bucket, target, found, into)
    if (found > count) return this.#selectClosest(targetBucketCount, found, count, into)
    for (let bucket = targetBucket - 1; bucket >= 0 && found < count; bucket--) {
      const previousCount = found
      found = this.#appendBucket(firstRow + bucket, target, found, into)
      if (found > count) return this.#selectClosest(previousCount, found, count, into)
    }
    return found
  }

  /**
   * Like `closest`, but only for entries that are closer to the target than `node` itself. Shallower buckets have none.
   */
  closer(node: number, target: number, count: number, into: Int32Array): number {
    const { buckets, peers } = this
    const firstRow = node * buckets
    const targetBucket = this.bucketOf(node, target)
    const ownDistance = distanceOf(peers.ids[node] as number, target)
    let found = this.#appendBucket(firstRow + targetBucket, target, 0, into)
    if (targetBucket === buckets - 1) found = this.#keepCloser(ownDistance, found, into)
    if (found >= count) return this.#selectClosest(0, found, count, into)
    const targetBucketCount = found
    for (let bucket = targetBucket + 1; bucket < buckets; bucket++) {
      const row = firstRow + bucket
      const size = this.#sizes[row] as number
      for (let at = row * this.places; at < row * this.places + size; at++) {
        const peer = this.#entries[at] as number
        const distance = distanceOf(peers.ids[peer] as number, target)
        if (distance >= ownDistance) continue
        into[found] = peer
        this.distances[found++] = distance
      }
    }
    return found > count ? this.#selectClosest(targetBucketCount, found, count, into) : found
  }

  /** Keeps the peers in `into[0, end)` whose distance is below `ownDistance`, and returns their count. */
  #keepCloser(ownDistance: number, end: number, into: Int32Array): number {
    let kept = 0
    for (let at = 0; at < end; at++) {
      if ((this.distances[at] as number) >= ownDistance) continue
      into[kept] = into[at] as number
      this.distances[kept++] = this.distances[at] as number
    }
    return kept
  }

  /** Appends the peers of a bucket and their distances. Returns the new end. */
  #appendBucket(row: number, target: number, end: number, into: Int32Array): number {
    const size = this.#sizes[row] as number
    const from = row * this.places
    const { ids } = this.peers
    for (let at = 0; at < size; at++) {
      const peer = this.#entries[from + at] as number
      into[end + at] = peer
      this.distances[end + at] = distanceOf(ids[peer] as number, target)
    }
    return end + size
  }

  /**
   * Partially sorts into[from, to) so that the closest peers end up in into[0, count). Entries before `from` are
   * unchanged. Returns `count`.
   */
  #selectClosest(from: number, to: number, count: number, into: Int32Array): number {
    if (to === count) return count
    const { distances } = this
    // Insertion sort up to `count`. Each later entry is first compared with the last kept entry only.
    for (let i = from + 1; i < to; i++) {
      const distance = distances[i] as number
      const peer = into[i] as number
      let at = i
      if (i >= count) {
        if (distance >= (distances[count - 1] as number)) continue
        at = count - 1
      }
      for (; at > from && (distances[at - 1] as number) > distance; at--) {
        distances[at] = distances[at - 1] as number
        into[at] = into[at - 1] as number
      }
      distances[at] = distance
      into[at] = peer
    }
    return count
  }
}

/**
 * Allocates an array of peer indices, with 16 bits each if they fit. A row then fits in a cache line, which speeds up
 * queries.
 */
function allocateEntries(peers: number, slotsPerPeer: number): Uint16Array | Int32Array {
  return peers <= 0x10000 ? new Uint16Array(peers * slotsPerPeer) : new Int32Array(peers * slotsPerPeer)
}
