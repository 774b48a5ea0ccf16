/** Decides whose deputies run here. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isNetworkMember } from '../../../protocol/requester/audience.ts'
import { isOwnerOnly } from '../../core/state/recoveries.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { Refusal } from '../wire.ts'

type Node = Pick<SwarmNode, 'facilities' | 'people' | 'managed'>

/** Why a user may not have a deputy now. That only stops one that she has, since the decision can be undone. */
export function refusalOf(node: Node, user: PeerId): Refusal | undefined {
  const { deputies, dataDir } = node.facilities.config
  if (deputies === 'off') return { code: 'off', message: 'runs no deputies' }
  if (isOwnerOnly(dataDir)) return { code: 'off', message: 'runs no deputies until its owner confirms a recovery' }
  const { contacts } = node.people
  // A project's runner, such as another deputy, is no person.
  const isExcluded = contacts.banned.includes(user) || node.facilities.isGuest(user) || node.managed.isRemoved(user)
  if (!isExcluded && node.facilities.isOwnOrFriend(user)) return undefined
  if (!isExcluded && deputies === 'members' && isNetworkMember(contacts, user)) return undefined
  return {
    code: 'not-allowed',
    message: `runs deputies only for ${deputies === 'members' ? 'members and ' : ''}friends`
  }
}
