/** The text of a join token. It is encoded like a friend's invitation, but its addresses are bootstrap addresses. */
import { hash } from 'node:crypto'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Membership } from '../../core/config/membership.ts'
import { pastedToken } from '../../core/text/pasted.ts'
import { type FriendInvitation, readFriendText, writeFriendText } from '../people/friend-text.ts'

export const TOKEN_BEGINNING = 'swarm-token-'

/** A token that cannot be created or used. The message says what to do next. */
export class JoinTokenError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('JoinTokenError', 'ERR_JOIN_TOKEN', message, options)
  }
}

/** The public name of the token with this key. */
export function idOf(key: string): string {
  return `token-${hash('sha256', key).slice(0, 8)}`
}

export function writeToken(token: FriendInvitation): string {
  return writeFriendText(token, TOKEN_BEGINNING)
}

/** Undefined if the text is not a whole token. */
export function readToken(text: string): Membership | undefined {
  if (!pastedToken(text).startsWith(TOKEN_BEGINNING)) return undefined
  try {
    const { network, secret, peer, addrs, key } = readFriendText(text, TOKEN_BEGINNING)
    const encoded = secret && Buffer.from(secret).toString('base64url')
    return { token: idOf(key), owner: peer, network, secret: encoded, bootstrap: addrs, key }
  } catch {
    return undefined
  }
}
