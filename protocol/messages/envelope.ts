/**
 * Signed envelopes. The functions that sign and verify are passed in, so this file is pure. A signature covers the
 * payload as it was received; nothing is encoded again to be verified.
 */
import { concat, fromString } from 'uint8arrays'
import { wire } from '../../proto/wire.ts'
import { decodeBody, encodeBody, MalformedError, maxBytesOf, messageType, messageTypeId } from './codec.ts'
import type { Malformed } from '../errors.ts'
import { MAX_SKEW_MS } from '../limits.ts'
import type { Message, MessageType, PeerId, Signed } from './messages.ts'

/** Version of the envelope's format. */
export const ENVELOPE_VERSION = 1

/** A Commit can contain a Commit, so the types alone do not limit the nesting. Receipts need three levels. */
const MAX_DEPTH = 4

/** SHA-256. It is passed in because protocol code has no cryptography of its own. */
export type Hash = (data: Uint8Array) => Uint8Array
/** Signs with this node's Ed25519 key. The signature has 64 bytes. */
export type Sign = (data: Uint8Array) => Uint8Array
/** Whether `signature` over `data` belongs to the key in this peer id. False for an id without a key. */
export type Verify = (signer: PeerId, data: Uint8Array, signature: Uint8Array) => boolean

/**
 * Pass as `wallMs` to skip the expiry check, as old proofs require. It works because comparisons with NaN are false.
 */
export const ANY_TIME: number = Number.NaN

export interface OpenOptions {
  network: string
  wallMs: number
  verify: Verify
}

/** The decoded message, or the invalid field and the reason. */
export type OpenEnvelopeResult = { ok: true; message: Signed<Message> } | ({ ok: false } & Malformed)

/** The bytes that are signed. With the prefix, a signature is only valid for this network, message type and length. */
function signedBytes(network: string, typeId: number, payload: Uint8Array): Uint8Array {
  return concat([fromString(`swarm/1/${network}/${typeId}/${payload.length}/`), payload])
}

/**
 * Encodes and signs a message. A received message keeps its bytes. Ed25519 is deterministic, so signing again gives the
 * same bytes.
 */
export function sealEnvelope(signed: Signed<Message>, options: { network: string; sign: Sign }): Uint8Array {
  if (signed.bytes !== undefined) return signed.bytes
  const type = messageTypeId(signed.body.type)
  const payload = wire.Payload.encode({
    version: ENVELOPE_VERSION,
    network: options.network,
    type,
    from: signed.from,
    issuedAt: signed.issuedAt,
    expiresAt: signed.expiresAt,
    body: encodeBody(signed.body, (nested) => sealEnvelope(nested, options))
  }).finish()
  const signature = options.sign(signedBytes(options.network, type, payload))
  return new Uint8Array(wire.Envelope.encode({ payload, signature }).finish())
}

/**
 * Verifies and decodes an envelope and all envelopes inside it. Returns an error value for invalid input, and never
 * throws.
 */
export function openEnvelope(bytes: Uint8Array, options: OpenOptions): OpenEnvelopeResult {
  try {
    return { ok: true, message: open(bytes, options, 0) }
  } catch (error) {
    if (error instanceof MalformedError) return { ok: false, field: error.field, reason: error.reason }
    throw error
  }
}

/**
 * The type and the claimed sender of an envelope, without any verification. For limits that are applied before
 * signatures are checked.
 */
export function peekEnvelope(bytes: Uint8Array): { type: MessageType; from: PeerId } | undefined {
  try {
    const { payload } = decodeEnvelope(bytes)
    const type = messageType(payload.type)
    return type === undefined ? undefined : { type, from: payload.from }
  } catch {
    return undefined
  }
}

/**
 * The digest of a message's body, which is the same in every retransmission. Leases identify their Commit by it. `seal`
 * is used only for messages that have no received bytes.
 */
export function bodyDigest(
  signed: Signed<Message>,
  hash: Hash,
  seal: (nested: Signed<Message>) => Uint8Array
): Uint8Array {
  return hash(signed.bytes === undefined ? encodeBody(signed.body, seal) : decodeEnvelope(signed.bytes).payload.body)
}

function open(bytes: Uint8Array, options: OpenOptions, depth: number): Signed<Message> {
  if (depth > MAX_DEPTH) throw new MalformedError('envelope', `is nested more than ${MAX_DEPTH} times`)
  const { payload, payloadBytes, signature } = decodeEnvelope(bytes)
  if (payload.version !== ENVELOPE_VERSION)
    throw new MalformedError('version', `${payload.version} is not ${ENVELOPE_VERSION}`)
  if (payload.network !== options.network)
    throw new MalformedError('network', `${JSON.stringify(payload.network)} is not ours`)
  const type = messageType(payload.type)
  if (type === undefined) throw new MalformedError('type', `${payload.type} is not known`)
  const maxBytes = maxBytesOf(type)
  if (bytes.length > maxBytes) throw new MalformedError(type, `${bytes.length} bytes, at most ${maxBytes}`)
  if (depth === 0) checkTimes(payload.issuedAt, payload.expiresAt, options.wallMs)
  if (!options.verify(payload.from, signedBytes(payload.network, payload.type, payloadBytes), signature)) {
    throw new MalformedError('signature', `is not that of ${payload.from}`)
  }
  const body = decodeBody(type, payload.body, (nested, expected, field) => {
    const inner = open(nested, options, depth + 1)
    if (inner.body.type !== expected) throw new MalformedError(field, `is a ${inner.body.type}, not a ${expected}`)
    return inner
  })
  return {
    from: payload.from,
    issuedAt: payload.issuedAt,
    expiresAt: payload.expiresAt,
    body,
    bytes: new Uint8Array(bytes)
  }
}

function checkTimes(issuedAt: number, expiresAt: number, wallMs: number): void {
  if (issuedAt > wallMs + MAX_SKEW_MS)
    throw new MalformedError('issuedAt', `${issuedAt - wallMs} ms ahead of our clock, at most ${MAX_SKEW_MS}`)
  if (expiresAt < wallMs - MAX_SKEW_MS) throw new MalformedError('expiresAt', `${wallMs - expiresAt} ms ago`)
}

interface DecodedEnvelope {
  payload: {
    version: number
    network: string
    type: number
    from: string
    issuedAt: number
    expiresAt: number
    body: Uint8Array
  }
  payloadBytes: Uint8Array
  signature: Uint8Array
}

function decodeEnvelope(bytes: Uint8Array): DecodedEnvelope {
  try {
    const envelope = wire.Envelope.decode(bytes)
    const payload = wire.Payload.decode(envelope.payload)
    return {
      payload: {
        version: payload.version,
        network: payload.network,
        type: payload.type,
        from: payload.from,
        issuedAt: Number(payload.issuedAt),
        expiresAt: Number(payload.expiresAt),
        body: payload.body
      },
      payloadBytes: envelope.payload,
      signature: envelope.signature
    }
  } catch (cause) {
    throw new MalformedError('envelope', `not an envelope (${cause instanceof Error ? cause.message : String(cause)})`)
  }
}
