/**
 * How members of a job use a relay for their tunnel. Over a libp2p stream (`/swarm/relay/1.0.0`) a member shows the Commit
 * that names it and another member, and gets a UDP port of the relay with a cookie. What it sends to that port arrives at
 * the other member, once both have bound theirs. The stream stays open as long as the member needs the relay, and an
 * empty frame says that it no longer does.
 *
 * A member binds with datagrams from its tunnel's port, so that the relay learns the address that its router shows. The
 * relay answers the first one with a challenge, and believes in the address when that comes back: nobody can have
 * datagrams sent to somebody else. All of them have the same length.
 *
 * | bytes | |
 * |---|---|
 * | 4 | `SWR` and the version |
 * | 1 | 1 bind, 2 challenge, 3 bound |
 * | 16 | cookie |
 * | 16 | the challenge that answers the member's present address, or zeros |
 */
import { relayNameOf } from '../paths/view.ts'
import { RELAY_BIND } from '../../machine/privileged/network/relay.ts'
import { fieldsIn } from '../../core/text/json.ts'

const TYPE_AT = 4
const COOKIE_AT = 5
const CHALLENGE_AT = 21
/** Length of cookies and challenges. */
export const COOKIE_BYTES = 16
const BIND_BYTES = CHALLENGE_AT + COOKIE_BYTES

/** Longest refusal that a relay's answer may contain. */
const MAX_REFUSAL_LENGTH = 200
/** Longest answer on a stream. */
export const MAX_ANSWER_BYTES = 1024

const BIND_TYPES = ['bind', 'challenge', 'bound'] as const

/** A datagram between a member and its relay. */
export interface Bind {
  type: (typeof BIND_TYPES)[number]
  cookie: Buffer
  challenge: Buffer
}

export function encodeBind({ type, cookie, challenge }: Bind): Buffer {
  const data = Buffer.alloc(BIND_BYTES)
  data.writeUInt32BE(RELAY_BIND)
  data[TYPE_AT] = BIND_TYPES.indexOf(type) + 1
  data.set(cookie, COOKIE_AT)
  data.set(challenge, CHALLENGE_AT)
  return data
}

/** Whether a datagram is for the relay itself. All others are passed on. */
export function isBind(bytes: Uint8Array): boolean {
  return bytes.length >= TYPE_AT && Buffer.from(bytes.buffer, bytes.byteOffset, TYPE_AT).readUInt32BE() === RELAY_BIND
}

/** Decodes a datagram. Undefined for anything else. */
export function decodeBind(bytes: Uint8Array): Bind | undefined {
  const type = BIND_TYPES[(bytes[TYPE_AT] ?? 0) - 1]
  if (bytes.length !== BIND_BYTES || !isBind(bytes) || type === undefined) return undefined
  const data = Buffer.from(bytes)
  return { type, cookie: data.subarray(COOKIE_AT, CHALLENGE_AT), challenge: data.subarray(CHALLENGE_AT) }
}

/** What a member asks for. */
export interface RelayRequest {
  /** The other member. */
  peer: string
  /** The envelope of the Commit. */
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

/** A port of the relay, with what the relay is called, or why the member gets none. */
export type RelayAnswer = { port: number; cookie: Buffer; relayName?: string } | { refused: string }

export function encodeAnswer(answer: RelayAnswer): Uint8Array {
  if ('refused' in answer) return Buffer.from(JSON.stringify(answer))
  const { port, cookie, relayName: name } = answer
  return Buffer.from(JSON.stringify({ port, cookie: cookie.toString('hex'), name }))
}

/** Decodes an answer. One that makes no sense counts as a refusal. */
export function decodeAnswer(frame: Uint8Array): RelayAnswer {
  const { port, cookie, name, refused } = fieldsIn(frame) ?? {}
  if (typeof refused === 'string') return { refused: refused.slice(0, MAX_REFUSAL_LENGTH) }
  const isPort = typeof port === 'number' && Number.isInteger(port) && port >= 1024 && port <= 65_535
  if (!isPort || typeof cookie !== 'string' || !/^[0-9a-f]{32}$/.test(cookie))
    return { refused: 'its response is invalid' }
  return { port, cookie: Buffer.from(cookie, 'hex'), ...relayNameOf(name) }
}
