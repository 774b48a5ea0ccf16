/** Finds the nodes closest to a key with the Kademlia model, with the deadlines and caches of `node/network/p2p/closest.ts`. */
import { SLOW_WALK_MS } from '../../../protocol/advert/search.ts'
import { distanceOf } from '../kad/ids.ts'
import type { KadPart } from '../kad/part.ts'
import type { World } from '../part.ts'
import type { DhtCosts } from './dht-costs.ts'
import { WALK_RESULT_SIZE } from './holders.ts'
import { textHash } from './key-space.ts'
import { LOOKUP_LIMIT_MS } from './times.ts'

/** Calls `callback` after a delay in virtual time. */
export type Later = (afterMs: number, callback: () => void) => void
/** Receives nodes, nearest first, and whether the walk ended in time. */
type OnClosest = (closest: number[], isComplete: boolean) => void

const WALK_TIMEOUT_MS = 4_000
const CACHE_TTL_MS = 30_000
/** If a routing table has fewer peers, one walk shows whether it holds the whole network. */
const SMALL_NETWORK = 32

export class KadWalks {
  #world: World
  #kad: KadPart
  #later: Later
  #costs: DhtCosts
  #recentWalks = new Map<number, Map<string, { atMs: number; closest: number[] }>>()
  #buffer: Int32Array

  constructor(world: World, kad: KadPart, later: Later, costs: DhtCosts) {
    this.#costs = costs
    this.#world = world
    this.#kad = kad
    this.#later = later
    this.#buffer = new Int32Array(Math.max(WALK_RESULT_SIZE, kad.network.tables.distances.length))
  }

  /** Walks to each key anew. In a small network, one walk refreshes the routing table for all of them. */
  forPublication(node: number, keys: readonly string[], onClosest: (key: string, closest: number[]) => void): void {
    if (this.#tableSize(node) >= SMALL_NETWORK) {
      for (const key of keys) this.#walk(node, key, WALK_TIMEOUT_MS, (closest) => onClosest(key, closest))
      return
    }
    this.#walk(node, String(node), WALK_TIMEOUT_MS, () => {
      for (const key of keys) onClosest(key, this.closestKnown(node, key))
    })
  }

  /** Walks to the shard in which a provider wants to store its advert. */
  forShard(node: number, position: string, onClosest: OnClosest): void {
    this.#walk(node, position, WALK_TIMEOUT_MS, onClosest)
  }

  /** Walks to a key, unless the node has recently done so. */
  forLookup(node: number, key: string, onClosest: OnClosest, withinMs = LOOKUP_LIMIT_MS, onSlow?: OnClosest): void {
    const recent = this.#recentWalks.get(node)?.get(key)
    if (recent !== undefined && this.#world.kernel.now - recent.atMs < CACHE_TTL_MS) onClosest(recent.closest, true)
    else this.#walk(node, key, withinMs, onClosest, onSlow)
  }

  /** Drops a node's recent walks. */
  forget(node: number): void {
    this.#recentWalks.delete(node)
  }

  /** The closest nodes in a node's routing table. Some may be offline. */
  closestKnown(node: number, key: string): number[] {
    const { network, members } = this.#kad
    const limit = Math.min(WALK_RESULT_SIZE, network.options.k)
    const count = network.tables.closest(members.peerOf[node] as number, textHash(key), limit, this.#buffer)
    return this.#byDistance(key, [node, ...this.#bufferedNodes(count)])
  }

  /** The closest online nodes of the whole network. */
  trulyClosest(key: string): number[] {
    return this.#bufferedNodes(this.#kad.network.peers.closest(textHash(key), WALK_RESULT_SIZE, this.#buffer))
  }

  /** At the deadline, the result comes from the routing table, and in a large network also from the responses so far. */
  #walk(node: number, key: string, timeoutMs: number, onClosest: OnClosest, onSlow?: OnClosest): void {
    let isDone = false
    const responders: number[] = []
    const usesResponders = this.#costs.isLarge
    const soFar = (): number[] =>
      this.#byDistance(key, [...this.closestKnown(node, key), ...(usesResponders ? responders : [])])
    if (usesResponders && onSlow !== undefined)
      this.#later(SLOW_WALK_MS, () => {
        if (!isDone) onSlow(soFar(), false)
      })
    this.#later(timeoutMs, () => {
      if (!isDone) onClosest(soFar(), false)
      isDone = true
    })
    this.#kad.lookup(
      node,
      textHash(key),
      (found) => {
        for (const peer of found) this.#costs.connect(node, peer)
        if (isDone) return
        isDone = true
        const closest = this.#byDistance(key, [node, ...found])
        const walks = this.#recentWalks.get(node) ?? new Map()
        if (found.length > 0) this.#recentWalks.set(node, walks.set(key, { atMs: this.#world.kernel.now, closest }))
        onClosest(closest, found.length > 0)
      },
      responders
    )
  }

  /** The nodes of the peers in the buffer, without peers that a new identity has replaced. */
  #bufferedNodes(count: number): number[] {
    const { nodeOf, peerOf } = this.#kad.members
    const peers = [...this.#buffer.subarray(0, count)]
    return peers.filter((peer) => peerOf[nodeOf[peer] as number] === peer).map((peer) => nodeOf[peer] as number)
  }

  #byDistance(key: string, nodes: number[]): number[] {
    const { peers, peerOf } = this.#kad.members
    const target = textHash(key)
    const distance = (node: number): number => distanceOf(peers.ids[peerOf[node] as number] as number, target)
    return [...new Set(nodes)].sort((a, b) => distance(a) - distance(b)).slice(0, WALK_RESULT_SIZE)
  }

  #tableSize(node: number): number {
    const { network, members } = this.#kad
    let size = 0
    for (let bucket = 0; bucket < network.tables.buckets; bucket++)
      size += network.tables.size(members.peerOf[node] as number, bucket)
    return size
  }
}
