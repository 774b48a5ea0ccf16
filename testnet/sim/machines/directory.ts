/**
 * Models provider discovery in `node/network/p2p`. A provider's advert (a description of its resources) is stored on
 * the 5 DHT nodes closest to each of its capability keys, the key's holders. A lookup asks the closest 8
 * within 2.5 s. The closest nodes are computed directly from the ids. Stale routing table entries are modeled randomly:
 * such an offline node stores nothing, delays lookups, and is evicted within 5 min.
 */
import { HOLDERS_QUERIED_PER_KEY } from '../../../protocol/advert/search.ts'
import { HOLDERS_PER_KEY, shardPosition } from '../../../protocol/advert/shards.ts'
import { ADVERT_TTL_MS } from '../../../protocol/limits.ts'
import type { World } from '../part.ts'
import { Purpose, type Stream } from '../math/random.ts'
import { type Key, KeySpace } from './key-space.ts'
import { DhtCosts } from './dht-costs.ts'
import { ShardedAdverts } from './sharded-adverts.ts'
import { estimateNetworkSize } from './network-size.ts'
import { LOOKUP_LIMIT_MS, STALE_MS } from './times.ts'
import { type LookupQuery, type LookupResult, storeAdvert, WALK_RESULT_SIZE } from './holders.ts'
import type { Change } from '../scenario/modules.ts'

/** Stores adverts and finds providers. Times are simulated ms since the run began. */
export interface Directory {
  /** Stores a node's advert under these keys, or replicates it to holders that have joined since. */
  put(node: number, keys: readonly string[], issuedAtMs: number): void
  /** Removes a node's advert, as a tombstone does. */
  withdraw(node: number): void
  /** Looks up providers. `onResult` may be called early: the result is due `ms` after this call. */
  find(node: number, query: LookupQuery, onResult: (result: LookupResult) => void): void
  /** A node's estimate of how many nodes there are. */
  networkNodes(node: number): number
  /** Called when a node goes online or offline. */
  onChange(node: number, change: Change): void
}

/** Round trips of a walk through the DHT: the depth of a look-up among 10,000 nodes. */
const WALK_HOPS = 3
/** A walk ends when this many closest nodes have answered. */
const WALK_WIDTH = 20

/** The advert that a provider has stored. */
interface StoredAdvert {
  keys: readonly string[]
  issuedAtMs: number
  /**
   * The sum of the keys' versions when the advert was last stored, or -1 if the next re-replication must store it
   * again. A key's version grows whenever a node near it goes online or offline.
   */
  versions: number
  /** Keys whose holders were all full. The next advert retries them, but re-replication does not. */
  full: ReadonlySet<string>
}

/** The ideal directory, which costs far less CPU time than `KadDirectory`. */
export class HolderDirectory implements Directory {
  #world: World
  #costs: DhtCosts
  #sharded: ShardedAdverts
  #stream: Stream
  #ids: Uint32Array
  #keys: KeySpace
  #storedAdverts = new Map<number, StoredAdvert>()
  #offlineSince: Float64Array

  constructor(world: World) {
    this.#world = world
    this.#stream = world.stream(Purpose.protocol, -401)
    const ids = world.stream(Purpose.topology, -401)
    this.#ids = Uint32Array.from({ length: world.nodes }, () => ids.uint32())
    this.#offlineSince = new Float64Array(world.nodes).fill(-STALE_MS)
    this.#keys = new KeySpace(world, this.#ids)
    this.#costs = new DhtCosts(world)
    this.#sharded = new ShardedAdverts(world, this.#costs, {
      table: (holder, key, shard) => this.#keys.table(this.#keys.of(shardPosition(key, shard)), holder),
      known: () => [],
      walkToPut: (node, position, then) => {
        this.#countWalk(node, position)
        then(this.#closest(this.#keys.of(position), WALK_RESULT_SIZE), true)
      },
      walkToGet: (node, position, _withinMs, then) => {
        this.#countWalk(node, position)
        then(this.#closestWithStale(this.#keys.of(position), HOLDERS_QUERIED_PER_KEY), this.#walkMs(node))
      }
    })
  }

  put(node: number, keys: readonly string[], issuedAtMs: number): void {
    if (this.#costs.isLarge) return this.#sharded.put(node, keys, issuedAtMs)
    const previous = this.#storedAdverts.get(node)
    const versions = keys.reduce((sum, key) => sum + this.#keys.of(key).version, 0)
    if (previous?.issuedAtMs === issuedAtMs && previous.versions === versions) return
    const endsAtMs = issuedAtMs + ADVERT_TTL_MS
    if (endsAtMs <= this.#world.kernel.now) return
    const full = new Set(previous?.issuedAtMs === issuedAtMs ? previous.full : [])
    let needsRetry = false
    for (const key of keys) {
      if (full.has(key)) continue
      const { copies, isFull } = storeAdvert(
        this.#world,
        this.#costs,
        node,
        this.#walkResult(this.#keys.of(key)),
        endsAtMs
      )
      if (isFull) full.add(key)
      else if (copies < HOLDERS_PER_KEY) needsRetry = true
    }
    this.#storedAdverts.set(node, { keys, issuedAtMs, versions: needsRetry ? -1 : versions, full })
  }

  withdraw(node: number): void {
    if (this.#costs.isLarge) return this.#sharded.withdraw(node)
    const advert = this.#storedAdverts.get(node)
    if (advert === undefined) return
    this.#storedAdverts.delete(node)
    for (const name of advert.keys) {
      const key = this.#keys.of(name)
      for (const holder of this.#closest(key, HOLDERS_QUERIED_PER_KEY)) this.#keys.table(key, holder).drop(node)
    }
  }

  find(node: number, query: LookupQuery, onResult: (result: LookupResult) => void): void {
    this.#sharded.find(node, query, onResult)
  }

  networkNodes(node: number): number {
    const { online, relay } = this.#world
    return estimateNetworkSize(this.#ids, node, (other) => online[other] === 1 && relay[other] === 0)
  }

  onChange(node: number): void {
    const isOffline = this.#world.online[node] === 0
    if (isOffline) this.#offlineSince[node] = this.#world.kernel.now
    else this.#sharded.onStart(node)
    this.#keys.onChange(node, isOffline)
  }

  /** The closest online nodes, cached until a node near the key goes online or offline. */
  #walkResult(key: Key): Key['walked']['holders'] {
    if (key.walked.version !== key.version) {
      const holders = this.#closest(key, WALK_RESULT_SIZE).map((node) => ({ node, table: this.#keys.table(key, node) }))
      key.walked = { version: key.version, holders }
    }
    return key.walked.holders
  }

  /** Counts the traffic of a walk: a random node per hop, and then the closest ones. */
  #countWalk(node: number, position: string): void {
    if (!this.#costs.isLarge || this.#world.kernel.now === 0) return
    const { nodes, online, relay } = this.#world
    const hops = Array.from({ length: WALK_HOPS }, () => this.#stream.below(nodes))
    const servers = hops.filter((hop) => online[hop] === 1 && relay[hop] === 0)
    this.#costs.walk(node, [...servers, ...this.#closest(this.#keys.of(position), WALK_WIDTH)])
  }

  /** The duration of a DHT walk: one round trip to a random node per hop. */
  #walkMs(node: number): number {
    let ms = 0
    for (let hop = 0; hop < WALK_HOPS; hop++)
      ms += 2 * this.#world.latency.delayMs(node, this.#stream.below(this.#world.nodes))
    return Math.min(ms, LOOKUP_LIMIT_MS)
  }

  /** The closest online nodes. */
  #closest(key: Key, count: number): number[] {
    return this.#keys.closest(key, count, (node) => this.#world.online[node] === 1)
  }

  /** The closest nodes according to routing tables, which still list some nodes that recently went offline. */
  #closestWithStale(key: Key, count: number): number[] {
    const { now } = this.#world.kernel
    return this.#keys.closest(key, count, (node) => {
      if (this.#world.online[node] === 1) return true
      const agoMs = now - (this.#offlineSince[node] as number)
      return agoMs < STALE_MS && agoMs < STALE_MS * this.#stream.uniform()
    })
  }
}
