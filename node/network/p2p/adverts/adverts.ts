/**
 * Publishes and republishes this node's advert (the signed description of its resources) at the DHT nodes closest to
 * its keys, called holders. Also looks up other providers' adverts.
 */
import { advertKeys, lookupKeys } from '../../../../protocol/advert/keys.ts'
import { advertEndsAt, PutRefusal } from '../../../../protocol/advert/store.ts'
import {
  NO_REQUIREMENTS,
  type PeerId,
  type Requirements,
  type ResourceAdvert,
  type Signed
} from '../../../../protocol/messages/messages.ts'
import { HOLDERS_QUERIED_PER_KEY, lookup, lookupWithReasons, type LookupOptions } from './lookup.ts'

/** The replication factor. */
export const HOLDERS_PER_KEY = 5
/** Timeout for one request, including the dial. */
const REQUEST_TIMEOUT_MS = 3000
/** Republish interval, so that nodes that joined in the meantime get the advert too. */
const REPUBLISH_MS = 60_000

export interface AdvertsOptions extends LookupOptions {
  self: PeerId
  /** Called with a newer advert that is signed with this node's key, but was not published by this node. */
  onForeign?: ((advert: Signed<ResourceAdvert>) => void) | undefined
}

/** Replication progress for one key of an advert. */
interface Replication {
  key: string
  missing: number
  candidates: PeerId[]
  /** Whether holders were asked and all of them are full. */
  full: boolean
}

export function createAdverts(options: AdvertsOptions) {
  const { self, closest, reader, wallMs, ask } = options
  const stopped = new AbortController()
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
          if (refused !== PutRefusal.full) replication.full = false
          // A holder that has a newer advert counts as a replica.
          if (stored || refused === PutRefusal.old) replication.missing -= 1
        }
      })
    )
    return replications.some((replication) => replication.missing > 0 && replication.candidates.length > 0)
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
    // A tombstone (an advert with a TTL of 0) goes to all nodes that a lookup would query, since others may hold the
    // advert by now.
    const replicaCount = signed.body.ttlMs === 0 ? HOLDERS_QUERIED_PER_KEY : HOLDERS_PER_KEY
    const replications = await Promise.all(
      keys
        .filter((key) => !full.has(key))
        .map(async (key) => {
          const { peers } = await closest.find(key, stopped.signal, true)
          return { key, missing: replicaCount, full: peers.length > 0, candidates: peers }
        })
    )
    while ((await putRound(bytes, replications, holders)) && !stopped.signal.aborted);
    for (const replication of replications) if (replication.full) full.add(replication.key)
    lastHolderCount = holders.size
    return holders.size
  }

  const republish = async (advert: Signed<ResourceAdvert>): Promise<void> => {
    await closest.survey(stopped.signal)
    if (advert === current) await putAll(advert, fullKeys)
  }

  /** Schedules the next put of the current advert, unless an earlier one is due. */
  const schedule = (afterMs: number): void => {
    if (performance.now() + afterMs > dueAt) return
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
    lookup: (needs: Requirements, limit: number, signal: AbortSignal, asked?: readonly PeerId[]) =>
      lookupWithReasons(options, lookupKeys(needs), needs, limit, AbortSignal.any([signal, stopped.signal]), asked),
    /** Up to 32 providers that advertise under a key, regardless of requirements. */
    providersUnder: async (key: string, signal: AbortSignal): Promise<PeerId[]> => {
      const result = await lookup(options, [key], NO_REQUIREMENTS, 32, AbortSignal.any([signal, stopped.signal]))
      return result.candidates.map(({ peer }) => peer)
    },
    /** Stores the current advert again soon. Called when peers connect. */
    repair: (): void => {
      closest.reset()
      if (current !== undefined && current.body.ttlMs > 0) schedule(lastHolderCount < HOLDERS_PER_KEY ? 1000 : 10_000)
    },
    stop: async (): Promise<void> => {
      clearTimeout(timer)
      stopped.abort(new Error('this node is stopping'))
      await running
    }
  }
}
