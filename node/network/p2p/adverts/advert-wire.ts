/**
 * The wire format of `/swarm/advert/1.0.0`, which stores and finds adverts (providers' signed descriptions of their
 * resources). Requests and replies from other nodes are checked field by field.
 */
import { isCapabilityKey } from '../../../../protocol/advert/keys.ts'
import type { AdvertSample } from '../../../../protocol/advert/sample.ts'
import { MAX_PAGE_SIZE } from '../../../../protocol/advert/store.ts'
import type { Requirements } from '../../../../protocol/messages/messages.ts'
import { wire } from '../../../../proto/wire.ts'
import { decoded, MessageError } from '../errors.ts'

/** Protocol for storing and finding adverts. */
export const ADVERT_PROTOCOL = '/swarm/advert/1.0.0'
/** Fits a 2 KiB advert with its keys, or 16 keys with requirements. */
export const MAX_REQUEST_BYTES = 8192
/** Fits a page of 32 adverts of 2 KiB. */
export const MAX_REPLY_BYTES = MAX_PAGE_SIZE * 2560 + 4096
/** A query needs one key per GPU model. */
export const MAX_KEYS = 16

/** Stores an advert (`put`), or finds some (`get`). `advert` is an envelope. There are 1 to 16 capability keys. */
export type AdvertRequest =
  | { put: { keys: string[]; advert: Uint8Array } }
  | { get: { keys: string[]; needs: Requirements; limit: number; cursor: string; sample?: AdvertSample } }

/** A put reply sets `stored` and `refused`. A get reply sets the rest; `cursor` is empty on the last page. */
export interface AdvertReply {
  stored: string[]
  refused: Array<{ key: string; reason: string }>
  adverts: Uint8Array[]
  /** The number of adverts under the requested keys, before filtering by `needs`. */
  seen: number
  matched: number
  cursor: string
}

export const EMPTY_REPLY: Readonly<AdvertReply> = Object.freeze({
  stored: [],
  refused: [],
  adverts: [],
  seen: 0,
  matched: 0,
  cursor: ''
})

export function encodeRequest(request: AdvertRequest): Uint8Array {
  return wire.AdvertRequest.encode(request).finish()
}

export function encodeReply(reply: AdvertReply): Uint8Array {
  return wire.AdvertReply.encode(reply).finish()
}

/** Decodes and checks a request. Throws `MessageError` if it is not valid or exceeds the limits. */
export function decodeRequest(bytes: Uint8Array): AdvertRequest {
  const { put, get } = decoded(() =>
    wire.AdvertRequest.toObject(wire.AdvertRequest.decode(bytes), { defaults: true, longs: Number })
  )
  const keys: string[] = (put ?? get)?.keys ?? []
  if (keys.length === 0 || keys.length > MAX_KEYS || !keys.every(isCapabilityKey))
    throw new MessageError('keys: use 1 to 16 capability keys')
  if (put) return { put: { keys, advert: put.advert } }
  if (!get?.needs) throw new MessageError('needs: missing')
  const { gpus, image } = get.needs
  const needs = { ...get.needs, gpus: gpus ?? undefined, image: image ?? undefined } as Requirements
  return { get: { keys, needs, limit: get.limit, cursor: get.cursor, ...(get.sample && { sample: get.sample }) } }
}

/** Decodes and checks a reply. Throws `MessageError` if it is not valid or exceeds the limits. */
export function decodeReply(bytes: Uint8Array): AdvertReply {
  const reply = decoded(() =>
    wire.AdvertReply.toObject(wire.AdvertReply.decode(bytes), { defaults: true, longs: Number })
  ) as AdvertReply
  if (reply.adverts.length > MAX_PAGE_SIZE)
    throw new MessageError(`adverts: ${reply.adverts.length}, but at most ${MAX_PAGE_SIZE} are allowed`)
  return reply
}
