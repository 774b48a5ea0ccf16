/**
 * The wire format of the UDP tunnel relay. On a control stream (`/swarm/relay/1.0.0`), a member presents a Commit that
 * lists it and its peer, and is allocated a UDP port and a cookie. Once both members have bound their ports, the relay
 * forwards between them. The stream stays open while the allocation is needed, and an empty frame releases it.
 *
 * A member binds from its tunnel's port, so that the relay learns its NAT-mapped address. The relay accepts the address
 * only after the member echoes a challenge, so a spoofed bind cannot redirect traffic to a third party. All control
 * datagrams have the same length.
 *
 * | bytes | |
 * |---|---|
 * | 4 | `SWR` and the version |
 * | 1 | 1 bind, 2 challenge, 3 bound |
 * | 16 | cookie |
 * | 16 | the challenge for the member's current address, or zeros |
 */
import { relayNameOf } from '../paths/view.ts'
import { RELAY_BIND } from '../../machine/privileged/network/relay.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'

const TYPE_OFFSET = 4
const COOKIE_OFFSET = 5
const CHALLENGE_OFFSET = 21
/** Length of cookies and challenges. */
export const COOKIE_BYTES = 16
const BIND_BYTES = CHALLENGE_OFFSET + COOKIE_BYTES

const MAX_REFUSAL_LENGTH = 200
export const MAX_RELAY_RESPONSE_BYTES = 1024

const BIND_TYPES = ['bind', 'challenge', 'bound'] as const

/** A control datagram between a member and its relay. */
export interface Bind {
  type: (typeof BIND_TYPES)[number]
  cookie: Buffer
  challenge: Buffer
}

export function encodeBind({ type, cookie, challenge }: Bind): Buffer {
  const data = Buffer.alloc(BIND_BYTES)
  data.writeUInt32BE(RELAY_BIND)
  data[TYPE_OFFSET] = BIND_TYPES.indexOf(type) + 1
  data.set(cookie, COOKIE_OFFSET)
  data.set(challenge, CHALLENGE_OFFSET)
  return data
}

/** Whether a datagram is a control message. All others are forwarded. */
export function isBind(bytes: Uint8Array): boolean {
  return (
    bytes.length >= TYPE_OFFSET &&
    Buffer.from(bytes.buffer, bytes.byteOffset, TYPE_OFFSET).readUInt32BE() === RELAY_BIND
  )
}

/** Decodes a control datagram. Returns undefined for any other datagram. */
export function decodeBind(bytes: Uint8Array): Bind | undefined {
  const type = BIND_TYPES[(bytes[TYPE_OFFSET] ?? 0) - 1]
  if (bytes.length !== BIND_BYTES || !isBind(bytes) || type === undefined) return undefined
  const data = Buffer.from(bytes)
  return { type, cookie: data.subarray(COOKIE_OFFSET, CHALLENGE_OFFSET), challenge: data.subarray(CHALLENGE_OFFSET) }
}

/** An allocation request. */
export interface RelayRequest {
  /** The other member. */
  peer: string
  /** The envelope of the job's Commit, the requester's signed message that lists the members. */
  commit: Uint8Array
}

export function encodeRequest({ peer, commit }: RelayRequest): Uint8Array {
  const name = Buffer.from(peer)
  return Buffer.concat([Buffer.from([name.length]), name, commit])
}

export function decodeRequest(frame: Uint8Array): RelayRequest {
  const end = 1 + (frame[0] ?? 0)
  return { peer: Buffer.from(frame.subarray(1, end)).toString(), commit: frame.subarray(end) }
}

/** An allocation, or the reason for refusing one. */
export type RelayResponse = { port: number; cookie: Buffer; relayName?: string } | { refused: string }

export function encodeRelayResponse(response: RelayResponse): Uint8Array {
  if ('refused' in response) return Buffer.from(JSON.stringify(response))
  const { port, cookie, relayName: name } = response
  return Buffer.from(JSON.stringify({ port, cookie: cookie.toString('hex'), name }))
}

/** A malformed response counts as a refusal. */
export function decodeRelayResponse(frame: Uint8Array): RelayResponse {
  const { port, cookie, name, refused } = tryParseJsonObject(frame) ?? {}
  if (typeof refused === 'string') return { refused: refused.slice(0, MAX_REFUSAL_LENGTH) }
  const isPort = typeof port === 'number' && Number.isInteger(port) && port >= 1024 && port <= 65_535
  if (!isPort || typeof cookie !== 'string' || !/^[0-9a-f]{32}$/.test(cookie))
    return { refused: 'its response is invalid' }
  return { port, cookie: Buffer.from(cookie, 'hex'), ...relayNameOf(name) }
}
