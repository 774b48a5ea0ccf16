/** The name of a machine whose owner has chosen none. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import { MACHINE_NAME } from '../../core/text/peer-id.ts'
import { publicName } from '../../core/text/public-name.ts'

/** Of a member's machines, the one that was admitted first has her name. */
export function defaultName(self: PeerId, roll: Roll | undefined): string {
  const name = roll?.members.get(self)?.name ?? ''
  const hers = new Set(roll?.machinesOf(name).map(({ peer }) => peer))
  const first = roll?.decisions.findLast(({ body }) => body.kind === 'admit' && hers.has(body.key))?.body
  return first?.kind === 'admit' && first.key === self && MACHINE_NAME.test(name) ? name : publicName(self)
}
