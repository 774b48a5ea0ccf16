/**
 * Models provider discovery in `node/network/p2p`. A provider's advert (a description of its resources) is stored on
 * the 5 DHT nodes closest to each of its capability keys, the key's holders. A lookup pages through the closest 8
 * within 2.5 s. The closest nodes are computed directly from the ids. Stale routing table entries are modeled randomly:
 * such an offline node stores nothing, delays lookups, and is evicted within 5 min.
 */
import { MAX_PAGE_SIZE } from '../../../protocol/advert/store.ts'
import { ADVERT_TTL_MS } from '../../../protocol/limits.ts'
import type { World } from '../part.ts'
import { Purpose, type Stream } from '../math/random.ts'
import { type Key, KeySpace } from './key-space.ts'
import { estimateNetworkSize } from './network-size.ts'
import { HOLDER_LIMIT_MS, LOOKUP_LIMIT_MS, STALE_MS, STRAGGLER_MS } from './times.ts'

export interface LookupResult {
  /** Providers in random order, at most `limit`. */
  nodes: number[]
  /**
   * The identity under which each of them stored its advert. A node's identity changes when churn replaces it with a
   * new peer.
   */
  identities: number[]
  /** The number of live adverts under the keys. `matched` counts the ones that satisfy the query. */
  seen: number
  matched: number
  /** An error message for each holder that did not respond. */
  failed: string[]
  /** The lookup's duration. */
  ms: number
}

export interface LookupQuery {
  keys: readonly string[]
  fits: (node: number) => boolean
  limit: number
}

/** Stores adverts and finds providers. Times are simulated ms since the run began. */
export interface Directory {
  /** Stores a node's advert under these keys, or replicates it to holders that have joined since. */
  put(node: number, keys: readonly string[], issuedAtMs: number): void
  /** Removes a node's advert, as a tombstone does. */
  withdraw(node: number): void
  /** Looks up providers now. The caller should deliver the result `ms` later. */
  lookup(node: number, query: LookupQuery): LookupResult
  /** A node's estimate of how many nodes there are. */
  networkNodes(node: number): number
  /** Called when a node goes online or offline. */
  onChange(node: number): void
}

const HOLDERS = 5
const HOLDERS_QUERIED = 8
/**
 * The number of peers that a DHT walk returns. Those beyond the first 5 are fallbacks for peers that fail to store the
 * advert.
 */
const WALK_RESULT_SIZE = 16
/** Round trips of a walk through the DHT: the depth of a look-up among 10,000 nodes. */
const WALK_HOPS = 3
const KIB = 1024
/** Sizes of a page of 32 adverts, of a request, and of one advert that is sent to a holder. */
const PAGE_BYTES = 16 * KIB
const REQUEST_BYTES = 300
const ADVERT_BYTES = 600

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

/** The directory of adverts on the nodes closest to each key. */
export class HolderDirectory implements Directory {
  #world: World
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
  }

  put(node: number, keys: readonly string[], issuedAtMs: number): void {
    const previous = this.#storedAdverts.get(node)
    const versions = keys.reduce((sum, key) => sum + this.#keys.of(key).version, 0)
    if (previous?.issuedAtMs === issuedAtMs && previous.versions === versions) return
    const endsAtMs = issuedAtMs + ADVERT_TTL_MS
    if (endsAtMs <= this.#world.kernel.now) return
    const full = new Set(previous?.issuedAtMs === issuedAtMs ? previous.full : [])
    let needsRetry = false
    for (const key of keys) {
      if (full.has(key)) continue
      const { taken, refused, asked } = this.#storeUnderKey(this.#keys.of(key), node, endsAtMs)
      if (asked > 0 && refused === asked) full.add(key)
      else if (taken < HOLDERS) needsRetry = true
    }
    this.#storedAdverts.set(node, { keys, issuedAtMs, versions: needsRetry ? -1 : versions, full })
  }

  withdraw(node: number): void {
    const advert = this.#storedAdverts.get(node)
    if (advert === undefined) return
    this.#storedAdverts.delete(node)
    for (const name of advert.keys) {
      const key = this.#keys.of(name)
      for (const holder of this.#closest(key, HOLDERS_QUERIED)) this.#keys.table(key, holder).drop(node)
    }
  }

  lookup(node: number, { keys, fits, limit }: LookupQuery): LookupResult {
    const { now } = this.#world.kernel
    const newestByProvider = new Map<number, { identity: number; endsAt: number }>()
    const result: LookupResult = { nodes: [], identities: [], seen: 0, matched: 0, failed: [], ms: 0 }
    const walkMs = this.#walkMs(node)
    const keysByHolder = new Map<number, Key[]>()
    for (const name of keys) {
      const key = this.#keys.of(name)
      for (const holder of this.#closestWithStale(key, HOLDERS_QUERIED))
        keysByHolder.set(holder, [...(keysByHolder.get(holder) ?? []), key])
    }
    const responseTimesMs: number[] = []
    let unresponsiveCount = 0
    for (const [holder, holderKeys] of keysByHolder) {
      const ms = this.#queryHolder(node, holder, holderKeys, fits, walkMs, newestByProvider, result)
      if (ms === undefined) unresponsiveCount++
      else responseTimesMs.push(ms)
    }
    result.ms = lookupMs(responseTimesMs, unresponsiveCount, walkMs)
    for (const [peer, { endsAt }] of newestByProvider) if (endsAt <= now + result.ms) newestByProvider.delete(peer)
    result.matched = newestByProvider.size
    const peers = this.#stream.shuffle([...newestByProvider.keys()]).slice(0, limit)
    result.nodes = peers
    result.identities = peers.map((peer) => newestByProvider.get(peer)?.identity ?? 0)
    result.seen = Math.max(result.seen, result.matched)
    return result
  }

  networkNodes(node: number): number {
    const { online, relay } = this.#world
    return estimateNetworkSize(this.#ids, node, (other) => online[other] === 1 && relay[other] === 0)
  }

  onChange(node: number): void {
    const isOffline = this.#world.online[node] === 0
    if (isOffline) this.#offlineSince[node] = this.#world.kernel.now
    this.#keys.onChange(node, isOffline)
  }

  /**
   * Tries the closest nodes in order until five have stored the advert. Returns how many nodes were tried (`asked`),
   * stored it (`taken`) or were full (`refused`).
   */
  #storeUnderKey(key: Key, node: number, endsAtMs: number): { taken: number; refused: number; asked: number } {
    const { now } = this.#world.kernel
    const identity = this.#world.identity[node] as number
    const counts = { taken: 0, refused: 0, asked: 0 }
    for (const { node: holder, table } of this.#walkResult(key)) {
      if (counts.taken === HOLDERS) break
      counts.asked++
      if (holder !== node && this.#world.deliver(node, holder, ADVERT_BYTES, 'dht') < 0) continue
      if (table.put(node, identity, endsAtMs, now)) counts.taken++
      else counts.refused++
    }
    return counts
  }

  /** The closest online nodes, cached until a node near the key goes online or offline. */
  #walkResult(key: Key): Key['walked']['holders'] {
    if (key.walked.version !== key.version) {
      const holders = this.#closest(key, WALK_RESULT_SIZE).map((node) => ({ node, table: this.#keys.table(key, node) }))
      key.walked = { version: key.version, holders }
    }
    return key.walked.holders
  }

  /**
   * Fetches as many pages from one holder as the lookup's timeout allows.
   * @returns the ms from the start of the lookup to the last page, or undefined if the holder does not respond
   */
  #queryHolder(
    node: number,
    holder: number,
    keys: Key[],
    fits: (node: number) => boolean,
    walkMs: number,
    newestByProvider: Map<number, { identity: number; endsAt: number }>,
    result: LookupResult
  ): number | undefined {
    const world = this.#world
    const { now } = world.kernel
    const requestArrivesAt = world.deliver(node, holder, REQUEST_BYTES, 'dht')
    if (world.online[holder] === 0 || requestArrivesAt < 0) {
      result.failed.push(`holder ${holder}: no answer`)
      return undefined
    }
    const roundMs = requestArrivesAt - now + world.latency.delayMs(holder, node)
    const maxPages = Math.floor((LOOKUP_LIMIT_MS - walkMs) / roundMs)
    let seen = 0
    let fitting = 0
    for (const key of keys) {
      const table = this.#keys.table(key, holder)
      table.expire(now)
      seen += table.count
      for (let index = 0; index < table.count; index++) {
        const peer = table.nodes[index] as number
        if (!fits(peer) || ++fitting > maxPages * MAX_PAGE_SIZE) continue
        const endsAt = table.endsAt[index] as number
        const previous = newestByProvider.get(peer)
        if (previous === undefined || previous.endsAt < endsAt)
          newestByProvider.set(peer, { identity: table.identities[index] as number, endsAt })
      }
    }
    result.seen = Math.max(result.seen, seen)
    const pagesFetched = Math.min(Math.max(1, maxPages), Math.max(1, Math.ceil(fitting / MAX_PAGE_SIZE)))
    for (let page = 0; page < pagesFetched; page++) world.deliver(holder, node, PAGE_BYTES, 'dht', true)
    return walkMs + pagesFetched * roundMs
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

/**
 * The duration of a lookup. It waits for all holders except the last two, which get only `STRAGGLER_MS`. If more than
 * two are unresponsive, it lasts until the request or the lookup times out.
 */
function lookupMs(responseTimesMs: readonly number[], unresponsiveCount: number, walkMs: number): number {
  const lastResponseMs = responseTimesMs.length === 0 ? walkMs : Math.max(...responseTimesMs)
  const maxStragglers = Math.min(2, responseTimesMs.length + unresponsiveCount - 1)
  if (unresponsiveCount === 0) return Math.min(lastResponseMs, LOOKUP_LIMIT_MS)
  if (unresponsiveCount <= maxStragglers) return Math.min(lastResponseMs + STRAGGLER_MS, LOOKUP_LIMIT_MS)
  return Math.min(walkMs + HOLDER_LIMIT_MS, LOOKUP_LIMIT_MS)
}
