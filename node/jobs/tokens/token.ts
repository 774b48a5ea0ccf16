/**
 * Encodes and decodes join tokens. The format is that of a friend invitation, but the addresses are bootstrap
 * addresses.
 */
import { hash, randomBytes } from 'node:crypto'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Membership } from '../../core/config/membership.ts'
import { pastedToken } from '../../core/text/pasted.ts'
import {
  type FriendInvitation,
  decodeFriendInvitation,
  encodeFriendInvitation,
  KEY_BYTES
} from '../people/friend-text.ts'

export const JOIN_TOKEN_PREFIX = 'swarm-token-'
export const NEW_TOKEN_HINT = 'its owner can create a new one with `swarm token create`'
export const OTHER_IDENTITY_REFUSAL = 'this node joined with another identity key; start it with the join token again'

/** A token that cannot be created or used. The message says what to do next. */
export class JoinTokenError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('JoinTokenError', 'ERR_JOIN_TOKEN', message, options)
  }
}

export function newTokenKey(): string {
  return randomBytes(KEY_BYTES).toString('base64url')
}

/** Derives a token's public ID from its secret key. */
export function idOf(key: string): string {
  return `token-${hash('sha256', key).slice(0, 8)}`
}

export function writeToken(token: FriendInvitation): string {
  return encodeFriendInvitation(token, JOIN_TOKEN_PREFIX)
}

/** Returns undefined if the text is not a complete token. */
export function readToken(text: string): Membership | undefined {
  if (!pastedToken(text).startsWith(JOIN_TOKEN_PREFIX)) return undefined
  try {
    const { network, secret, managed, peer, addrs, key } = decodeFriendInvitation(text, JOIN_TOKEN_PREFIX)
    const access = managed
      ? { id: managed.id, ticket: Buffer.from(managed.ticket ?? []).toString('base64url') }
      : secret && Buffer.from(secret).toString('base64url')
    return { token: idOf(key), owner: peer, network, secret: access, bootstrap: addrs, key }
  } catch {
    return undefined
  }
}
