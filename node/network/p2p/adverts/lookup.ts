/** Looks up providers that fit a job, by asking the holders of their adverts. */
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
import type { AskHolder } from './advert-client.ts'
import { MAX_KEYS } from './advert-wire.ts'
import type { ClosestFinder } from '../closest.ts'
import { reasonOf } from '../errors.ts'
import type { LookupResult } from '../p2p.ts'

/** Number of holders that are asked for each key. */
export const ASKED_PER_KEY = 8
/** Most pages from one holder: 256 adverts for each key at 32 a page, for a request with several keys. */
const MAX_PAGES = 16
/** Most adverts that are examined for the reasons why they do not fit. */
const MAX_EXPLAINED = 256
/** Limit for one page from one holder, with its dial. */
const REQUEST_MS = 3000
/** When all but the last two holders have answered, the lookup ends after this much silence. */
const STRAGGLER_MS = 400

export interface LookupOptions {
  closest: ClosestFinder
  reader: AdvertReader
  wallMs: () => number
  ask: AskHolder
  /** Providers that were seen before. They are asked directly, which works without the DHT. */
  remembered: () => PeerId[]
  remember: (advert: Signed<ResourceAdvert>) => void
  /** Counts an offence of a holder that sent something invalid. */
  strike: (peer: PeerId, why: string) => void
}

/** The answers of all holders so far, with the newest advert of each provider. */
interface Answers {
  newest: Map<PeerId, Signed<ResourceAdvert>>
  seen: number
  failed: string[]
  /** When the last answer arrived. */
  heardAt: number
}

/**
 * Asks the eight closest holders of each key, and remembered providers, with all requirements. Merges the newest advert
 * of each provider and checks them again. If the signal aborts, holders that have not answered are ignored.
 */
export async function lookup(
  options: LookupOptions,
  keys: string[],
  needs: Requirements,
  limit: number,
  signal: AbortSignal
): Promise<LookupResult> {
  const answers: Answers = { newest: new Map(), seen: 0, failed: [], heardAt: performance.now() }
  const asked = new Map<PeerId, Promise<void>>()
  const askAll = (peers: PeerId[], of: string[]): void => {
    for (const peer of peers)
      if (!asked.has(peer)) asked.set(peer, askHolder(options, peer, of, needs, signal, answers))
  }
  // The first requests are sent during the walk. Holders that only the walk finds are asked after it.
  askAll(knownTargets(options, keys), keys)
  const walks = await Promise.all(keys.map((key) => options.closest.find(key, signal)))
  for (const { reason } of walks) if (reason !== undefined) answers.failed.push(reason)
  askAll([...new Set(walks.flatMap(({ peers }) => peers.slice(0, ASKED_PER_KEY)))], keys)
  await settleMost([...asked.values()], answers, signal)

  const live = [...answers.newest.values()].filter(
    (signed) => advertEndsAt(signed) > options.wallMs() && advertMismatch(needs, signed.body) === undefined
  )
  for (const signed of live) options.remember(signed)
  return {
    candidates: shuffled(live)
      .slice(0, limit)
      .map((advert) => ({ peer: advert.from, advert })),
    seen: Math.max(answers.seen, live.length),
    matched: live.length,
    unfit: [],
    failed: [...answers.failed]
  }
}

/**
 * Like `lookup`. If too few providers match, the adverts of all providers are fetched, also those with other GPUs or in
 * other regions, to find out why they do not fit.
 * @param asked providers that give their own reasons, because they are asked themselves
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
  const wider = [...new Set([...lookupKeys(NO_REQUIREMENTS), ...keys])].slice(0, MAX_KEYS)
  if (wider.every((key) => keys.includes(key)) && found.seen <= found.matched) return found
  const all = await lookup(options, wider, NO_REQUIREMENTS, MAX_EXPLAINED, signal)
  const adverts = all.candidates.flatMap(({ peer, advert }) => (asked?.includes(peer) === true ? [] : [advert.body]))
  const misfits = all.candidates.flatMap(({ peer, advert }) => (advertMismatch(needs, advert.body) ? peer : []))
  return { ...found, seen: Math.max(found.seen, all.seen), unfit: countMismatches(needs, adverts), misfits }
}

/** Targets that are known without a walk: the closest peers in the routing table, and remembered providers. */
function knownTargets(options: LookupOptions, keys: string[]): PeerId[] {
  return [
    ...new Set([...keys.flatMap((key) => options.closest.local(key).slice(0, ASKED_PER_KEY)), ...options.remembered()])
  ]
}

/** Reads all pages of one holder. An invalid signature ends this, since no honest holder has one. */
async function askHolder(
  options: LookupOptions,
  holder: PeerId,
  keys: string[],
  needs: Requirements,
  signal: AbortSignal,
  answers: Answers
): Promise<void> {
  try {
    for (let page = 0, cursor = ''; page === 0 || (cursor !== '' && page < MAX_PAGES); page++) {
      const limited = AbortSignal.any([signal, AbortSignal.timeout(REQUEST_MS)])
      const reply = await options.ask(holder, { get: { keys, needs, limit: 32, cursor } }, limited)
      answers.heardAt = performance.now()
      for (const bytes of reply.adverts) {
        const opened = options.reader.open(bytes)
        if ('bad' in opened) {
          if (opened.isExpired) continue
          options.strike(holder, 'holds a bad advert')
          throw new Error(`sent an invalid advert (${opened.bad})`)
        }
        const before = answers.newest.get(opened.advert.from)
        if (before === undefined || before.body.seq < opened.advert.body.seq)
          answers.newest.set(opened.advert.from, opened.advert)
      }
      answers.seen = Math.max(answers.seen, reply.seen)
      cursor = reply.cursor > cursor ? reply.cursor : ''
    }
  } catch (error) {
    if (!signal.aborted) answers.failed.push(`holder ${holder}: ${reasonOf(error)}`)
    options.closest.reset()
  }
}

/**
 * Waits for all requests, but not for the last two after some silence. A dead holder then does not delay the lookup by
 * its whole dial.
 */
async function settleMost(all: Array<Promise<void>>, answers: Answers, signal: AbortSignal): Promise<void> {
  let open = all.length
  const few = Math.min(2, all.length - 1)
  const { promise: enough, resolve } = Promise.withResolvers<void>()
  const timer = setInterval(() => {
    if (signal.aborted || (open <= few && performance.now() - answers.heardAt > STRAGGLER_MS)) resolve()
  }, 25)
  const settled = all.map((one) => one.then(() => (open -= 1)))
  await Promise.race([Promise.all(settled), enough])
  clearInterval(timer)
}
