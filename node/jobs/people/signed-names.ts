/**
 * The names of a managed network's members, as rules, bans and bills have them: `member:NAME`. Rules outlast a move to
 * another network, where the same name is somebody else. So a name is bound to the network in which the owner first
 * used it, and a namesake in any other is `member:NAME@NETWORK`.
 */
import type { Contacts } from '../../../protocol/contacts.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Access } from '../../../protocol/network/members/access.ts'
import type { NetworkId } from '../../../protocol/network/members/records.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import { ownValue } from '../../../protocol/own-value.ts'
import { MEMBER_PREFIX, nameKey } from '../../core/text/only.ts'

const SHOWN_NETWORK_CHARS = 8

/** See `node/jobs/members/managed-network.ts`. */
export interface Managed {
  readonly id: NetworkId | undefined
  readonly roll: Roll | undefined
  accessOf: (peer: PeerId) => Access | undefined
}

/** The network of each `member:NAME` that the owner has used. */
export type NameBindings = Readonly<Record<string, NetworkId>>

export interface SignedNames {
  current: Readonly<Record<PeerId, string>>
  /** Also has removed machines, whose receipts keep their names. */
  all: Readonly<Record<PeerId, string>>
}

export function signedNamesOf(id: NetworkId, roll: Roll, bindings: NameBindings): SignedNames {
  const entryOf = (person: string): string => {
    const entry = MEMBER_PREFIX + nameKey(person)
    return (ownValue(bindings, entry) ?? id) === id ? entry : `${entry}@${id.slice(0, SHOWN_NETWORK_CHARS)}`
  }
  const named = [...roll.members.values()].filter(({ name }) => name !== '')
  const current = Object.fromEntries(named.map(({ peer, name }) => [peer, entryOf(name)]))
  const admitted = [...roll.admits].map(([peer, [latest]]) => [peer, entryOf(latest?.body.name ?? '')])
  return { current, all: { ...Object.fromEntries(admitted), ...current } }
}

export function machinesOfMember(members: Contacts['members'] = {}, entry: string): PeerId[] {
  return Object.keys(members).filter((peer) => members[peer] === entry)
}

/** Why a `member:NAME` names nobody, with advice. Undefined if it names a member. */
export function memberProblem(members: Contacts['members'], entry: string): string | undefined {
  if (members === undefined)
    return `${entry} needs a managed network, and this node is in none; use a peer ID, or see \`swarm network upgrade\``
  const found = findMember(members, entry)
  if (found === entry) return undefined
  return found === undefined
    ? `no member is named ${entry.slice(MEMBER_PREFIX.length)}; \`swarm network members\` lists them`
    : `on this node, ${entry} means a member of another network; for the one in this network, use ${found}`
}

/** Advice for a bare name that is no friend's. Undefined unless it is a member's. */
export function memberAdvice(members: Contacts['members'], name: string): string | undefined {
  const found = findMember(members, MEMBER_PREFIX + nameKey(name))
  return found && `for the member of this network, use ${found}`
}

function findMember(members: Contacts['members'] = {}, entry: string): string | undefined {
  return Object.values(members).find((each) => each === entry || each.startsWith(`${entry}@`))
}
