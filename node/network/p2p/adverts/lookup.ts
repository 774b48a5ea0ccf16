/**
 * Looks up providers that fit a job, by querying holders: the DHT nodes that store providers' adverts (signed
 * descriptions of their resources).
 */
import { advertMismatch, countMismatches } from '../../../../protocol/fit/advert.ts'
import { lookupKeys } from '../../../../protocol/advert/keys.ts'
import { shuffled } from '../../../core/shuffled.ts'
import { advertEndsAt } from '../../../../protocol/advert/store.ts'
import {
  NO_REQUIREMENTS,
  type PeerId,
  type Requirements,
  type ResourceAdvert,
  type Signed
} from '../../../../protocol/messages/messages.ts'
import type { AdvertReader } from './advert-holder.ts'
import type { HolderClient } from './advert-client.ts'
import { MAX_KEYS } from './advert-wire.ts'
import type { ClosestFinder } from '../closest.ts'
import { reasonOf } from '../errors.ts'
import type { LookupResult } from '../p2p.ts'

export const HOLDERS_QUERIED_PER_KEY = 8
/** Page limit per holder. One key has up to 256 adverts, at 32 per page, and a query can have several keys. */
const MAX_PAGES = 16
/** How many adverts are examined to explain why providers do not match. */
const MAX_EXPLAINED = 256
/** Timeout for one page, including the dial. */
const REQUEST_TIMEOUT_MS = 3000
/** Once all but two holders have responded, the lookup ends after this idle timeout. */
const STRAGGLER_MS = 400

export interface LookupOptions {
  closest: ClosestFinder
  reader: AdvertReader
  wallMs: () => number
  ask: HolderClient
  /** Providers that were seen before. They are asked directly, which works without the DHT. */
  remembered: () => PeerId[]
  remember: (advert: Signed<ResourceAdvert>) => void
  /** Penalizes a holder that sent invalid data. */
  strike: (peer: PeerId, reason: string) => void
}

/** The merged responses of all holders so far, with the newest advert of each provider. */
interface Responses {
  newest: Map<PeerId, Signed<ResourceAdvert>>
  seen: number
  failed: string[]
  /** When the last response arrived. */
  lastResponseAt: number
}

/**
 * Queries the eight closest holders of each key, and remembered providers. Keeps each provider's newest advert and
 * rechecks it against the requirements. If the signal aborts, returns the results so far.
 */
export async function lookup(
  options: LookupOptions,
  keys: string[],
  needs: Requirements,
  limit: number,
  signal: AbortSignal
): Promise<LookupResult> {
  const responses: Responses = { newest: new Map(), seen: 0, failed: [], lastResponseAt: performance.now() }
  const queries = new Map<PeerId, Promise<void>>()
  const queryAll = (peers: PeerId[], queryKeys: string[]): void => {
    for (const peer of peers)
      if (!queries.has(peer)) queries.set(peer, queryHolder(options, peer, queryKeys, needs, signal, responses))
  }
  // Query known peers while the DHT walk runs, and the peers that it discovers afterwards.
  queryAll(knownTargets(options, keys), keys)
  const walks = await Promise.all(keys.map((key) => options.closest.find(key, signal)))
  for (const { reason } of walks) if (reason !== undefined) responses.failed.push(reason)
  queryAll([...new Set(walks.flatMap(({ peers }) => peers.slice(0, HOLDERS_QUERIED_PER_KEY)))], keys)
  await settleMost([...queries.values()], responses, signal)

  const live = [...responses.newest.values()].filter(
    (signed) => advertEndsAt(signed) > options.wallMs() && advertMismatch(needs, signed.body) === undefined
  )
  for (const signed of live) options.remember(signed)
  return {
    candidates: shuffled(live)
      .slice(0, limit)
      .map((advert) => ({ peer: advert.from, advert })),
    seen: Math.max(responses.seen, live.length),
    matched: live.length,
    unfit: [],
    failed: [...responses.failed]
  }
}

/**
 * Like `lookup`, but if too few providers match, it also fetches the non-matching adverts to explain why.
 * @param asked providers to leave out of the explanation, because they are asked directly and give their own reasons
 */
export async function lookupWithReasons(
  options: LookupOptions,
  keys: string[],
  needs: Requirements,
  limit: number,
  signal: AbortSignal,
  asked?: readonly PeerId[]
): Promise<LookupResult> {
  const found = await lookup(options, keys, needs, limit, signal)
  if (found.matched >= needs.nodes || signal.aborted) return found
  const broaderKeys = [...new Set([...lookupKeys(NO_REQUIREMENTS), ...keys])].slice(0, MAX_KEYS)
  if (broaderKeys.every((key) => keys.includes(key)) && found.seen <= found.matched) return found
  const unfiltered = await lookup(options, broaderKeys, NO_REQUIREMENTS, MAX_EXPLAINED, signal)
  const adverts = unfiltered.candidates.flatMap(({ peer, advert }) =>
    asked?.includes(peer) === true ? [] : [advert.body]
  )
  const misfits = unfiltered.candidates.flatMap(({ peer, advert }) => (advertMismatch(needs, advert.body) ? peer : []))
  return { ...found, seen: Math.max(found.seen, unfiltered.seen), unfit: countMismatches(needs, adverts), misfits }
}

/** Targets that are known without a walk: the closest peers in the routing table, and remembered providers. */
function knownTargets(options: LookupOptions, keys: string[]): PeerId[] {
  return [
    ...new Set([
      ...keys.flatMap((key) => options.closest.local(key).slice(0, HOLDERS_QUERIED_PER_KEY)),
      ...options.remembered()
    ])
  ]
}

/** Reads all pages from one holder. Stops at an invalid advert, which an honest holder never stores. */
async function queryHolder(
  options: LookupOptions,
  holder: PeerId,
  keys: string[],
  needs: Requirements,
  signal: AbortSignal,
  responses: Responses
): Promise<void> {
  try {
    for (let page = 0, cursor = ''; page === 0 || (cursor !== '' && page < MAX_PAGES); page++) {
      const requestSignal = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)])
      const reply = await options.ask(holder, { get: { keys, needs, limit: 32, cursor } }, requestSignal)
      responses.lastResponseAt = performance.now()
      for (const bytes of reply.adverts) {
        const opened = options.reader.open(bytes)
        if ('bad' in opened) {
          if (opened.isExpired) continue
          options.strike(holder, 'holds a bad advert')
          throw new Error(`sent an invalid advert (${opened.bad})`)
        }
        const previous = responses.newest.get(opened.advert.from)
        if (previous === undefined || previous.body.seq < opened.advert.body.seq)
          responses.newest.set(opened.advert.from, opened.advert)
      }
      responses.seen = Math.max(responses.seen, reply.seen)
      cursor = reply.cursor > cursor ? reply.cursor : ''
    }
  } catch (error) {
    if (!signal.aborted) responses.failed.push(`holder ${holder}: ${reasonOf(error)}`)
    options.closest.reset()
  }
}

/** Waits for all requests except up to two stragglers, so that a dead holder does not cost a whole dial timeout. */
async function settleMost(requests: Array<Promise<void>>, responses: Responses, signal: AbortSignal): Promise<void> {
  let pendingCount = requests.length
  const maxStragglers = Math.min(2, requests.length - 1)
  const { promise: enough, resolve } = Promise.withResolvers<void>()
  const timer = setInterval(() => {
    if (
      signal.aborted ||
      (pendingCount <= maxStragglers && performance.now() - responses.lastResponseAt > STRAGGLER_MS)
    )
      resolve()
  }, 25)
  const settled = requests.map((request) => request.then(() => (pendingCount -= 1)))
  await Promise.race([Promise.all(settled), enough])
  clearInterval(timer)
}
