/** Finds out who sends a request, by its key and the door through which it comes. */
import { timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Refusal } from '../../base/api-errors.ts'
import type { Guest } from '../guest.ts'
import type { Keys } from '../keys.ts'

/** How a request comes in. */
export type ListenerKind = 'loopback' | 'network' | 'node'

/** Programs of the owner have no `guest`. */
export interface Caller {
  guest?: Guest
}

/** @param options the key of the owner, for programs of this machine, and those of other people */
export async function findCaller(
  options: { key: string; keys: Pick<Keys, 'find'> },
  door: ListenerKind,
  { headers }: IncomingMessage
): Promise<Caller | Refusal> {
  const { key, keys } = options
  const given = headers.authorization?.replace(/^Bearer /i, '') ?? String(headers['x-api-key'] ?? '')
  const [own, bytes] = [Buffer.from(key), Buffer.from(given)]
  // Everybody may know how long keys are.
  if (bytes.length === own.length && timingSafeEqual(bytes, own)) return door === 'loopback' ? {} : WRONG_DOOR
  const guest = await keys.find(given)
  if (guest === undefined) return door === 'loopback' ? NO_KEY : NO_GUEST_KEY
  if (guest.isExpired) return EXPIRED
  return (guest.record.kind === 'invitation') === (door === 'node') ? { guest } : NO_GUEST_KEY
}

const NO_KEY = wrongKey('wrong API key: `swarm serve list` shows the right one, for OPENAI_API_KEY')
const NO_GUEST_KEY = wrongKey('wrong API key: ask the owner of this service for one of your own')
const WRONG_DOOR = wrongKey(
  "this key only works on the node's own machine: create another one with `swarm serve key add`"
)
const EXPIRED: Refusal = {
  status: 401,
  code: 'expired_api_key',
  message: 'this API key has expired: ask the owner of this service for a new one'
}

function wrongKey(message: string): Refusal {
  return { status: 401, code: 'invalid_api_key', message }
}
