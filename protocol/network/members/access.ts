/** Decides whether a peer may connect to a node of a managed network, and in which role. */
import type { PeerId } from '../../messages/messages.ts'
import type { MemberList } from './list.ts'
import {
  decodeRecord,
  hasValidSignature,
  type Invite,
  isKind,
  passBytes,
  type Remove,
  type SignedRecord,
  type Ticket,
  type TicketRole
} from './records.ts'
import type { Roll } from './roll.ts'

/** What a peer that is no member shows in the handshake. The fields that it does not use are empty. */
export interface Proof {
  ticket: Uint8Array
  /** The public key of an invitation. */
  invitation: string
  pass: Uint8Array
}

/** A verified proof. It must be unexpired when it is shown, and an open connection outlives it. */
export type Credential = { shownAt: number } & ({ invitation: PeerId } | { ticket: Ticket })

export type Access =
  | { role: 'member'; name: string }
  /** It may look for the admin who invited it, and nothing else. */
  | { role: 'newcomer'; invite: SignedRecord<Invite> }
  | { role: TicketRole; issuer: PeerId }

export const REFUSALS = ['unknown', 'removed', 'expired', 'used', 'revoked', 'issuer-removed'] as const
export type Refusal = (typeof REFUSALS)[number]

/** Returns undefined unless the proof's signatures are valid, and made for this peer. */
export function verifyProof({ keys }: MemberList, peer: PeerId, proof: Proof, shownAt: number): Credential | undefined {
  const hasPassOf = (key: PeerId): boolean => keys.verify(key, passBytes(keys.id, peer), proof.pass)
  const { invitation } = proof
  if (invitation !== '') return hasPassOf(invitation) ? { invitation, shownAt } : undefined
  const ticket = decodeRecord(proof.ticket, keys.hash)
  if (ticket === undefined || !isKind(ticket, 'ticket') || !hasValidSignature(ticket, keys)) return undefined
  return ticket.body.key === peer || hasPassOf(ticket.body.key) ? { ticket: ticket.body, shownAt } : undefined
}

export function accessOf(roll: Roll, peer: PeerId, credential?: Credential): Access | Refusal {
  const member = roll.members.get(peer)
  if (member !== undefined) return { role: 'member', name: member.name }
  // A new invitation is an admin's decision, so even a removed machine can use it.
  const invitation = credential !== undefined && 'invitation' in credential ? credential.invitation : undefined
  const isNew = roll.admits.get(peer)?.some(({ body }) => body.invitation === invitation) !== true
  if (credential !== undefined && invitation !== undefined && isNew)
    return accessByInvitation(roll, peer, invitation, credential.shownAt)
  if (roll.removalsAgainst(peer).length > 0) return 'removed'
  if (credential === undefined || !('ticket' in credential)) return 'unknown'
  return accessByTicket(roll, credential.ticket, credential.shownAt)
}

function accessByInvitation(roll: Roll, peer: PeerId, key: PeerId, shownAt: number): Access | Refusal {
  const invite = roll.invites.get(key)
  if (invite === undefined) return 'unknown'
  if (roll.isUsed(invite)) return 'used'
  if (roll.endingOf(invite).length > 0) return 'revoked'
  // Only an invitation that was made after a machine's removal is a decision to let it return.
  const isLater = ({ body }: SignedRecord<Remove>): boolean => body.sequence >= Math.max(invite.body.sequence, 1)
  if (roll.removalsAgainst(peer).some(isLater)) return 'removed'
  return invite.body.endsAt > shownAt ? { role: 'newcomer', invite } : 'expired'
}

function accessByTicket(roll: Roll, ticket: Ticket, shownAt: number): Access | Refusal {
  const { by: issuer, role, endsAt } = ticket
  if (!roll.members.has(issuer)) return roll.removalsAgainst(issuer).length > 0 ? 'issuer-removed' : 'unknown'
  if (roll.isRevoked(ticket)) return 'revoked'
  return endsAt > shownAt ? { role, issuer } : 'expired'
}

/** The records from which another node can derive the same access for this peer. */
export function evidenceFor(roll: Roll, peer: PeerId, credential?: Credential): SignedRecord[] {
  const own = roll.evidenceOn(peer)
  if (credential === undefined) return own
  if ('ticket' in credential) return [...own, ...roll.evidenceOn(credential.ticket.by)]
  const invite = roll.invites.get(credential.invitation)
  return invite === undefined ? own : [...own, invite]
}

/** The records of the recovery key. The charter and those about these peers come first, since not all may fit in a hello. */
export function authorityFor({ admins }: Roll, peers: readonly PeerId[]): SignedRecord[] {
  const rankOf = ({ body }: (typeof admins.records)[number]): number =>
    body.kind === 'charter' ? 0 : peers.includes(body.key) ? 1 : 2
  return admins.records.toSorted((a, b) => rankOf(a) - rankOf(b))
}
