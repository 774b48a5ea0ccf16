/**
 * Whom a Swarm node dials first. It joins the DHT by looking up its own key, so its first peers are close to it in the
 * key space. GossipSub grafts the first subscribers that it meets. Meshes therefore form clusters of neighbors, and a
 * message needs more hops than in a random graph of the same degree.
 */
import { distanceOf } from '../kad/ids.ts'
import { KAD_DHT, SWARM_KAD } from '../scenario/kad-options.ts'
import type { GossipDraws } from './draws.ts'

const { k, alpha, disjointPaths, bucketPlaces = k, requestTrips } = { ...KAD_DHT, ...SWARM_KAD }
/** The one-way trips of a request and its answer, on an open connection. */
export const REQUEST_TRIPS = requestTrips + 1
/** A lookup contacts this many peers at once. */
export const PARALLEL_DIALS = alpha * disjointPaths
/** A bootstrap node's first bucket covers half of the key space, so it knows this many peers at that resolution. */
const KNOWN_PEERS = 2 * bucketPlaces

export class DhtJoin {
  #draws: GossipDraws
  #keys: Uint32Array
  /** All nodes, in the order that the last sample left. */
  #nodes: Int32Array

  constructor(draws: GossipDraws, nodes: number) {
    this.#draws = draws
    this.#keys = Uint32Array.from({ length: nodes }, (_, node) => draws.uint32(node))
    this.#nodes = Int32Array.from({ length: nodes }, (_, node) => node)
  }

  /** The k peers closest to a node among those that a bootstrap node knows, nearest first. */
  closestPeers(node: number, canDial: (peer: number) => boolean): number[] {
    this.#draws.shuffle(node, this.#nodes, this.#nodes.length, KNOWN_PEERS)
    const key = this.#keys[node] as number
    const distance = (peer: number): number => distanceOf(this.#keys[peer] as number, key)
    return [...this.#nodes.subarray(0, KNOWN_PEERS)]
      .filter(canDial)
      .sort((a, b) => distance(a) - distance(b))
      .slice(0, k)
  }
}
