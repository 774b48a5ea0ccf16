/** 32-bit Kademlia IDs, stored in ascending order. A bucket is a range of them, found with two binary searches. */
import type { Stream } from '../math/random.ts'

/** Distinct random ids in ascending order. */
export function randomIds(count: number, stream: Stream): Uint32Array {
  const ids = new Set<number>()
  while (ids.size < count) ids.add(stream.uint32())
  return Uint32Array.from(ids).sort()
}

/** The number of leading bits that two ids share. 32 if they are equal. */
export function sharedBits(a: number, b: number): number {
  return Math.clz32(a ^ b)
}

/** The largest possible value of `distanceOf`. */
export const FARTHEST = 0x7fffffff

/**
 * The XOR distance of two IDs, with the top bit flipped to make it a signed 32-bit number. This preserves the order of
 * distances, and comparisons need no doubles.
 */
export function distanceOf(a: number, b: number): number {
  return a ^ b ^ 0x80000000
}

/** A distance as a fraction of the maximum, from 0 to 1. */
export function distanceFraction(distance: number): number {
  return ((distance ^ 0x80000000) >>> 0) / 4_294_967_296
}

/** The index of the first ID that is at least `id`. */
export function lowerBoundOfId(ids: Uint32Array, id: number): number {
  let low = 0
  let high = ids.length
  while (low < high) {
    const middle = (low + high) >> 1
    if ((ids[middle] as number) < id) low = middle + 1
    else high = middle
  }
  return low
}

/** The index range [from, to) of the IDs that share their first `bits` bits with `id`. */
export function subtree(ids: Uint32Array, id: number, bits: number): [number, number] {
  if (bits === 0) return [0, ids.length]
  const width = 2 ** (32 - bits)
  const first = Math.floor(id / width) * width
  return [lowerBoundOfId(ids, first), first + width > 0xffffffff ? ids.length : lowerBoundOfId(ids, first + width)]
}

/**
 * The hop count of greedy routing over full, static tables. Each node knows up to `k` random peers per bucket, and
 * forwards to the one closest to the target.
 */
export function greedyHops(ids: Uint32Array, from: number, to: number, k: number, stream: Stream): number {
  const target = ids[to] as number
  let hops = 0
  for (let current = from; current !== to; hops++) current = closestKnown(ids, current, to, target, k, stream)
  return hops
}

/** The closest peer to the target that node `current` knows, from the bucket that contains the target. */
function closestKnown(
  ids: Uint32Array,
  current: number,
  to: number,
  target: number,
  k: number,
  stream: Stream
): number {
  const [first, end] = subtree(ids, target, sharedBits(ids[current] as number, target) + 1)
  if (end - first <= k) return to
  const bucketPeers = new Set<number>()
  while (bucketPeers.size < k) bucketPeers.add(first + stream.below(end - first))
  let best = -1
  let minDistance = Infinity
  for (const index of bucketPeers) {
    const distance = ((ids[index] as number) ^ target) >>> 0
    if (distance < minDistance) [minDistance, best] = [distance, index]
  }
  return best
}
