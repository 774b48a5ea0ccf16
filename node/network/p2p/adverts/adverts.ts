/**
 * Publishes and republishes this node's advert (the signed description of its resources) at the DHT nodes closest to
 * its keys, called holders. Also looks up other providers' adverts.
 */
import { hash } from 'node:crypto'
import { advertKeys, lookupKeys } from '../../../../protocol/advert/keys.ts'
import { HOLDERS_QUERIED_PER_KEY, type ShardSizes } from '../../../../protocol/advert/search.ts'
import { HOLDERS_PER_KEY, ShardChoice, shardPosition, SMALL_DHT_NODES } from '../../../../protocol/advert/shards.ts'
import { advertEndsAt, PutRefusal } from '../../../../protocol/advert/store.ts'
import { ADVERT_TTL_MS } from '../../../../protocol/limits.ts'
import {
  NO_REQUIREMENTS,
  type PeerId,
  type Requirements,
  type ResourceAdvert,
  type Signed
} from '../../../../protocol/messages/messages.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { lookup, lookupWithReasons, type LookupOptions } from './lookup.ts'

/** How many holders are remembered, and for how many sets of keys the sizes of shards. */
const MAX_REMEMBERED = 256
/** Timeout for one request, including the dial. */
const REQUEST_TIMEOUT_MS = 3000
/** Republish interval, so that nodes that joined in the meantime get the advert too. */
const REPUBLISH_MS = 60_000
/** After this time, a put is repeated if a holder did not answer and no other could take its place. */
const RETRY_MS = 10_000

export interface AdvertsOptions extends Omit<LookupOptions, 'shardSizes'> {
  self: PeerId
  /** Called with a newer advert that is signed with this node's key, but was not published by this node. */
  onForeign?: ((advert: Signed<ResourceAdvert>) => void) | undefined
}

/** Replication progress for one key of an advert. */
interface Replication {
  key: string
  missing: number
  candidates: PeerId[]
  /** How many holders were full, and how many failed to store the advert for another reason. */
  refusals: number
  failures: number
}

function replicationAt(key: string, peers: readonly PeerId[], missing: number): Replication {
  return { key, missing, candidates: [...peers], refusals: 0, failures: 0 }
}

export function createAdverts(options: AdvertsOptions) {
  const { self, closest, reader, wallMs, ask } = options
  const stopped = new AbortController()
  const lookupOptions = { ...options, shardSizes: new RecentMap<string, ShardSizes>(MAX_REMEMBERED) }
  const shardChoices = new Map<string, ShardChoice<PeerId>>()
  /** When each holder of a shard last stored the advert. A tombstone must also reach those of earlier shards. */
  const storedAt = new RecentMap<PeerId, number>(MAX_REMEMBERED)
  let current: Signed<ResourceAdvert> | undefined
  let timer: NodeJS.Timeout | undefined
  let dueAt = Infinity
  let lastHolderCount = 0
  /** Keys under which every holder was full. A new advert tries them again; republishing does not. */
  let fullKeys = new Set<string>()
  let running: Promise<unknown> = Promise.resolve()

  /** Inspects the newer advert that a holder returned when it refused ours as stale. */
  const checkNewerAdvert = (bytes: Uint8Array): void => {
    const opened = reader.open(bytes)
    if (!('advert' in opened) || opened.advert.from !== self || opened.advert.body.seq <= (current?.body.seq ?? 0))
      return
    options.onForeign?.(opened.advert)
  }

  /**
   * Sends one round of puts, batched per holder. Returns whether any key still needs replicas and has candidates left.
   */
  const putRound = async (bytes: Uint8Array, replications: Replication[], holders: Set<PeerId>): Promise<boolean> => {
    const batch = new Map<PeerId, Replication[]>()
    for (const replication of replications) {
      for (const peer of replication.candidates.splice(0, replication.missing))
        batch.set(peer, [...(batch.get(peer) ?? []), replication])
    }
    await Promise.all(
      [...batch].map(async ([holder, holderReplications]) => {
        const request = { put: { keys: holderReplications.map(({ key }) => key), advert: bytes } }
        const reply = await ask(holder, request, AbortSignal.timeout(REQUEST_TIMEOUT_MS)).catch(() => undefined)
        if (reply?.adverts?.[0] !== undefined) checkNewerAdvert(reply.adverts[0])
        for (const replication of holderReplications) {
          const stored = reply?.stored.includes(replication.key) === true
          if (stored) holders.add(holder)
          const refused = reply?.refused.find(({ key }) => key === replication.key)?.reason
          // A holder that has a newer advert counts as a replica.
          if (stored || refused === PutRefusal.old) replication.missing -= 1
          else if (refused === PutRefusal.full) replication.refusals += 1
          else replication.failures += 1
        }
      })
    )
    return replications.some((replication) => replication.missing > 0 && replication.candidates.length > 0)
  }

  /** In a large network: stores an advert in the first shard of a key that has room. */
  const putInShard = async (key: string, bytes: Uint8Array, holders: Set<PeerId>): Promise<void> => {
    const choice = shardChoices.get(key) ?? new ShardChoice<PeerId>(hash('sha256', self, 'buffer').readUInt32BE())
    shardChoices.set(key, choice)
    const steps = choice.puts(wallMs(), closest.networkNodes())
    for (let step = steps.next().value; step !== undefined && !stopped.signal.aborted; ) {
      const { peers, complete } =
        step.holders === undefined
          ? await closest.find(shardPosition(key, step.shard), stopped.signal, true)
          : { peers: step.holders, complete: true }
      const replication = replicationAt(key, peers, HOLDERS_PER_KEY)
      while (
        (await putRound(bytes, [replication], holders)) &&
        replication.refusals < HOLDERS_PER_KEY &&
        !stopped.signal.aborted
      );
      const { missing, refusals, failures } = replication
      step = steps.next({
        holders: peers,
        isComplete: complete,
        copies: HOLDERS_PER_KEY - missing,
        refusals,
        failures
      }).value
    }
  }

  /**
   * Stores an advert at the five closest holders of each key that is not in `full`. If a holder refuses or fails, the
   * next closest is asked. Adds to `full` the keys under which all holders were full.
   */
  const putAll = async (signed: Signed<ResourceAdvert>, full: Set<string>): Promise<number> => {
    const holders = new Set<PeerId>()
    const keys = advertKeys(signed.body)
    const bytes = signed.bytes as Uint8Array
    // This node always holds its own advert, since nodes that remember this provider ask it directly.
    await ask(self, { put: { keys, advert: bytes } }, stopped.signal)
    const isTombstone = signed.body.ttlMs === 0
    if (!isTombstone && closest.networkNodes() > SMALL_DHT_NODES) {
      await Promise.all(keys.map((key) => putInShard(key, bytes, holders)))
      for (const holder of holders) storedAt.set(holder, wallMs())
      lastHolderCount = holders.size
      return holders.size
    }
    if (!isTombstone) shardChoices.clear()
    // A tombstone (an advert with a TTL of 0) goes to all nodes that a lookup would query, since others may hold the
    // advert by now.
    const replicaCount = isTombstone ? HOLDERS_QUERIED_PER_KEY : HOLDERS_PER_KEY
    const replications = await Promise.all(
      keys
        .filter((key) => !full.has(key))
        .map(async (key) => {
          const kept = shardChoices.get(key)?.holders ?? []
          const peers = kept.length > 0 ? kept : (await closest.find(key, stopped.signal, true)).peers
          return replicationAt(key, peers, replicaCount)
        })
    )
    if (isTombstone) {
      const covered = new Set(replications.flatMap(({ candidates }) => candidates.slice(0, replicaCount)))
      for (const [holder, at] of storedAt)
        if (wallMs() - at < ADVERT_TTL_MS && !covered.has(holder))
          replications.push(replicationAt(keys[0] as string, [holder], 1))
    }
    while ((await putRound(bytes, replications, holders)) && !stopped.signal.aborted);
    for (const { key, missing, refusals, failures } of replications)
      if (refusals > 0 && failures === 0 && missing === replicaCount) full.add(key)
    if (!isTombstone && replications.some(({ missing, failures }) => missing > 0 && failures > 0)) schedule(RETRY_MS)
    lastHolderCount = holders.size
    return holders.size
  }

  const republish = async (advert: Signed<ResourceAdvert>): Promise<void> => {
    await closest.survey(stopped.signal)
    if (advert === current) await putAll(advert, fullKeys)
  }

  /** Schedules the next put of the current advert, unless an earlier one is due. */
  const schedule = (afterMs: number): void => {
    if (stopped.signal.aborted || performance.now() + afterMs > dueAt) return
    clearTimeout(timer)
    dueAt = performance.now() + afterMs
    timer = setTimeout(() => {
      dueAt = Infinity
      if (current === undefined || advertEndsAt(current) <= wallMs()) return
      running = republish(current).catch(() => 0)
      schedule(REPUBLISH_MS)
    }, afterMs)
    timer.unref()
  }

  const advertise = async (bytes: Uint8Array): Promise<number> => {
    const opened = reader.open(bytes)
    if ('bad' in opened) throw new Error(`this node's own advert is not valid: ${opened.bad}`)
    const previous = current?.body
    fullKeys = new Set()
    current = opened.advert
    // A tombstone may have no units, but must reach the holders of the advert that it withdraws.
    const isTombstone = current.body.ttlMs === 0 && previous !== undefined
    const signed = isTombstone
      ? { ...current, body: { ...current.body, units: previous.units, region: previous.region } }
      : current
    clearTimeout(timer)
    dueAt = Infinity
    const put = putAll(signed, fullKeys)
    running = put.catch(() => 0)
    if (current.body.ttlMs > 0) schedule(REPUBLISH_MS)
    return await put
  }

  return {
    advertise,
    lookup: (needs: Requirements, limit: number, signal: AbortSignal, asked?: readonly PeerId[], byPrice?: boolean) =>
      lookupWithReasons(
        lookupOptions,
        { keys: lookupKeys(needs), needs, limit, byPrice },
        AbortSignal.any([signal, stopped.signal]),
        asked
      ),
    /** Up to 32 providers that advertise under a key, regardless of requirements. */
    providersUnder: async (key: string, signal: AbortSignal): Promise<PeerId[]> => {
      const query = { keys: [key], needs: NO_REQUIREMENTS, limit: 32 }
      const result = await lookup(lookupOptions, query, AbortSignal.any([signal, stopped.signal]))
      return result.candidates.map(({ peer }) => peer)
    },
    /** Stores the current advert again soon. Called when peers connect. */
    repair: (): void => {
      closest.reset()
      // In a large network, peers connect all the time, and hardly any of them is a holder.
      if (shardChoices.size > 0 && lastHolderCount >= HOLDERS_PER_KEY) return
      if (current !== undefined && current.body.ttlMs > 0) schedule(lastHolderCount < HOLDERS_PER_KEY ? 1000 : 10_000)
    },
    stop: async (): Promise<void> => {
      clearTimeout(timer)
      stopped.abort(new Error('this node is stopping'))
      await running
    }
  }
}
