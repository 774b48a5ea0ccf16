/** What two nodes tell each other over a relay, before they connect directly. */
import * as z from 'zod'
import { errorsWith } from '../../../../protocol/errors.ts'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { MAX_CANDIDATES } from '../../wireguard/endpoints.ts'
import { fieldsIn } from '../../../core/text/json.ts'

/** Room for the longest message, with ten IPv6 addresses. */
export const MAX_HELLO_BYTES = 2048
/** Length of a secret. */
export const SECRET_BYTES = 16

/** Each side sends one. */
export interface Hello {
  /** Where the sender's socket may be reached, the best first. Not checked: the receiver does that. */
  candidates: Endpoint[]
  /** Number of the sender's udx stream. */
  stream: number
  /** The sender's half of the key for punching. */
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
  const { data } = Message.safeParse(fieldsIn(bytes))
  if (data === undefined) throw new DirectError('the peer did not send its addresses')
  const { candidates, stream, secret } = data
  return { candidates: candidates.slice(0, MAX_CANDIDATES), stream, secret: Buffer.from(secret, 'hex') }
}
