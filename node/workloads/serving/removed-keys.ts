/** Revokes the service keys and invitations of people whom a managed network has removed. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { SignedRecord } from '../../../protocol/network/members/records.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import { Queue } from '../../core/queues.ts'
import { MEMBER_PREFIX } from '../../core/text/only.ts'
import { personsIn, resolveName } from '../../jobs/people/names.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import type { KeyView } from './keys.ts'
import type { Sharing } from './sharing.ts'

type KeysNode = Pick<SwarmNode, 'managed' | 'people'>

/** Checks the keys now, and after each change of the member list. Returns a function that stops it. */
export function revokeRemovedKeys(
  node: KeysNode,
  sharing: Pick<Sharing, 'keys' | 'removeKey'>,
  onFault: (error: unknown) => void
): () => void {
  const queue = new Queue()
  const revoke = async (added: readonly SignedRecord[]): Promise<void> => {
    // A removed node deletes nothing, since the removal can be undone.
    if (node.managed.id === undefined || node.managed.isSelfRemoved) return
    for (const key of await sharing.keys()) if (isOwnerRemoved(node, key, added)) await sharing.removeKey(key.name)
  }
  const check = (added: readonly SignedRecord[]): void => void queue.run(async () => await revoke(added)).catch(onFault)
  check([])
  return node.managed.onChange(check)
}

/**
 * A key that was created after the removal is for somebody else of that name, or is its owner's decision. A removal that
 * has just been `added` is later than every key, whatever its admin's clock says.
 */
function isOwnerRemoved(
  { managed, people }: KeysNode,
  { name, node, createdAt }: KeyView,
  added: readonly SignedRecord[]
): boolean {
  const { roll } = managed
  if (node !== undefined) return managed.isRemoved(node)
  if (roll === undefined) return false
  const machines = machinesOfHolder(name, people.contacts.friends, roll)
  const removals = machines.flatMap((peer) => roll.removalsAgainst(peer))
  const isLater = (removal: SignedRecord): boolean => added.includes(removal) || removal.body.madeAt >= createdAt
  return machines.every((peer) => managed.isRemoved(peer)) && removals.some(isLater)
}

/** A key's name grants nothing, so it also means a person's machines that were removed. */
function machinesOfHolder(name: string, friends: Readonly<Record<PeerId, string>>, { admits }: Roll): PeerId[] {
  const members = Array.from(admits, ([peer, [latest]]) => [peer, MEMBER_PREFIX + (latest?.body.name ?? '')])
  return resolveName(name, personsIn({ friends, members: Object.fromEntries(members) }))?.peers ?? []
}
