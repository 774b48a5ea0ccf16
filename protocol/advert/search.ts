/** Decides which shards a lookup reads, and how much it asks of each holder. Nodes and the simulator do the asking. */
import { ln } from '../math.ts'
import { type AdvertSample, pick, type Random } from './sample.ts'
import { LEVELS, shardsAt, SMALL_DHT_NODES } from './shards.ts'
import { MAX_ADVERTS_PER_KEY, MAX_PAGE_SIZE } from './store.ts'

export const HOLDERS_QUERIED_PER_KEY = 8
/** One dead peer stalls a walk. After this time, a lookup asks the closest peers that have answered so far. */
export const SLOW_WALK_MS = 1500
/** A lookup for more providers is a listing, and reads all pages. */
const MAX_SAMPLE = 128
/** Five holders send this part of the limit each. The surplus makes up for duplicates and for a dead holder. */
const HOLDER_SHARE = 0.3
/** A shard with this many adverts may have been full recently, so its children may have some too. */
const CROWDED = (MAX_ADVERTS_PER_KEY * 7) / 8
/** The same for a lookup that finds too few. Providers take half an hour to move up after others have left. */
const ONCE_CROWDED = MAX_ADVERTS_PER_KEY / 4
/** A level that seemed empty is still drawn now and then, as if its shards had this many adverts. */
const MIN_WEIGHT = 8
/** Each shard costs a walk. A lookup by price reads five, and one that finds too few providers up to nine. */
const SHARDS_BY_PRICE = 5
const MAX_SHARDS = 9

export interface Counts {
  seen: number
  matched: number
}

/** How many adverts a shard of each level had when it was last read. A node keeps this between lookups. */
export type ShardSizes = number[]

/** One lookup. It reads shards in rounds, and one round of one shard is the usual case. */
export class AdvertSearch<Peer> {
  /** The rank of the adverts that the current round finds. A random sample takes the lowest ranks first. */
  rank = 0
  readonly #limit: number
  readonly #byPrice: boolean
  readonly #levels: number
  readonly #counted = new Set<Peer>()
  readonly #sizes: ShardSizes
  readonly #random: Random
  readonly #replies = new Map<number, Counts[]>()
  /** The number of shards that were known at the last draw. */
  #drawnAmong = 0

  constructor(
    query: { limit: number; byPrice?: boolean | undefined },
    sizes: ShardSizes,
    networkNodes: number,
    random: Random
  ) {
    // Providers estimate the size on their own, and may get a higher number.
    this.#levels = networkNodes > SMALL_DHT_NODES / 2 ? LEVELS : 1
    this.#limit = query.limit
    this.#byPrice = query.byPrice === true
    this.#sizes = sizes
    this.#random = random
  }

  /**
   * What to ask of a holder, or undefined to read all its pages.
   * @param isTopUp whether the first samples gave too few providers
   */
  request(isTopUp: boolean): { limit: number; sample: AdvertSample } | undefined {
    if (this.#limit > (isTopUp ? MAX_PAGE_SIZE : MAX_SAMPLE)) return undefined
    const limit = isTopUp || this.#byPrice ? this.#limit : Math.ceil(this.#limit * HOLDER_SHARE)
    return { limit: Math.min(limit, MAX_PAGE_SIZE), sample: { allUpTo: this.#limit, cheapestFirst: this.#byPrice } }
  }

  /** Records the counts of a holder. They cover all shards that it holds, so it counts once. */
  record(shard: number, holder: Peer, { seen, matched }: Counts): void {
    if (this.#counted.has(holder)) return
    this.#counted.add(holder)
    this.#replies.get(shard)?.push({ seen, matched })
  }

  /**
   * The shards of the next round, given how many providers were found so far. Empty if the lookup is done.
   * @param isOverdue whether the time is up, so that the last round may have missed its holders
   */
  nextShards(found: number, isOverdue = false): number[] {
    this.#updateSizes(isOverdue)
    if (isOverdue) return []
    const shards = this.#choose(found).slice(0, MAX_SHARDS - this.#replies.size)
    for (const shard of shards) this.#replies.set(shard, [])
    return shards
  }

  /** The providers under the keys, and those that match. Shards that were not read are estimated. */
  counts(found: number): Counts {
    const sum = (field: keyof Counts): number =>
      [...this.#replies.values()].reduce((total, all) => total + Math.max(0, ...all.map((each) => each[field])), 0)
    const unread = this.#known().filter(({ shard }) => !this.#replies.has(shard))
    const seen = unread.reduce((total, { level }) => total + (this.#sizes[level] ?? 0), sum('seen'))
    // Holders that claim more matches than they deliver are not believed.
    const claimed = found < this.#limit ? 0 : Math.round(seen * Math.min(1, sum('matched') / Math.max(1, sum('seen'))))
    return { seen: Math.max(seen, found), matched: Math.max(claimed, found) }
  }

  #choose(found: number): number[] {
    const isShort = this.#replies.size > 0 && found < this.#limit
    const known = this.#known(isShort ? ONCE_CROWDED : CROWDED)
    const unread = known.filter(({ shard }) => !this.#replies.has(shard))
    if (isShort) {
      this.rank = this.#replies.size
      return pick(unread, MAX_SHARDS, this.#random, (a, b) => a.level - b.level).map(({ shard }) => shard)
    }
    if (this.#byPrice) return this.#draw(unread, Math.max(0, SHARDS_BY_PRICE - this.#replies.size))
    // A level that has just been discovered gets the chance that it would have had in the first draw.
    const firstNew = this.#drawnAmong
    this.#drawnAmong = known.length
    this.rank = -this.#replies.size
    return this.#draw(known, 1).filter((shard) => shard >= firstNew && !this.#replies.has(shard))
  }

  /** Draws shards in proportion to their size, so that all providers have about the same chance. */
  #draw(shards: Array<{ shard: number; level: number }>, count: number): number[] {
    const weight = (level: number): number => Math.max(MIN_WEIGHT, this.#sizes[level] ?? MAX_ADVERTS_PER_KEY)
    return shards
      .map(({ shard, level }) => ({ shard, order: -ln(1 - this.#random()) / weight(level) }))
      .sort((a, b) => a.order - b.order)
      .slice(0, count)
      .map(({ shard }) => shard)
  }

  /** The shards of the levels that had adverts, or lie below a crowded one. */
  #known(crowded = CROWDED): Array<{ shard: number; level: number }> {
    const known = [{ shard: 0, level: 0 }]
    for (let level = 1; level < this.#levels; level++)
      if ((this.#sizes[level - 1] ?? 0) >= crowded || (this.#sizes[level] ?? 0) >= MIN_WEIGHT)
        known.push(...shardsAt(level).map((shard) => ({ shard, level })))
    return known
  }

  #updateSizes(onlyGrows: boolean): void {
    const sizes = new Map<number, number>()
    for (const { shard, level } of this.#known(0)) {
      // The second highest count, so that one holder cannot send lookups to empty shards.
      const counts = this.#replies.get(shard)?.toSorted((a, b) => b.seen - a.seen)
      if (counts !== undefined) sizes.set(level, Math.max(sizes.get(level) ?? 0, counts[1]?.seen ?? 0))
    }
    for (const [level, size] of sizes)
      if (!onlyGrows || size > (this.#sizes[level] ?? 0)) this.#sizes[level] = Math.min(size, MAX_ADVERTS_PER_KEY)
  }
}
