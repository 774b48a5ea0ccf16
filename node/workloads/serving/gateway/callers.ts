/** Authenticates a request by its API key and the listener that received it. */
import { timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Refusal } from '../../base/api-errors.ts'
import type { Guest } from '../guest.ts'
import type { Keys } from '../keys.ts'

/** The listener that received a request. `node` is a connection from an invited node. */
export type ListenerKind = 'loopback' | 'network' | 'node'

/** A guest is someone other than the node's owner, with an API key of their own. `guest` is absent for the owner. */
export interface Caller {
  guest?: Guest
}

export interface Callers {
  /** The owner's API key for local clients. It keeps out other local users and web pages. */
  key: string
  /** The API keys of guests. */
  keys: Pick<Keys, 'find'>
  /** Whether the node temporarily serves only its owner, because it has recovered from a damaged file. */
  isOwnerOnly?: (() => boolean) | undefined
}

export async function findCaller(
  { key, keys, isOwnerOnly }: Callers,
  listener: ListenerKind,
  { headers }: IncomingMessage
): Promise<Caller | Refusal> {
  const presentedKey = headers.authorization?.replace(/^Bearer /i, '') ?? String(headers['x-api-key'] ?? '')
  const ownerKeyBytes = Buffer.from(key)
  const presentedBytes = Buffer.from(presentedKey)
  // The key length is not secret, so its check need not be constant-time.
  if (presentedBytes.length === ownerKeyBytes.length && timingSafeEqual(presentedBytes, ownerKeyBytes))
    return listener === 'loopback' ? {} : WRONG_LISTENER
  const guest = await keys.find(presentedKey).catch(() => 'damaged' as const)
  if (guest === 'damaged') return OWNER_ONLY
  if (guest === undefined) return listener === 'loopback' ? NO_KEY : NO_GUEST_KEY
  if (guest.isExpired) return EXPIRED
  if (isOwnerOnly?.() === true) return OWNER_ONLY
  return (guest.record.kind === 'invitation') === (listener === 'node') ? { guest } : NO_GUEST_KEY
}

const NO_KEY = wrongKey('wrong API key: `swarm serve list` shows the right one, for OPENAI_API_KEY')
const NO_GUEST_KEY = wrongKey('wrong API key: ask the owner of this service for one of your own')
const WRONG_LISTENER = wrongKey(
  "this key only works on the node's own machine: create another one with `swarm serve key add`"
)
const EXPIRED: Refusal = {
  status: 401,
  code: 'expired_api_key',
  message: 'this API key has expired: ask the owner of this service for a new one'
}
const OWNER_ONLY: Refusal = {
  status: 503,
  code: 'owner_only',
  message: 'this node serves only its owner for now: ask the owner to look at `swarm status`'
}

function wrongKey(message: string): Refusal {
  return { status: 401, code: 'invalid_api_key', message }
}
