/** Publishes and looks up adverts by the rules of `protocol/advert`, for both directories. */
import { pick } from '../../../protocol/advert/sample.ts'
import {
  AdvertSearch,
  HOLDERS_QUERIED_PER_KEY,
  type ShardSizes,
  SLOW_WALK_MS
} from '../../../protocol/advert/search.ts'
import {
  HOLDERS_PER_KEY,
  KEEP_HOLDERS_MS,
  type PutStep,
  ShardChoice,
  shardPosition
} from '../../../protocol/advert/shards.ts'
import { MAX_PAGE_SIZE } from '../../../protocol/advert/store.ts'
import { ADVERT_TTL_MS } from '../../../protocol/limits.ts'
import { Purpose } from '../math/random.ts'
import type { World } from '../part.ts'
import type { AdvertTable } from './advert-table.ts'
import type { DhtCosts } from './dht-costs.ts'
import {
  lookupMs,
  type LookupQuery,
  type LookupResult,
  PAGE_BYTES,
  REQUEST_BYTES,
  sendAdvert,
  storeAdvert
} from './holders.ts'
import { textHash } from './key-space.ts'
import { LOOKUP_LIMIT_MS } from './times.ts'

/** What differs between the directories. */
export interface Dht {
  table(holder: number, key: string, shard: number): AdvertTable
  /** The closest nodes that a lookup asks while it walks. */
  known(node: number, position: string): number[]
  walkToPut(node: number, position: string, then: (closest: number[], isComplete: boolean) => void): void
  walkToGet(
    node: number,
    position: string,
    withinMs: number,
    then: (closest: number[], ms: number) => void,
    onSlow: (closest: number[]) => void
  ): void
}

interface Context {
  world: World
  dht: Dht
  costs: DhtCosts
  random: () => number
}

interface Publication {
  issuedAtMs: number
  byKey: Map<string, { choice: ShardChoice<number>; shard: number }>
}

export class ShardedAdverts {
  #context: Context
  #publications = new Map<number, Publication>()
  #sizes = new Map<number, Map<string, ShardSizes>>()

  constructor(world: World, costs: DhtCosts, dht: Dht) {
    this.#context = { world, dht, costs, random: () => world.stream(Purpose.protocol, -401).uniform() }
  }

  put(node: number, keys: readonly string[], issuedAtMs: number): void {
    const { world, dht, costs, random } = this.#context
    const publication: Publication = this.#publications.get(node) ?? { issuedAtMs: -Infinity, byKey: new Map() }
    publication.issuedAtMs = issuedAtMs
    this.#publications.set(node, publication)
    // Nodes that are there from the start have walked at different times before it.
    const nowMs =
      world.kernel.now === 0 && publication.byKey.size === 0 ? -random() * KEEP_HOLDERS_MS : world.kernel.now
    for (const key of keys) {
      const place = publication.byKey.get(key) ?? { choice: new ShardChoice<number>(textHash(`n${node}`)), shard: 0 }
      publication.byKey.set(key, place)
      const steps = place.choice.puts(nowMs, costs.servers)
      const run = (step: PutStep<number> | undefined): void => {
        if (step === undefined) return
        const store = (holders: readonly number[], isComplete: boolean): void => {
          if (this.#publications.get(node) !== publication || world.online[node] === 0) return
          place.shard = step.shard
          const tables = holders.map((holder) => ({ node: holder, table: dht.table(holder, key, step.shard) }))
          const counts = storeAdvert(
            world,
            costs,
            node,
            tables,
            publication.issuedAtMs + ADVERT_TTL_MS,
            HOLDERS_PER_KEY
          )
          run(steps.next({ holders, isComplete, ...counts }).value)
        }
        if (step.holders === undefined) dht.walkToPut(node, shardPosition(key, step.shard), store)
        else store(step.holders, true)
      }
      run(steps.next().value)
    }
  }

  withdraw(node: number): void {
    const { world, dht } = this.#context
    for (const [key, { choice, shard }] of this.#publications.get(node)?.byKey ?? [])
      for (const holder of choice.holders.slice(0, HOLDERS_QUERIED_PER_KEY))
        if (sendAdvert(world, node, holder)) dht.table(holder, key, shard).drop(node)
    this.#publications.delete(node)
  }

  /** A node that starts has no memory of shards, and no connections. */
  onStart(node: number): void {
    this.#publications.delete(node)
    this.#sizes.delete(node)
    this.#context.costs.disconnect(node)
  }

  find(node: number, query: LookupQuery, onResult: (result: LookupResult) => void): void {
    const byKeys = this.#sizes.get(node) ?? new Map<string, ShardSizes>()
    const sizes = byKeys.get(query.keys.join()) ?? []
    this.#sizes.set(node, byKeys.set(query.keys.join(), sizes))
    new SampleLookup(this.#context, node, query, sizes).run(onResult)
  }
}

interface Row {
  provider: number
  identity: number
  endsAt: number
  rank: number
}

/** One lookup. Holders are read at once, and `#ms` adds up the time that this would take. */
class SampleLookup {
  #context: Context
  #node: number
  #query: LookupQuery
  #search: AdvertSearch<number>
  #byPrice: ((a: Row, b: Row) => number) | undefined
  #found = new Map<number, Row>()
  #failed: string[] = []
  #withMore: Array<{ holder: number; shard: number }> = []
  #ms = 0

  constructor(context: Context, node: number, query: LookupQuery, sizes: ShardSizes) {
    const { limit, priceOf } = query
    this.#context = context
    this.#node = node
    this.#query = query
    this.#search = new AdvertSearch(
      { limit, byPrice: priceOf !== undefined },
      sizes,
      context.costs.servers,
      context.random
    )
    this.#byPrice = priceOf && ((a, b) => priceOf(a.provider) - priceOf(b.provider))
  }

  run(onResult: (result: LookupResult) => void): void {
    const { dht } = this.#context
    const shards = this.#search.nextShards(this.#found.size, this.#ms >= LOOKUP_LIMIT_MS)
    if (shards.length === 0) return onResult(this.#result())
    const answeredAt = new Map<string, number | undefined>()
    const ask = (closest: number[], shard: number, atMs: number): void => {
      for (const holder of closest.slice(0, HOLDERS_QUERIED_PER_KEY))
        if (atMs < LOOKUP_LIMIT_MS && !answeredAt.has(`${shard} ${holder}`))
          answeredAt.set(`${shard} ${holder}`, this.#ask(holder, shard, atMs, false))
    }
    const targets = shards.flatMap((shard) => this.#query.keys.map((key) => ({ shard, at: shardPosition(key, shard) })))
    const walkedAt: number[] = []
    for (const { shard, at } of targets) {
      ask(dht.known(this.#node, at), shard, this.#ms)
      dht.walkToGet(
        this.#node,
        at,
        LOOKUP_LIMIT_MS - this.#ms,
        (closest, ms) => {
          ask(closest, shard, this.#ms + ms)
          if (walkedAt.push(this.#ms + ms) < targets.length) return
          const times = [...answeredAt.values()].filter((time) => time !== undefined)
          const walkMs = Math.max(...walkedAt)
          this.#ms = Math.max(walkMs, lookupMs(times, answeredAt.size - times.length, walkMs))
          this.#topUp()
          this.run(onResult)
        },
        (closest) => ask(closest, shard, this.#ms + SLOW_WALK_MS)
      )
    }
  }

  #topUp(): void {
    for (const { holder, shard } of this.#withMore.splice(0))
      if (this.#found.size < this.#query.limit && this.#ms < LOOKUP_LIMIT_MS)
        this.#ms = this.#ask(holder, shard, this.#ms, true) ?? LOOKUP_LIMIT_MS
  }

  /** Returns when the holder's last reply arrives, or undefined if it does not answer. */
  #ask(holder: number, shard: number, atMs: number, isTopUp: boolean): number | undefined {
    const { world, costs } = this.#context
    costs.connect(this.#node, holder)
    const arrivesAt = world.deliver(this.#node, holder, REQUEST_BYTES, 'dht')
    if (world.online[holder] === 0 || arrivesAt < 0) {
      this.#failed.push(`holder ${holder}: no answer`)
      return undefined
    }
    const roundMs = arrivesAt - world.kernel.now + world.latency.delayMs(holder, this.#node)
    const rows = this.#rows(holder, shard)
    const matching = rows.filter(({ provider }) => this.#query.fits(provider))
    const replies = this.#replies(matching, isTopUp)
    let ms = atMs
    for (const reply of replies) {
      world.deliver(
        holder,
        this.#node,
        Math.max(REQUEST_BYTES, (reply.length / MAX_PAGE_SIZE) * PAGE_BYTES),
        'dht',
        true
      )
      ms += roundMs
      if (ms > LOOKUP_LIMIT_MS) return ms
      for (const row of reply)
        if ((this.#found.get(row.provider)?.endsAt ?? -Infinity) < row.endsAt) this.#found.set(row.provider, row)
    }
    if (isTopUp) return ms
    this.#search.record(shard, holder, { seen: rows.length, matched: matching.length })
    if (replies.flat().length < matching.length) this.#withMore.push({ holder, shard })
    return ms
  }

  #replies(matching: Row[], isTopUp: boolean): Row[][] {
    const { random } = this.#context
    const pages = Array.from({ length: Math.ceil(matching.length / MAX_PAGE_SIZE) || 1 }, (_, page) =>
      matching.slice(page * MAX_PAGE_SIZE, (page + 1) * MAX_PAGE_SIZE)
    )
    const request = this.#search.request(isTopUp)
    if (request === undefined || matching.length <= request.sample.allUpTo) return pages
    return [pick(matching, request.limit, random, this.#byPrice)]
  }

  #rows(holder: number, shard: number): Row[] {
    return this.#query.keys.flatMap((key) => {
      const table = this.#context.dht.table(holder, key, shard)
      table.expire(this.#context.world.kernel.now)
      return Array.from({ length: table.count }, (_, index) => ({
        provider: table.nodes[index] as number,
        identity: table.identities[index] as number,
        endsAt: table.endsAt[index] as number,
        rank: this.#search.rank
      }))
    })
  }

  #result(): LookupResult {
    const found = [...this.#found.values()]
    const chosen = pick(found, this.#query.limit, this.#context.random, this.#byPrice ?? ((a, b) => a.rank - b.rank))
    return {
      nodes: chosen.map(({ provider }) => provider),
      identities: chosen.map(({ identity }) => identity),
      ...this.#search.counts(found.length),
      failed: this.#failed,
      ms: Math.min(this.#ms, LOOKUP_LIMIT_MS)
    }
  }
}
