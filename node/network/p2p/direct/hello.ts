/** The signaling message that two nodes exchange over a relay before hole punching. */
import * as z from 'zod'
import { errorsWith } from '../../../../protocol/errors.ts'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { MAX_CANDIDATES } from '../../wireguard/endpoints.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'

/** Fits the largest message, which has ten IPv6 addresses. */
export const MAX_HELLO_BYTES = 2048
export const SECRET_BYTES = 16

export interface Hello {
  /** The sender's candidate endpoints, best first. The receiver must validate them. */
  candidates: Endpoint[]
  /** The sender's udx stream ID. */
  stream: number
  /** The sender's half of the key that authenticates probes. */
  secret: Buffer
}

/** Why there is no direct connection to a peer. */
export class DirectError extends errorsWith('DirectError', 'ERR_DIRECT') {}

export function encodeHello({ candidates, stream, secret }: Hello): Buffer {
  return Buffer.from(JSON.stringify({ candidates, stream, secret: secret.toString('hex') }))
}

const Message = z.object({
  candidates: z.array(z.object({ address: z.string(), port: z.number() })),
  stream: z.uint32(),
  secret: z.hex().length(SECRET_BYTES * 2)
})

/** Throws `DirectError` if a message is not valid. */
export function decodeHello(bytes: Uint8Array): Hello {
  const { data } = Message.safeParse(tryParseJsonObject(bytes))
  if (data === undefined) throw new DirectError('the peer did not send its addresses')
  const { candidates, stream, secret } = data
  return { candidates: candidates.slice(0, MAX_CANDIDATES), stream, secret: Buffer.from(secret, 'hex') }
}
