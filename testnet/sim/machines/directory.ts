/**
 * Finds providers, as `node/network/p2p` does: the 5 nodes closest to a capability key store an advert, and a lookup asks the
 * closest 8, page by page, within 2.5 s. The closest nodes follow from the ids. Whether routing tables still name
 * offline nodes is drawn: such a node stores nothing, delays a lookup, and is removed within 5 min.
 */
import { MAX_PAGE_SIZE } from '../../../protocol/advert/store.ts'
import { ADVERT_TTL_MS } from '../../../protocol/limits.ts'
import type { World } from '../part.ts'
import { Purpose, type Stream } from '../math/random.ts'
import { type Key, KeySpace } from './key-space.ts'
import { networkNodes } from './network-size.ts'
import { HOLDER_LIMIT_MS, LOOKUP_LIMIT_MS, STALE_MS, STRAGGLER_MS } from './times.ts'

export interface LookupResult {
  /** Providers in random order, at most `limit`. */
  nodes: number[]
  /** The identity under which each of them stored its advert. */
  identities: number[]
  /** Number of live adverts under the keys, and of those that fit. */
  seen: number
  matched: number
  failed: string[]
  /** How long it took. */
  ms: number
}

export interface LookupQuery {
  keys: readonly string[]
  fits: (node: number) => boolean
  limit: number
}

/** Stores adverts and finds providers. Times are ms of the run. */
export interface Directory {
  /** Stores a node's advert under these keys, or again at holders that came since. */
  put(node: number, keys: readonly string[], issuedAtMs: number): void
  /** Removes a node's advert, as a tombstone does. */
  withdraw(node: number): void
  /** Looks up providers now; the answer arrives `ms` later. */
  lookup(node: number, query: LookupQuery): LookupResult
  /** A node's estimate of how many nodes there are. */
  networkNodes(node: number): number
  /** Called when a node came or went. */
  onChange(node: number): void
}

const HOLDERS = 5
const ASKED = 8
/** Peers that a walk finds. Those after the first 5 replace peers that do not store the advert. */
const WALK_KEEPS = 16
/** Round trips of a walk through the DHT: the depth of a look-up among 10,000 nodes. */
const WALK_HOPS = 3
const KIB = 1024
/** Sizes of a page of 32 adverts, of a request, and of one advert that is sent to a holder. */
const PAGE_BYTES = 16 * KIB
const ASK_BYTES = 300
const ADVERT_BYTES = 600

/** The advert that a provider has stored. */
interface Put {
  keys: readonly string[]
  issuedAtMs: number
  /** Sum of the keys' versions when it was last stored; -1 if the next repair must store it again. */
  versions: number
  /** Keys for which all holders were full. The next advert tries them again, and a repair does not. */
  full: ReadonlySet<string>
}

/** The directory of adverts on the nodes closest to each key. */
export class HolderDirectory implements Directory {
  #world: World
  #stream: Stream
  #ids: Uint32Array
  #keys: KeySpace
  #puts = new Map<number, Put>()
  #goneAt: Float64Array

  constructor(world: World) {
    this.#world = world
    this.#stream = world.stream(Purpose.protocol, -401)
    const ids = world.stream(Purpose.topology, -401)
    this.#ids = Uint32Array.from({ length: world.nodes }, () => ids.uint32())
    this.#goneAt = new Float64Array(world.nodes).fill(-STALE_MS)
    this.#keys = new KeySpace(world, this.#ids)
  }

  put(node: number, keys: readonly string[], issuedAtMs: number): void {
    const before = this.#puts.get(node)
    const versions = keys.reduce((sum, key) => sum + this.#keys.of(key).version, 0)
    if (before?.issuedAtMs === issuedAtMs && before.versions === versions) return
    const endsAtMs = issuedAtMs + ADVERT_TTL_MS
    if (endsAtMs <= this.#world.kernel.now) return
    const full = new Set(before?.issuedAtMs === issuedAtMs ? before.full : [])
    let again = false
    for (const key of keys) {
      if (full.has(key)) continue
      const { taken, refused, asked } = this.#putUnder(this.#keys.of(key), node, endsAtMs)
      if (asked > 0 && refused === asked) full.add(key)
      else if (taken < HOLDERS) again = true
    }
    this.#puts.set(node, { keys, issuedAtMs, versions: again ? -1 : versions, full })
  }

  withdraw(node: number): void {
    const put = this.#puts.get(node)
    if (put === undefined) return
    this.#puts.delete(node)
    for (const name of put.keys) {
      const key = this.#keys.of(name)
      for (const holder of this.#closest(key, ASKED)) this.#keys.table(key, holder).drop(node)
    }
  }

  lookup(node: number, { keys, fits, limit }: LookupQuery): LookupResult {
    const { now } = this.#world.kernel
    const newest = new Map<number, { identity: number; endsAt: number }>()
    const found: LookupResult = { nodes: [], identities: [], seen: 0, matched: 0, failed: [], ms: 0 }
    const walkMs = this.#walkMs(node)
    const asked = new Map<number, Key[]>()
    for (const name of keys) {
      const key = this.#keys.of(name)
      for (const holder of this.#named(key, ASKED)) asked.set(holder, [...(asked.get(holder) ?? []), key])
    }
    const answers: number[] = []
    let silent = 0
    for (const [holder, of] of asked) {
      const ms = this.#ask(node, holder, of, fits, walkMs, newest, found)
      if (ms === undefined) silent++
      else answers.push(ms)
    }
    found.ms = lookupMs(answers, silent, walkMs)
    for (const [peer, { endsAt }] of newest) if (endsAt <= now + found.ms) newest.delete(peer)
    found.matched = newest.size
    const peers = this.#stream.shuffle([...newest.keys()]).slice(0, limit)
    found.nodes = peers
    found.identities = peers.map((peer) => newest.get(peer)?.identity ?? 0)
    found.seen = Math.max(found.seen, found.matched)
    return found
  }

  networkNodes(node: number): number {
    const { online, relay } = this.#world
    return networkNodes(this.#ids, node, (other) => online[other] === 1 && relay[other] === 0)
  }

  onChange(node: number): void {
    const gone = this.#world.online[node] === 0
    if (gone) this.#goneAt[node] = this.#world.kernel.now
    this.#keys.onChange(node, gone)
  }

  /** Asks the closest nodes in turn until five have stored the advert. `refused` counts those that are full. */
  #putUnder(key: Key, node: number, endsAtMs: number): { taken: number; refused: number; asked: number } {
    const { now } = this.#world.kernel
    const identity = this.#world.identity[node] as number
    const counts = { taken: 0, refused: 0, asked: 0 }
    for (const { node: holder, table } of this.#walked(key)) {
      if (counts.taken === HOLDERS) break
      counts.asked++
      if (holder !== node && this.#world.deliver(node, holder, ADVERT_BYTES, 'dht') < 0) continue
      if (table.put(node, identity, endsAtMs, now)) counts.taken++
      else counts.refused++
    }
    return counts
  }

  /** The closest online nodes, kept until a node near the key comes or goes. */
  #walked(key: Key): Key['walked']['holders'] {
    if (key.walked.version !== key.version) {
      const holders = this.#closest(key, WALK_KEEPS).map((node) => ({ node, table: this.#keys.table(key, node) }))
      key.walked = { version: key.version, holders }
    }
    return key.walked.holders
  }

  /**
   * Reads the pages of one holder within the lookup's limit.
   * @returns when the last page arrived, or undefined if the holder does not answer
   */
  #ask(
    node: number,
    holder: number,
    keys: Key[],
    fits: (node: number) => boolean,
    walkMs: number,
    newest: Map<number, { identity: number; endsAt: number }>,
    found: LookupResult
  ): number | undefined {
    const world = this.#world
    const { now } = world.kernel
    const asks = world.deliver(node, holder, ASK_BYTES, 'dht')
    if (world.online[holder] === 0 || asks < 0) {
      found.failed.push(`holder ${holder}: no answer`)
      return undefined
    }
    const roundMs = asks - now + world.latency.delayMs(holder, node)
    const pages = Math.floor((LOOKUP_LIMIT_MS - walkMs) / roundMs)
    let seen = 0
    let fitting = 0
    for (const key of keys) {
      const table = this.#keys.table(key, holder)
      table.expire(now)
      seen += table.count
      for (let place = 0; place < table.count; place++) {
        const peer = table.nodes[place] as number
        if (!fits(peer) || ++fitting > pages * MAX_PAGE_SIZE) continue
        const endsAt = table.endsAt[place] as number
        const before = newest.get(peer)
        if (before === undefined || before.endsAt < endsAt)
          newest.set(peer, { identity: table.identities[place] as number, endsAt })
      }
    }
    found.seen = Math.max(found.seen, seen)
    const taken = Math.min(Math.max(1, pages), Math.max(1, Math.ceil(fitting / MAX_PAGE_SIZE)))
    for (let page = 0; page < taken; page++) world.deliver(holder, node, PAGE_BYTES, 'dht', true)
    return walkMs + taken * roundMs
  }

  /** The time of a walk: a round trip to a random node for each hop. */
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

  /** The closest nodes as routing tables name them, with some that went offline lately. */
  #named(key: Key, count: number): number[] {
    const { now } = this.#world.kernel
    return this.#keys.closest(key, count, (node) => {
      if (this.#world.online[node] === 1) return true
      const agoMs = now - (this.#goneAt[node] as number)
      return agoMs < STALE_MS && agoMs < STALE_MS * this.#stream.uniform()
    })
  }
}

/**
 * How long a lookup takes. It waits for all holders but the last two, and for these only `STRAGGLER_MS`. If more than
 * two are silent, the limit of a request or of the lookup decides.
 */
function lookupMs(answers: readonly number[], silent: number, walkMs: number): number {
  const last = answers.length === 0 ? walkMs : Math.max(...answers)
  const few = Math.min(2, answers.length + silent - 1)
  if (silent === 0) return Math.min(last, LOOKUP_LIMIT_MS)
  if (silent <= few) return Math.min(last + STRAGGLER_MS, LOOKUP_LIMIT_MS)
  return Math.min(walkMs + HOLDER_LIMIT_MS, LOOKUP_LIMIT_MS)
}
