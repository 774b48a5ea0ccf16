/**
 * A service invitation: the string with which a node's owner lets another node use its services. It is signed, so the
 * recipient can verify its origin and integrity.
 */
import * as z from 'zod'
import { SwarmError } from '../../../protocol/errors.ts'
import type { Sign, Verify } from '../../../protocol/messages/envelope.ts'
import { tryParseJson } from '../../core/text/json.ts'
import { pastedToken } from '../../core/text/pasted.ts'

/** Every key of a service starts with this. */
export const KEY_PREFIX = 'swarm-'

export const ViaSchema = z.object({
  /** The host, and where it can be dialled. */
  peer: z.string(),
  addrs: z.array(z.string()),
  /** The deputy's user. The host knows her peer ID for sure, whereas a deputy could claim that of another deputy. */
  user: z.string()
})
/** The way to a deputy, which only its host can reach. */
export type Via = z.infer<typeof ViaSchema>

const InvitationSchema = z.object({
  network: z.string(),
  /** The inviting node, and where it can be dialled. */
  peer: z.string(),
  addrs: z.array(z.string()),
  via: ViaSchema.optional(),
  /** The access key. */
  key: z.string(),
  service: z.string(),
  expiresAt: z.int().optional()
})
/** The content of an invitation. */
export type Invitation = z.infer<typeof InvitationSchema>

/** An invitation that cannot be used. The message says why, and what to do. */
export class InvitationError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('InvitationError', 'ERR_INVITATION', message, options)
  }
}

const PREFIX = 'swarm-invitation-'
/** Limits the work that a pasted string can cause. */
const MAX_CHARS = 8192

/** Signs and encodes an invitation as a single token without special characters, so that it can be pasted anywhere. */
export function sealInvitation(invitation: Invitation, sign: Sign): string {
  const text = JSON.stringify(invitation)
  const signature = Buffer.from(sign(signedBytes(text))).toString('base64url')
  return `${PREFIX}${Buffer.from(text).toString('base64url')}.${signature}`
}

/** @throws InvitationError */
export function openInvitation(sealed: string, network: string, verify: Verify): Invitation {
  const [body = '', signature = ''] = pastedToken(sealed).replace(PREFIX, '').split('.')
  const text = Buffer.from(body, 'base64url').toString('utf8')
  const invitation = sealed.length > MAX_CHARS ? undefined : InvitationSchema.safeParse(tryParseJson(text)).data
  const bytes = new Uint8Array(Buffer.from(signature, 'base64url'))
  if (invitation === undefined || !verify(invitation.peer, signedBytes(text), bytes))
    throw new InvitationError('the invitation is incomplete: copy all of the text that `swarm serve invite` printed')
  if (invitation.network !== network)
    throw new InvitationError(
      `this invitation is for the network ${invitation.network}, and this node is in ${network}`
    )
  return invitation
}

/** Adds a domain separator, so that invitation and message signatures cannot be used for each other. */
function signedBytes(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(`swarm/invitation/1/${text}`))
}
