/** Requests to the holders of a key: the DHT nodes that store providers' adverts under it. */
import { HOLDERS_PER_KEY } from '../../../protocol/advert/shards.ts'
import type { World } from '../part.ts'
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
