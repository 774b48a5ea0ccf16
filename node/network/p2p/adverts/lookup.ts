/**
 * Looks up providers that fit a job, by querying holders: the DHT nodes that store providers' adverts (signed
 * descriptions of their resources).
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { advertMismatch, areEnough, countMismatches } from '../../../../protocol/fit/advert.ts'
import { nodesToSeek } from '../../../../protocol/fit/total.ts'
import { advertKeys, lookupKeys } from '../../../../protocol/advert/keys.ts'
import { compareForJob, pick } from '../../../../protocol/advert/sample.ts'
import {
  AdvertSearch,
  HOLDERS_QUERIED_PER_KEY,
  type ShardSizes,
  SLOW_WALK_MS
} from '../../../../protocol/advert/search.ts'
import { shardPosition } from '../../../../protocol/advert/shards.ts'
import { advertEndsAt, MAX_PAGE_SIZE } from '../../../../protocol/advert/store.ts'
import {
  NO_REQUIREMENTS,
  type PeerId,
  type Requirements,
  type ResourceAdvert,
  type Signed
} from '../../../../protocol/messages/messages.ts'
import { unlessAborted } from '../../../core/shared-work.ts'
import { settleWithin } from '../../../core/waiting.ts'
import type { AdvertReader } from './advert-holder.ts'
import type { HolderClient } from './advert-client.ts'
import { type AdvertReply, MAX_KEYS } from './advert-wire.ts'
import type { RestrictedAdverts } from './restricted.ts'
import type { ClosestFinder } from '../closest.ts'
import { reasonOf } from '../errors.ts'
import type { LookupResult } from '../p2p.ts'

/** Page limit per holder. One key has up to 256 adverts, at 32 per page, and a query can have several keys. */
const MAX_PAGES = 16
/** How many adverts are examined to explain why providers do not match. Of more, one page is sampled. */
const MAX_EXPLAINED = 256
/** Timeout for one page, including the dial. */
const REQUEST_TIMEOUT_MS = 3000
/** Once all but two holders have responded, the lookup ends after this idle timeout. */
const STRAGGLER_MS = 400
/** How long a lookup that has found others waits for contacts. Enough to dial one through a relay. */
const CONTACTS_MS = 1000

export interface LookupOptions {
  closest: ClosestFinder
  reader: AdvertReader
  wallMs: () => number
  ask: HolderClient
  restricted: Pick<RestrictedAdverts, 'collect' | 'list'>
  /** Providers that were seen before. They are asked directly, which works without the DHT. */
  remembered: () => PeerId[]
  remember: (advert: Signed<ResourceAdvert>) => void
  /** Penalizes a holder that sent invalid data. */
  strike: (peer: PeerId, reason: string) => void
  /** What earlier lookups learned, by their keys. */
  shardSizes: Map<string, ShardSizes>
}

export interface LookupQuery {
  keys: string[]
  needs: Requirements
  limit: number
  byPrice?: boolean | undefined
}

/**
 * Returns a random sample of the matching providers, or the cheapest. Keeps each provider's newest advert and rechecks
 * it against the requirements. If the signal aborts, returns the results so far.
 */
export async function lookup(options: LookupOptions, query: LookupQuery, signal: AbortSignal): Promise<LookupResult> {
  return await new Lookup(options, query, signal).run()
}

/**
 * Like `lookup`, but if too few providers match, it also fetches the non-matching adverts to explain why.
 * @param asked providers to leave out of the explanation, because they are asked directly and give their own reasons
 */
export async function lookupWithReasons(
  options: LookupOptions,
  query: LookupQuery,
  signal: AbortSignal,
  asked?: readonly PeerId[]
): Promise<LookupResult> {
  const { keys, needs } = query
  const found = await lookup(options, query, signal)
  const matching = found.candidates.map(({ advert }) => advert.body)
  if (found.matched >= nodesToSeek(needs) || areEnough(needs, matching) || signal.aborted) return found
  const broaderKeys = [...new Set([...lookupKeys(NO_REQUIREMENTS), ...keys])].slice(0, MAX_KEYS)
  if (broaderKeys.every((key) => keys.includes(key)) && found.seen <= found.matched) return found
  const limit = found.seen > MAX_EXPLAINED ? MAX_PAGE_SIZE : MAX_EXPLAINED
  const unfiltered = await lookup(options, { keys: broaderKeys, needs: NO_REQUIREMENTS, limit }, signal)
  const adverts = unfiltered.candidates.flatMap(({ peer, advert }) =>
    asked?.includes(peer) === true ? [] : [advert.body]
  )
  const misfits = unfiltered.candidates.flatMap(({ peer, advert }) => (advertMismatch(needs, advert.body) ? peer : []))
  return { ...found, seen: Math.max(found.seen, unfiltered.seen), unfit: countMismatches(needs, adverts), misfits }
}

interface Found {
  advert: Signed<ResourceAdvert>
  rank: number
}

/** The rank of an advert that only its own provider sent. Otherwise remembered providers would fill every sample. */
const LAST_RANK = Number.MAX_SAFE_INTEGER
/** The rank of a contact's restricted advert. Gossip does not reach its provider, so every sample must have it. */
const FIRST_RANK = Number.MIN_SAFE_INTEGER

class Lookup {
  readonly #options: LookupOptions
  readonly #query: LookupQuery
  readonly #signal: AbortSignal
  readonly #search: AdvertSearch<PeerId>
  readonly #newest = new Map<PeerId, Found>()
  readonly #failed: string[] = []
  /** Holders that have more matching adverts than they sent. */
  readonly #withMore: PeerId[] = []
  #lastResponseAt = performance.now()

  constructor(options: LookupOptions, query: LookupQuery, signal: AbortSignal) {
    const sizes = options.shardSizes.get(query.keys.join()) ?? []
    options.shardSizes.set(query.keys.join(), sizes)
    this.#options = options
    this.#query = query
    this.#signal = signal
    this.#search = new AdvertSearch(query, sizes, options.closest.networkNodes(), Math.random)
  }

  async run(): Promise<LookupResult> {
    const { needs, limit, byPrice } = this.#query
    const collected = this.#options.restricted.collect(this.#options.remembered())
    const contactsDue = settleWithin(CONTACTS_MS, collected)
    let shards = this.#search.nextShards(0)
    do {
      await Promise.all(shards.map((shard) => this.#readShard(shard)))
      await this.#topUp()
      shards = this.#search.nextShards(this.#live().length, this.#signal.aborted)
    } while (shards.length > 0)
    const hasOthers = this.#live().length + this.#restricted().length > 0
    await unlessAborted(hasOthers ? contactsDue : collected, this.#signal).catch(() => undefined)
    const publicCount = this.#live().length
    const { seen, matched } = this.#search.counts(publicCount)
    const restricted = this.#restricted()
    for (const found of restricted) this.#newest.set(found.advert.from, found)
    const live = this.#live()
    for (const { advert } of live) this.#options.remember(advert)
    const chosen = pick(live, limit, Math.random, (a, b) =>
      byPrice === true && Math.min(a.rank, b.rank) > FIRST_RANK
        ? compareForJob(needs, a.advert.body, b.advert.body)
        : a.rank - b.rank
    )
    return {
      candidates: chosen.map(({ advert }) => ({ peer: advert.from, advert })),
      seen: seen + restricted.length,
      matched: matched + live.length - publicCount,
      unfit: [],
      failed: [...this.#failed]
    }
  }

  /** The restricted adverts under the keys, unless the DHT has a newer one of the same provider. */
  #restricted(): Found[] {
    return this.#options.restricted
      .list()
      .filter(({ advert }) => advertKeys(advert.body).some((key) => this.#query.keys.includes(key)))
      .filter(({ advert }) => advert.body.seq > (this.#newest.get(advert.from)?.advert.body.seq ?? 0))
      .map(({ advert, isContact }) => ({ advert, rank: isContact ? FIRST_RANK : this.#search.rank }))
  }

  #live(): Found[] {
    return [...this.#newest.values()].filter(
      ({ advert }) =>
        advertEndsAt(advert) > this.#options.wallMs() && advertMismatch(this.#query.needs, advert.body) === undefined
    )
  }

  /** Queries known peers while the DHT walks run, and the peers that they discover afterwards. */
  async #readShard(shard: number): Promise<void> {
    const { closest, remembered } = this.#options
    const positions = this.#query.keys.map((key) => shardPosition(key, shard))
    const queries = new Map<PeerId, Promise<void>>()
    const queryAll = (peers: PeerId[]): void => {
      for (const peer of peers) if (!queries.has(peer)) queries.set(peer, this.#queryHolder(peer, shard))
    }
    const queryKnown = (): void =>
      queryAll(positions.flatMap((position) => closest.local(position).slice(0, HOLDERS_QUERIED_PER_KEY)))
    queryKnown()
    const slowWalk = setTimeout(queryKnown, SLOW_WALK_MS)
    // A lookup that finds too few providers always gets to shard 0.
    if (shard === 0) queryAll(remembered())
    for (const { peers, reason } of await Promise.all(positions.map((each) => closest.find(each, this.#signal)))) {
      if (reason !== undefined) this.#failed.push(reason)
      queryAll(peers.slice(0, HOLDERS_QUERIED_PER_KEY))
    }
    clearTimeout(slowWalk)
    await settleMost([...queries.values()], () => this.#lastResponseAt, this.#signal)
  }

  /** Asks one holder after the other for more, until there are enough. A slow one does not hold up the next. */
  async #topUp(): Promise<void> {
    const queries: Array<Promise<void>> = []
    const isDone = (): boolean => this.#signal.aborted || this.#live().length >= this.#query.limit
    for (const holder of this.#withMore.splice(0)) {
      if (isDone()) return
      queries.push(this.#queryHolder(holder))
      await Promise.race([queries.at(-1), sleep(STRAGGLER_MS)])
    }
    // A single holder that claims to have more may be lying, and has had its time.
    if (queries.length > 1 && !isDone()) await settleMost(queries, () => this.#lastResponseAt, this.#signal)
  }

  /** @param shard undefined for a top-up */
  async #queryHolder(holder: PeerId, shard?: number): Promise<void> {
    const isTopUp = shard === undefined
    const request = this.#search.request(isTopUp)
    try {
      let reply = await this.#get(holder, request)
      if (!isTopUp) this.#search.record(shard, holder, reply)
      if (request !== undefined) {
        if (!isTopUp && reply.adverts.length < reply.matched) this.#withMore.push(holder)
        return
      }
      for (let page = 1, cursor = ''; reply.cursor > cursor && page < MAX_PAGES; page++) {
        cursor = reply.cursor
        reply = await this.#get(holder, { cursor })
      }
    } catch (error) {
      if (!this.#signal.aborted) this.#failed.push(`holder ${holder}: ${reasonOf(error)}`)
      this.#options.closest.reset()
    }
  }

  /** Sends one request, by default for the first page. Throws at an invalid advert, which no honest holder stores. */
  async #get(holder: PeerId, request?: { cursor?: string; limit?: number }): Promise<AdvertReply> {
    const { ask, reader, strike } = this.#options
    const { keys, needs } = this.#query
    const signal = AbortSignal.any([this.#signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
    const reply = await ask(holder, { get: { keys, needs, limit: MAX_PAGE_SIZE, cursor: '', ...request } }, signal)
    this.#lastResponseAt = performance.now()
    for (const bytes of reply.adverts) {
      const opened = reader.open(bytes)
      if ('bad' in opened) {
        if (opened.isExpired) continue
        strike(holder, 'holds a bad advert')
        throw new Error(`sent an invalid advert (${opened.bad})`)
      }
      const { advert } = opened
      const previous = this.#newest.get(advert.from) ?? { advert, rank: LAST_RANK }
      this.#newest.set(advert.from, {
        advert: previous.advert.body.seq < advert.body.seq ? advert : previous.advert,
        rank: advert.from === holder ? previous.rank : Math.min(previous.rank, this.#search.rank)
      })
    }
    return reply
  }
}

/** Waits for all requests except up to two stragglers, so that a dead holder does not cost a whole dial timeout. */
async function settleMost(
  requests: Array<Promise<void>>,
  lastResponseAt: () => number,
  signal: AbortSignal
): Promise<void> {
  let pendingCount = requests.length
  const maxStragglers = Math.min(2, requests.length - 1)
  const { promise: enough, resolve } = Promise.withResolvers<void>()
  const timer = setInterval(() => {
    if (signal.aborted || (pendingCount <= maxStragglers && performance.now() - lastResponseAt() > STRAGGLER_MS))
      resolve()
  }, 25)
  const settled = requests.map((request) => request.then(() => (pendingCount -= 1)))
  await Promise.race([Promise.all(settled), enough])
  clearInterval(timer)
}
