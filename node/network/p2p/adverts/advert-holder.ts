/**
 * The server side of the advert protocol: validates and stores adverts (providers' signed descriptions of their
 * resources), and responds to queries. A node in this role is called a holder.
 */
import type { Stream } from '@libp2p/interface'
import { type AdvertStore, advertEndsAt, PutRefusal } from '../../../../protocol/advert/store.ts'
import { openEnvelope, peekEnvelope, type Verify } from '../../../../protocol/messages/envelope.ts'
import type { PeerId, ResourceAdvert, Signed } from '../../../../protocol/messages/messages.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import {
  type AdvertReply,
  type AdvertRequest,
  decodeRequest,
  EMPTY_REPLY,
  encodeReply,
  MAX_REQUEST_BYTES
} from './advert-wire.ts'
import type { Bans } from '../peers/bans.ts'
import { sendFrame, serveFrames } from '../frames.ts'
import type { Limiter } from '../limiter.ts'

/** Timeout for reading a request, and for sending its reply. */
const REQUEST_TIMEOUT_MS = 10_000
/** Size of the cache of verified adverts. With it, the replicas from five holders cost one signature check. */
const MAX_VERIFIED = 2048

export interface AdvertReaderOptions {
  network: string
  verify: Verify
  wallMs: () => number
}

/** Verifies adverts. The signature of the same bytes is checked once. */
export type AdvertReader = ReturnType<typeof createAdvertReader>

export function createAdvertReader(options: AdvertReaderOptions) {
  const verified = new RecentMap<string, Signed<ResourceAdvert>>(MAX_VERIFIED)
  const idOf = (bytes: Uint8Array): string =>
    Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
  return {
    /** Whether `open` would need no signature check. */
    knows: (bytes: Uint8Array) => verified.has(idOf(bytes)),
    open: (bytes: Uint8Array): { advert: Signed<ResourceAdvert> } | { bad: string; isExpired: boolean } => {
      const id = idOf(bytes)
      const cached = verified.get(id)
      if (cached !== undefined) return { advert: cached }
      const opened = openEnvelope(bytes, { network: options.network, wallMs: options.wallMs(), verify: options.verify })
      if (!opened.ok) return { bad: `${opened.field} ${opened.reason}`, isExpired: opened.field === 'expiresAt' }
      if (opened.message.body.type !== 'resourceAdvert')
        return { bad: `it is a ${opened.message.body.type}`, isExpired: false }
      const advert = opened.message as Signed<ResourceAdvert>
      verified.set(id, advert)
      return { advert }
    }
  }
}

export interface AdvertHolderOptions {
  store: AdvertStore
  reader: AdvertReader
  limiter: Limiter
  bans: Bans
  wallMs: () => number
}

export type AdvertHolder = ReturnType<typeof createAdvertHolder>

/**
 * Stores adverts after checking signature, sequence, expiry, size and limits. Queries are matched here, so that only
 * adverts that fit are sent.
 */
export function createAdvertHolder(options: AdvertHolderOptions) {
  const { store, reader, limiter, bans, wallMs } = options

  const put = (keys: string[], bytes: Uint8Array, from: PeerId): AdvertReply => {
    const refuse = (reason: string): AdvertReply => ({ ...EMPTY_REPLY, refused: keys.map((key) => ({ key, reason })) })
    if (peekEnvelope(bytes)?.type !== 'resourceAdvert') {
      bans.strike(from, 'not an advert')
      return refuse('not-an-advert')
    }
    const wasCached = reader.knows(bytes)
    const opened = reader.open(bytes)
    if ('bad' in opened) {
      if (opened.isExpired) return refuse(PutRefusal.expired)
      limiter.checked(from, 'reject')
      bans.strike(from, 'bad advert')
      return refuse(`bad: ${opened.bad}`)
    }
    if (!wasCached) limiter.checked(from, 'accept')
    const { stored, refused, newer } = store.put(opened.advert, keys, wallMs())
    return { ...EMPTY_REPLY, stored, refused, adverts: newer?.bytes === undefined ? [] : [newer.bytes] }
  }

  const answer = (request: AdvertRequest, from: PeerId): AdvertReply => {
    if ('put' in request) return put(request.put.keys, request.put.advert, from)
    const { get } = request
    const page =
      get.sample === undefined ? store.get(get, wallMs()) : store.sample(get, get.sample, wallMs(), Math.random)
    const alive = page.adverts.filter((signed) => advertEndsAt(signed) > wallMs())
    return { ...EMPTY_REPLY, ...page, adverts: alive.map((signed) => signed.bytes as Uint8Array) }
  }

  const serve = async (stream: Stream, from: PeerId): Promise<void> =>
    await serveFrames(stream, { maxBytes: MAX_REQUEST_BYTES, withinMs: REQUEST_TIMEOUT_MS }, async (frame) => {
      if (bans.isBanned(from) || !limiter.admit(from)) throw new Error('too many requests')
      let request: AdvertRequest
      try {
        request = decodeRequest(frame)
      } catch (error) {
        bans.strike(from, 'bad advert request')
        throw error
      }
      await sendFrame(stream, encodeReply(answer(request, from)), AbortSignal.timeout(REQUEST_TIMEOUT_MS))
    })

  return {
    /** Serves a stream with any number of requests, one after the other. */
    serve,
    /** Handles one request. Also used for this node's requests to itself. */
    answer
  }
}
