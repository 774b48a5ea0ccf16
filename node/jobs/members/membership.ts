/** Describes a node's own place in a managed network to its user. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Refusal } from '../../../protocol/network/members/access.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import type { MemberGate } from '../../network/members/gate.ts'
import type { Membership } from './schema.ts'

const NEW_INVITATION = 'ask an admin for a new one: swarm network invite NAME'

/** The person of a machine, even if it is no member any more. */
export function personOf(roll: Roll, peer: PeerId): string {
  return roll.members.get(peer)?.name || (roll.admits.get(peer)?.[0]?.body.name ?? `…${peer.slice(-8)}`)
}

/** Why this node is not let in. Another node's refusal can tell of what this node's own list lacks. */
export function refusalOf(gate: MemberGate, self: PeerId): Refusal | undefined {
  if (gate.list.roll.members.has(self)) return undefined
  const access = gate.accessOf(self)
  return typeof access === 'string' && access !== 'unknown' ? access : gate.lastRefusal
}

/** @param isJoining whether this node has an invitation that no admin has redeemed yet */
export function membershipOf(gate: MemberGate, self: PeerId, network: string, isJoining: boolean): Membership {
  const { roll, keys } = gate.list
  const access = gate.accessOf(self)
  const common = { id: keys.id, isAdmin: roll.members.get(self)?.isAdmin === true }
  if (typeof access !== 'string' && access.role === 'member') return { ...common, role: 'member', name: access.name }
  const refusal = refusalOf(gate, self)
  if (refusal !== undefined && refusal !== 'unknown') {
    const problem = refusal === 'removed' ? removalText(roll, self, network) : refusalText(refusal, network, isJoining)
    return { ...common, role: 'none', problem, isRefused: true }
  }
  if (typeof access === 'string') return { ...common, role: 'none', problem: unknownText(network, refusal, isJoining) }
  if (access.role !== 'newcomer') return { ...common, role: access.role }
  const admin = personOf(roll, access.invite.body.by)
  const problem = `the machine of ${admin}, who made the invitation, must be online to admit this one to ${network}`
  return { ...common, role: 'newcomer', problem }
}

function removalText(roll: Roll, self: PeerId, network: string): string {
  const [removal] = roll.removalsAgainst(self)
  const day = removal && new Date(removal.body.madeAt).toISOString().slice(0, 10)
  const who = removal === undefined ? 'an admin' : personOf(roll, removal.body.by)
  return `${who} removed this machine from ${network}${day === undefined ? '' : ` on ${day}`}. Nothing here was deleted, and it rejoins by itself if an admin undoes that; to leave: swarm network leave`
}

function refusalText(refusal: Exclude<Refusal, 'unknown' | 'removed'>, network: string, isJoining: boolean): string {
  if (refusal === 'issuer-removed')
    return `the machine that created this node's join token or project key was removed from ${network}; ask a member for a new one`
  const what = { expired: 'has expired', used: 'was used by another machine', revoked: 'was revoked' }[refusal]
  return isJoining
    ? `the invitation to ${network} ${what}; ${NEW_INVITATION}`
    : `this node's join token or project key for ${network} ${what}; ask its owner for a new one`
}

function unknownText(network: string, refusal: 'unknown' | undefined, isJoining: boolean): string {
  if (refusal === undefined) return `this node has not reached a member of ${network} yet`
  return isJoining
    ? `the members of ${network} that responded do not know this invitation; its admin must be online, or else ${NEW_INVITATION}`
    : `the members of ${network} do not know this machine; ask an admin for an invitation: swarm network invite NAME`
}
