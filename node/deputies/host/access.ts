/** Decides whose deputies run here, and whose are deleted. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isNetworkMember } from '../../../protocol/requester/audience.ts'
import { isOwnerOnly } from '../../core/state/recoveries.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Refusal } from '../wire.ts'
import type { DeputyRecord } from './record.ts'

type Node = Pick<SwarmNode, 'facilities' | 'people' | 'managed'>
export type Role = NonNullable<DeputyRecord['role']>

/** The role in which a user may have a deputy now, or why she may not. */
export function roleOf(node: Node, user: PeerId): Role | Refusal {
  const { deputies, dataDir } = node.facilities.config
  if (deputies === 'off') return { code: 'off', message: 'runs no deputies' }
  if (isOwnerOnly(dataDir)) return { code: 'off', message: 'runs no deputies until its owner confirms a recovery' }
  const { contacts } = node.people
  // A project's runner, such as another deputy, is no person.
  const isExcluded = contacts.banned.includes(user) || node.facilities.isGuest(user) || node.managed.isRemoved(user)
  if (!isExcluded && node.facilities.isOwnOrFriend(user)) return 'friend'
  if (!isExcluded && deputies === 'members' && isNetworkMember(contacts, user)) return 'member'
  return {
    code: 'not-allowed',
    message: `runs deputies only for ${deputies === 'members' ? 'members and ' : ''}friends`
  }
}

/** Whether the owner or an admin has removed or banned a user. A changed setting only stops her deputy. */
export function isDismissed(node: Node, user: PeerId, { role, network }: DeputyRecord): boolean {
  const { config } = node.facilities
  // A recovery may have lost friends.
  if (isOwnerOnly(config.dataDir) || network !== config.network) return false
  if (node.people.contacts.banned.includes(user) || node.managed.isRemoved(user)) return true
  return role === 'friend' && !node.facilities.isOwnOrFriend(user) && roleOf(node, user) !== 'member'
}
