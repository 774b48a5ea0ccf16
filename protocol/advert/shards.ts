/**
 * Spreads the adverts of a crowded key over the DHT. Shards form a tree: shard 0 is at the key itself, and a provider
 * that finds a shard full moves to one of its children. A shard is only a position in the DHT. Requests still name the
 * plain key, so holders need not know about shards.
 */

/** The replication factor. */
export const HOLDERS_PER_KEY = 5
const CHILDREN = 4
/** Four levels have 85 shards, with room for 21,000 providers. */
export const LEVELS = 4
/** Up to this many DHT servers, walks are cheap, and shards would share their holders. */
export const SMALL_DHT_NODES = 64
/** How long a provider in a larger network keeps its holders. A walk costs more than ten renewals. */
export const KEEP_HOLDERS_MS = 30 * 60_000
/** A provider looks for new holders once more than this many do not answer. */
const MAX_LOST_HOLDERS = 2

/** The text whose hash is a shard's position in the DHT. */
export function shardPosition(key: string, shard: number): string {
  return shard === 0 ? key : `${key}/${shard}`
}

/** The shards of a level: 0, then 1 to 4, then 5 to 20. */
export function shardsAt(level: number): number[] {
  const width = CHILDREN ** level
  return Array.from({ length: width }, (_, index) => (width - 1) / (CHILDREN - 1) + index)
}

/** A shard in which to store the advert. Without `holders`, the caller walks to it. */
export interface PutStep<Peer> {
  shard: number
  holders?: readonly Peer[]
}

/** The result of trying `holders` in order, until five have stored the advert or five were full. */
export interface PutOutcome<Peer> {
  holders: readonly Peer[]
  /** False if the walk failed, so that closer peers may exist. */
  isComplete: boolean
  copies: number
  refusals: number
  failures: number
}

export type PutSteps<Peer> = Generator<PutStep<Peer>, undefined, PutOutcome<Peer>>

/** Where a provider in a large network stores its advert under one key. */
export class ShardChoice<Peer> {
  /** The peers closest to the shard that has the advert. */
  holders: readonly Peer[] = []
  readonly #peerHash: number
  #level = 0
  #isSettled = false
  #reviewed = { atMs: -Infinity, networkNodes: 0 }

  /** @param peerHash an unsigned hash of the provider's ID, which picks its path through the tree */
  constructor(peerHash: number) {
    this.#peerHash = peerHash
  }

  /** The puts that store the advert once. */
  *puts(nowMs: number, networkNodes: number): PutSteps<Peer> {
    const isReview = nowMs - this.#reviewed.atMs >= KEEP_HOLDERS_MS || networkNodes > 2 * this.#reviewed.networkNodes
    const keepsHolders = this.#isSettled && !isReview
    if (isReview) this.#reviewed = { atMs: nowMs, networkNodes }
    // Lookups only look below crowded shards, so providers move up when there is room.
    let level = isReview ? Math.max(0, this.#level - 1) : this.#level
    let outcome = yield { shard: this.#shardAt(level), ...(keepsHolders && { holders: this.holders }) }
    while (outcome.refusals >= HOLDERS_PER_KEY && level < LEVELS - 1) outcome = yield { shard: this.#shardAt(++level) }
    const { holders, isComplete, copies, refusals, failures } = outcome
    this.holders = holders
    this.#level = level
    this.#isSettled = isComplete && Math.max(copies, refusals) >= HOLDERS_PER_KEY && failures <= MAX_LOST_HOLDERS
  }

  #shardAt(level: number): number {
    const shards = shardsAt(level)
    return shards[this.#peerHash % shards.length] as number
  }
}
