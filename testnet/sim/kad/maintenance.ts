/**
 * Maintains the routing tables without simulating traffic: removes offline peers, and fills buckets with random online
 * ones.
 */
import type { World } from '../part.ts'
import { Purpose, Stream } from '../math/random.ts'
import { KAD_STREAM, type Members } from './members.ts'
import type { KadNetwork } from './network.ts'
import { fillInitialTables } from './initial-tables.ts'

/**
 * A bucket finds new peers at every refresh if it and all deeper buckets together have more than k times this many
 * candidates. Sparser buckets need a full refresh.
 */
const SPARSE_BUCKET_FACTOR = 2

/** Maintains the tables of all nodes. */
export class Maintenance {
  #world: World
  #network: KadNetwork
  #members: Members
  #refreshKind: number
  #stream: Stream
  #isServing: (peer: number) => boolean

  /** @param kind the event kind for refreshing a node */
  constructor(world: World, network: KadNetwork, members: Members, kind: number) {
    this.#world = world
    this.#network = network
    this.#members = members
    this.#refreshKind = kind
    this.#stream = new Stream(world.seed, Purpose.protocol, KAD_STREAM)
    this.#isServing = (peer) => network.peers.serves(peer)
  }

  /** Fills all tables, with some stale entries, and schedules the first refresh of each node at a random time. */
  start(): void {
    const { nodes, online, relay, kernel } = this.#world
    const { peers, tables, options } = this.#network
    for (let node = 0; node < nodes; node++) {
      const peer = this.#members.peerOf[node] as number
      peers.client[peer] = relay[node] as number
      peers.set(peer, online[node] === 1, kernel.now)
    }
    fillInitialTables(tables, this.#stream, options.staleMs)
    for (let node = 0; node < nodes; node++) kernel.at(this.#stream.below(options.refreshMs), this.#refreshKind, node)
  }

  /** Refreshes the table of a node and schedules its next refresh. */
  refresh(node: number): void {
    const { refreshMs, discoverMs = refreshMs } = this.#network.options
    const { kernel, online } = this.#world
    // Stagger the full refreshes across nodes.
    const rounds = Math.max(1, Math.round(discoverMs / refreshMs))
    const isFullRefresh = (Math.floor(kernel.now / refreshMs) + node) % rounds === 0
    if (online[node] === 1) this.renew(this.#members.peerOf[node] as number, isFullRefresh)
    kernel.after(refreshMs, this.#refreshKind, node)
  }

  /**
   * Removes offline peers and refills buckets. A full refresh, which happens every `discoverMs`, also refills sparse
   * buckets and evicts all offline peers from full ones.
   */
  renew(peer: number, isFullRefresh = true): void {
    const { tables, options } = this.#network
    const staleSince = this.#world.kernel.now - options.staleMs
    tables.dropOffline(peer, staleSince, isFullRefresh ? Infinity : staleSince)
    tables.refill(peer, this.#stream, this.#isServing, isFullRefresh ? undefined : SPARSE_BUCKET_FACTOR * options.k)
  }
}
