/**
 * The adverts (signed descriptions of a provider's resources) that a DHT node stores for other providers. Pure: the
 * caller has verified the envelope and passes in the time. The stock `put` of kad-dht would let an old record replace a
 * newer one, and would let one outdated provider hide all others. This store checks sequence numbers, and keeps one
 * record per provider.
 */
import { MAX_SKEW_MS, ADVERT_TTL_MS } from '../limits.ts'
import type { PeerId, Requirements, ResourceAdvert, Signed } from '../messages/messages.ts'
import { advertKeys, isCapabilityKey, MAX_KEYS_PER_ADVERT } from './keys.ts'
import { type AdvertSample, compareForJob, pick, type Random } from './sample.ts'
import { advertMismatch } from '../fit/advert.ts'

/** The size limit of an advert's envelope. */
export const MAX_ADVERT_BYTES = 2048
export const MAX_ADVERTS_PER_KEY = 256
/** Includes tombstones (adverts with a TTL of 0). Bounds the store at about 16 MiB, whatever keys other peers send. */
export const MAX_PROVIDERS = 8192
export const MAX_PAGE_SIZE = 32

/**
 * Why an advert is not stored under a key. `tooLong`: its TTL is above the maximum, or it was issued in the future.
 * `foreignKey`: the key is malformed, or does not match the advert's GPU classes and region.
 */
export const PutRefusal = {
  size: 'size',
  expired: 'expired',
  tooLong: 'too-long',
  old: 'old',
  keys: 'too-many-keys',
  foreignKey: 'foreign-key',
  full: 'full'
} as const
export type PutRefusal = (typeof PutRefusal)[keyof typeof PutRefusal]

/**
 * The keys under which the advert is stored now, and those for which it was refused. For a tombstone, `stored` has all
 * keys.
 */
export interface PutResult {
  stored: string[]
  refused: Array<{ key: string; reason: PutRefusal }>
  /** The newer advert, if the refusal reason is `old`. */
  newer?: Signed<ResourceAdvert>
}

/** `cursor` is '' for the first page, and then the cursor of the previous response. `limit` is at most 32. */
export interface AdvertQuery {
  keys: string[]
  needs: Requirements
  limit: number
  cursor: string
}

/**
 * `seen` and `matched` count all live providers under the keys, not only this page. `cursor` is '' on the last page.
 */
export interface AdvertPage {
  adverts: Array<Signed<ResourceAdvert>>
  seen: number
  matched: number
  cursor: string
}

/** Stores adverts by key. */
export type AdvertStore = ReturnType<typeof createAdvertStore>

/**
 * `endsAt` is when the advert expires. `forgetAt` is when its sequence number is forgotten: until then, an older advert
 * that is still valid cannot replace it.
 */
interface StoredAdvert {
  signed: Signed<ResourceAdvert>
  keys: Set<string>
  endsAt: number
  forgetAt: number
}

/** When an advert expires: `ttlMs` after it was issued, but not later than its envelope. */
export function advertEndsAt(signed: Signed<ResourceAdvert>): number {
  return Math.min(signed.issuedAt + signed.body.ttlMs, signed.expiresAt)
}

export function createAdvertStore() {
  const byPeer = new Map<PeerId, StoredAdvert>()
  const byKey = new Map<string, Set<PeerId>>()

  const unlink = (peer: PeerId, key: string): void => {
    const peers = byKey.get(key)
    peers?.delete(peer)
    if (peers?.size === 0) byKey.delete(key)
    byPeer.get(peer)?.keys.delete(key)
  }
  const expire = (wallMs: number): number => {
    const expired = [...byPeer].filter(([, record]) => record.endsAt <= wallMs)
    for (const [peer, record] of expired) {
      for (const key of record.keys) unlink(peer, key)
      if (record.forgetAt <= wallMs) byPeer.delete(peer)
    }
    return expired.length
  }
  const livePeers = (key: string, wallMs: number): PeerId[] => {
    const peers = [...(byKey.get(key) ?? [])]
    for (const peer of peers) if ((byPeer.get(peer) as StoredAdvert).endsAt <= wallMs) unlink(peer, key)
    return [...(byKey.get(key) ?? [])]
  }

  /** Whether the store has a newer advert of this provider, or another one with the same sequence number. */
  const isOld = (signed: Signed<ResourceAdvert>, wallMs: number): boolean => {
    const existing = byPeer.get(signed.from)
    if (existing === undefined || existing.forgetAt <= wallMs) return false
    return (
      signed.body.seq < existing.signed.body.seq ||
      (signed.body.seq === existing.signed.body.seq && !sameBytes(signed, existing.signed))
    )
  }

  /**
   * Replaces the provider's advert, and lists it under the keys in `stored`. An earlier key is kept only if it is in
   * `eligibleKeys`, the keys that the new advert qualifies for.
   */
  const replace = (
    signed: Signed<ResourceAdvert>,
    stored: string[],
    eligibleKeys: ReadonlySet<string>,
    wallMs: number
  ): void => {
    for (const key of [...(byPeer.get(signed.from)?.keys ?? [])]) if (!eligibleKeys.has(key)) unlink(signed.from, key)
    const keys = new Set([...(byPeer.get(signed.from)?.keys ?? []), ...stored])
    const endsAt = advertEndsAt(signed)
    byPeer.set(signed.from, {
      signed,
      keys,
      endsAt,
      forgetAt: Math.max(endsAt, wallMs + ADVERT_TTL_MS + MAX_SKEW_MS)
    })
    for (const key of stored) byKey.set(key, (byKey.get(key) ?? new Set()).add(signed.from))
  }

  /** Why the advert cannot be stored under this key now. */
  const keyRefusal = (
    from: PeerId,
    key: string,
    eligibleKeys: ReadonlySet<string>,
    wallMs: number
  ): PutRefusal | undefined => {
    if (!eligibleKeys.has(key) || !isCapabilityKey(key)) return PutRefusal.foreignKey
    const peers = livePeers(key, wallMs)
    return peers.includes(from) || peers.length < MAX_ADVERTS_PER_KEY ? undefined : PutRefusal.full
  }

  const put = (signed: Signed<ResourceAdvert>, keys: string[], wallMs: number): PutResult => {
    const refuseAll = (reason: PutRefusal): PutResult => ({ stored: [], refused: keys.map((key) => ({ key, reason })) })
    const reason = staticRefusal(signed, keys, wallMs)
    if (reason !== undefined) return refuseAll(reason)
    const newer = byPeer.get(signed.from)?.signed
    if (isOld(signed, wallMs)) return { ...refuseAll(PutRefusal.old), ...(newer === undefined ? {} : { newer }) }
    if (!byPeer.has(signed.from) && byPeer.size >= MAX_PROVIDERS) {
      expire(wallMs)
      if (byPeer.size >= MAX_PROVIDERS) return refuseAll(PutRefusal.full)
    }
    if (signed.body.ttlMs === 0) {
      replace(signed, [], new Set(), wallMs)
      return { stored: keys, refused: [] }
    }
    const eligibleKeys = new Set(advertKeys(signed.body))
    const verdicts = [...new Set(keys)].map((key) => ({
      key,
      reason: keyRefusal(signed.from, key, eligibleKeys, wallMs)
    }))
    const stored = verdicts.filter((verdict) => verdict.reason === undefined).map((verdict) => verdict.key)
    if (stored.length > 0 || byPeer.has(signed.from)) replace(signed, stored, eligibleKeys, wallMs)
    return { stored, refused: verdicts.flatMap(({ key, reason }) => (reason === undefined ? [] : [{ key, reason }])) }
  }

  const match = (query: AdvertQuery, wallMs: number) => {
    const peers = [...new Set(query.keys.flatMap((key) => livePeers(key, wallMs)))].sort()
    const matching = peers
      .map((peer) => (byPeer.get(peer) as StoredAdvert).signed)
      .filter((signed) => advertMismatch(query.needs, signed.body) === undefined)
    return { matching, counts: { seen: peers.length, matched: matching.length } }
  }

  const sample = (query: AdvertQuery, wanted: AdvertSample, wallMs: number, random: Random): AdvertPage => {
    const { matching, counts } = match(query, wallMs)
    const count = Math.min(matching.length <= wanted.allUpTo ? matching.length : query.limit, MAX_PAGE_SIZE)
    const adverts = pick(matching, count, random, (a, b) =>
      wanted.cheapestFirst ? compareForJob(query.needs, a.body, b.body) : 0
    )
    return { adverts, ...counts, cursor: '' }
  }

  const get = (query: AdvertQuery, wallMs: number): AdvertPage => {
    const { matching, counts } = match(query, wallMs)
    const rest = matching.filter((signed) => signed.from > query.cursor)
    const adverts = rest.slice(0, Math.max(1, Math.min(query.limit, MAX_PAGE_SIZE)))
    return {
      adverts,
      ...counts,
      cursor: rest.length > adverts.length ? (adverts.at(-1)?.from ?? '') : ''
    }
  }

  return {
    /** Stores a verified advert, whose `bytes` must be present. `wallMs` is the current time. */
    put,
    get,
    /** Like `get`, but ignores the cursor, and picks adverts at random or by price. */
    sample,
    /**
     * Removes expired adverts from their keys, and deletes them once `forgetAt` has passed. Returns how many expired
     * adverts it found, deleted or not. It only frees memory: the results of `put` and `get` do not depend on it.
     */
    expire,
    /** Number of providers in the store, including tombstones. */
    get size() {
      return byPeer.size
    }
  }
}

/** The checks that do not depend on stored adverts. */
function staticRefusal(signed: Signed<ResourceAdvert>, keys: string[], wallMs: number): PutRefusal | undefined {
  if ((signed.bytes?.length ?? 0) > MAX_ADVERT_BYTES) return PutRefusal.size
  if (keys.length > MAX_KEYS_PER_ADVERT) return PutRefusal.keys
  if (signed.body.ttlMs > ADVERT_TTL_MS || signed.issuedAt > wallMs + MAX_SKEW_MS) return PutRefusal.tooLong
  if (signed.body.ttlMs === 0) return signed.expiresAt <= wallMs - MAX_SKEW_MS ? PutRefusal.expired : undefined
  return advertEndsAt(signed) <= wallMs ? PutRefusal.expired : undefined
}

function sameBytes(a: Signed<ResourceAdvert>, b: Signed<ResourceAdvert>): boolean {
  return (
    a.bytes !== undefined &&
    b.bytes !== undefined &&
    a.bytes.length === b.bytes.length &&
    a.bytes.every((byte, i) => byte === b.bytes?.[i])
  )
}
