/** Requests to the holders of a key: the DHT nodes that store providers' adverts under it. */
import { HOLDERS_PER_KEY } from '../../../protocol/advert/shards.ts'
import { MAX_PAGE_SIZE } from '../../../protocol/advert/store.ts'
import type { Stream } from '../math/random.ts'
import type { World } from '../part.ts'
import { isCurrent } from '../scenario/revision.ts'
import type { AdvertTable } from './advert-table.ts'
import type { DhtCosts } from './dht-costs.ts'
import { HOLDER_LIMIT_MS, LOOKUP_LIMIT_MS, STRAGGLER_MS } from './times.ts'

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
  /** If set, the lookup returns the cheapest providers. */
  priceOf?: (node: number) => number
}

/** A holder that a lookup queries, `afterMs` after it began, with its table for each key. */
export interface QueriedHolder {
  node: number
  tables: AdvertTable[]
  afterMs: number
}

/** The number of peers that a DHT walk returns. Those beyond `HOLDERS_PER_KEY` replace peers that fail to store an advert. */
export const WALK_RESULT_SIZE = 16
/** Sizes of a full page of adverts, of a request, and of one advert that is sent to a holder. */
export const PAGE_BYTES = 16 * 1024
export const REQUEST_BYTES = 300
const ADVERT_BYTES = 600

/** Sends an advert or its tombstone, and returns whether it arrives. */
export function sendAdvert(world: World, node: number, holder: number): boolean {
  return holder === node || (world.deliver(node, holder, ADVERT_BYTES, 'dht') >= 0 && world.online[holder] === 1)
}

/** Tries the holders in order until five have stored the advert, or `maxRefusals` are full. `isFull`: all are. */
export function storeAdvert(
  world: World,
  costs: DhtCosts,
  node: number,
  holders: ReadonlyArray<{ node: number; table: AdvertTable }>,
  endsAtMs: number,
  maxRefusals = Infinity
): { copies: number; refusals: number; failures: number; isFull: boolean } {
  let copies = 0
  let refusals = 0
  let failures = 0
  for (const { node: holder, table } of holders) {
    if (copies === HOLDERS_PER_KEY || refusals === maxRefusals) break
    if (!sendAdvert(world, node, holder)) {
      failures++
      continue
    }
    costs.put(node, holder)
    if (table.put(node, world.identity[node] as number, endsAtMs, world.kernel.now)) copies++
    else refusals++
  }
  return { copies, refusals, failures, isFull: refusals > 0 && refusals === holders.length }
}

/** A lookup as up to release 0.6.0: it reads all pages, and keeps the newest advert of each provider. */
export class HolderQuery {
  #world: World
  #node: number
  #query: LookupQuery
  #newest = new Map<number, { identity: number; endsAt: number }>()
  #seen = 0
  #failed: string[] = []
  #responseTimesMs: number[] = []

  constructor(world: World, node: number, query: LookupQuery) {
    this.#world = world
    this.#node = node
    this.#query = query
  }

  /** Fetches as many pages from one holder as the lookup's timeout allows. */
  ask({ node: holder, tables, afterMs }: QueriedHolder): void {
    const world = this.#world
    const requestArrivesAt = world.deliver(this.#node, holder, REQUEST_BYTES, 'dht')
    if (world.online[holder] === 0 || requestArrivesAt < 0) {
      this.#failed.push(`holder ${holder}: no answer`)
      return
    }
    const roundMs = requestArrivesAt - world.kernel.now + world.latency.delayMs(holder, this.#node)
    const maxPages = Math.floor((LOOKUP_LIMIT_MS - afterMs) / roundMs)
    const fitting = this.#read(tables, maxPages * MAX_PAGE_SIZE)
    const pages = Math.max(1, Math.min(maxPages, Math.ceil(fitting / MAX_PAGE_SIZE)))
    for (let page = 0; page < pages; page++) {
      const fill = isCurrent(world.scenario) ? Math.min(1, fitting / MAX_PAGE_SIZE - page) : 1
      world.deliver(holder, this.#node, Math.max(REQUEST_BYTES, fill * PAGE_BYTES), 'dht', true)
    }
    this.#responseTimesMs.push(afterMs + pages * roundMs)
  }

  /** @param walkMs how long the lookup's DHT walks took */
  result(walkMs: number, stream: Stream): LookupResult {
    const ms = lookupMs(this.#responseTimesMs, this.#failed.length, walkMs)
    const live = [...this.#newest].filter(([, { endsAt }]) => endsAt > this.#world.kernel.now + ms)
    const chosen = stream.shuffle(live).slice(0, this.#query.limit)
    return {
      nodes: chosen.map(([provider]) => provider),
      identities: chosen.map(([, { identity }]) => identity),
      seen: Math.max(this.#seen, live.length),
      matched: live.length,
      failed: this.#failed,
      ms
    }
  }

  /** Takes up to `limit` adverts that fit, and returns how many fit in all. */
  #read(tables: readonly AdvertTable[], limit: number): number {
    let seen = 0
    let fitting = 0
    for (const table of tables) {
      table.expire(this.#world.kernel.now)
      seen += table.count
      for (let index = 0; index < table.count; index++) {
        const provider = table.nodes[index] as number
        if (!this.#query.fits(provider) || ++fitting > limit) continue
        const endsAt = table.endsAt[index] as number
        if ((this.#newest.get(provider)?.endsAt ?? -Infinity) < endsAt)
          this.#newest.set(provider, { identity: table.identities[index] as number, endsAt })
      }
    }
    this.#seen = Math.max(this.#seen, seen)
    return fitting
  }
}

/**
 * The duration of a lookup. It waits for all holders except the last two, which get only `STRAGGLER_MS`. If more than
 * two are unresponsive, it lasts until the request or the lookup times out.
 */
export function lookupMs(responseTimesMs: readonly number[], unresponsiveCount: number, walkMs: number): number {
  const lastResponseMs = responseTimesMs.length === 0 ? walkMs : Math.max(...responseTimesMs)
  const maxStragglers = Math.min(2, responseTimesMs.length + unresponsiveCount - 1)
  if (unresponsiveCount === 0) return Math.min(lastResponseMs, LOOKUP_LIMIT_MS)
  if (unresponsiveCount <= maxStragglers) return Math.min(lastResponseMs + STRAGGLER_MS, LOOKUP_LIMIT_MS)
  return Math.min(walkMs + HOLDER_LIMIT_MS, LOOKUP_LIMIT_MS)
}
