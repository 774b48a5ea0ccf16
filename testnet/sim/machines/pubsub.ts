/** The pub/sub interface for job offers, and a simple model of it that needs no gossip mesh. */
import type { World } from '../part.ts'
import { Purpose } from '../math/random.ts'
import { Pool } from './pool.ts'

/**
 * Publishes offers by topic. A node receives each publication once, even if it matches several of the node's topics.
 */
export interface PubSub {
  /** Subscribes a node to these topics, and to no others. */
  subscribe(node: number, topics: readonly string[]): void
  unsubscribe(node: number): void
  /** @param token identifies the publication to its receivers */
  publish(from: number, topics: readonly string[], bytes: number, token: number): void
  /** The peers that a node is connected to, and that subscribe to one of these topics. */
  neighbors(node: number, topics: readonly string[]): number[]
}

/** Called when a node receives a publication. */
export type OnGossip = (node: number, token: number) => void

/** The number of peers that a node forwards to, like GossipSub's D. */
const FANOUT = 6
/** The number of peers that a node is connected to, as in the GossipSub model. */
const CONNECTIONS = 20
/** The id of the random stream that shapes the trees. */
const TREES_STREAM_ID = -301

interface Broadcast {
  from: number
  token: number
  bytes: number
  /**
   * The subscribers, laid out as a tree. The children of entry i are entries 6i+6 to 6i+11, and the publisher's
   * children are the first six.
   */
  order: Int32Array
  /** The number of copies still in transit. */
  left: number
}

/**
 * Models the latency of a gossip mesh without maintaining one. Each publication spreads down a new random tree of its
 * subscribers, in which each node forwards it to six others. If a node is offline or partitioned, its children still
 * get the publication, since other peers in a real mesh would forward it.
 */
export class TreePubSub implements PubSub {
  #world: World
  #kind: number
  #onGossip: OnGossip
  #topics = new Map<string, Set<number>>()
  #topicsOf = new Map<number, readonly string[]>()
  #broadcasts = new Pool<Broadcast>()

  /** @param kind the kernel event kind that is dispatched to `handle` */
  constructor(world: World, kind: number, onGossip: OnGossip) {
    this.#world = world
    this.#kind = kind
    this.#onGossip = onGossip
  }

  subscribe(node: number, topics: readonly string[]): void {
    this.unsubscribe(node)
    this.#topicsOf.set(node, topics)
    for (const topic of topics) {
      const peers = this.#topics.get(topic) ?? new Set()
      this.#topics.set(topic, peers.add(node))
    }
  }

  unsubscribe(node: number): void {
    for (const topic of this.#topicsOf.get(node) ?? []) this.#topics.get(topic)?.delete(node)
    this.#topicsOf.delete(node)
  }

  publish(from: number, topics: readonly string[], bytes: number, token: number): void {
    const peers = [...this.#subscribersOf(topics)].filter((peer) => peer !== from)
    if (peers.length === 0) return
    const order = this.#world.stream(Purpose.topology, TREES_STREAM_ID).shuffle(peers)
    const broadcast = { from, token, bytes, order: Int32Array.from(order), left: 0 }
    const broadcastId = this.#broadcasts.put(broadcast)
    this.#forward(broadcast, broadcastId, from, -1, this.#world.kernel.now)
    if (broadcast.left === 0) this.#broadcasts.take(broadcastId)
  }

  /** This model keeps no connections, so it draws them anew. */
  neighbors(node: number, topics: readonly string[]): number[] {
    const stream = this.#world.stream(Purpose.topology, TREES_STREAM_ID)
    const connected = new Set(Array.from({ length: CONNECTIONS }, () => stream.below(this.#world.nodes)))
    return [...connected].filter((peer) => peer !== node && topics.some((topic) => this.#topics.get(topic)?.has(peer)))
  }

  /** Handles the arrival of a copy at entry `treeIndex` of a publication's tree. */
  handle(node: number, broadcastId: number, treeIndex: number): void {
    const broadcast = this.#broadcasts.get(broadcastId)
    broadcast.left--
    if (this.#world.online[node] === 1) this.#onGossip(node, broadcast.token)
    this.#forward(broadcast, broadcastId, node, treeIndex, this.#world.kernel.now)
    if (broadcast.left === 0) this.#broadcasts.take(broadcastId)
  }

  /** The subscribers of any of these topics. */
  #subscribersOf(topics: readonly string[]): Iterable<number> {
    const sets = topics.map((topic) => this.#topics.get(topic) ?? new Set<number>())
    return sets.length === 1 ? (sets[0] as Set<number>) : new Set(sets.flatMap((peers) => [...peers]))
  }

  #forward(broadcast: Broadcast, broadcastId: number, node: number, treeIndex: number, now: number): void {
    const { order, bytes } = broadcast
    const first = treeIndex < 0 ? 0 : treeIndex * FANOUT + FANOUT
    const last = Math.min(order.length, first + FANOUT)
    for (let childIndex = first; childIndex < last; childIndex++) {
      const peer = order[childIndex] as number
      const arrivesAt = this.#world.deliver(node, peer, bytes, 'gossip')
      // A lost copy arrives later by another path.
      const atMs = arrivesAt < 0 ? now + 2 * this.#world.latency.delayMs(node, peer) : arrivesAt
      if (arrivesAt < 0 && !this.#world.canDial(node, peer)) {
        this.#forward(broadcast, broadcastId, node, childIndex, now)
        continue
      }
      broadcast.left++
      this.#world.kernel.at(Math.ceil(atMs), this.#kind, peer, broadcastId, childIndex)
    }
  }
}
