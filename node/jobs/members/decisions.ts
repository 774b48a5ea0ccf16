/** Who admitted, removed and limited whom in a managed network. The signed member list is the record, so nothing is stored. */
import type { Limit } from '../../../protocol/network/members/records.ts'
import type { Roll } from '../../../protocol/network/members/roll.ts'
import { personOf } from './membership.ts'
import type { MemberDecision } from './schema.ts'

/** The oldest first. */
export function memberDecisions(roll: Roll): MemberDecision[] {
  const admits = [...roll.admits.values()].flat()
  const signer = ({ by, madeAt }: { by: string; madeAt: number }) => ({ at: madeAt, by, byName: personOf(roll, by) })
  // A removal can name a person, and so end machines that it does not list.
  const endings = admits.flatMap((admit) => roll.endingOf(admit).map(({ id }) => ({ id, admit })))
  const endedBy = Map.groupBy(endings, ({ id }) => id)
  return roll.decisions.toReversed().map(({ id, body }): MemberDecision => {
    if (body.kind === 'admit') return { action: 'admitted', name: body.name, machines: [body.key], ...signer(body) }
    if (body.kind === 'limit') return { ...limitDecision(body), machines: [], ...signer(body) }
    const ended = (endedBy.get(id) ?? []).map(({ admit }) => admit.body)
    const invite = body.keys.map((key) => roll.invites.get(key)).find((each) => each !== undefined)
    const name = body.name || (ended[0]?.name ?? invite?.body.name ?? '')
    return { action: 'removed', name, machines: [...new Set(ended.map(({ key }) => key))], ...signer(body) }
  })
}

export function limitDecision({ name, rule, value }: Limit): Pick<MemberDecision, 'action' | 'name' | 'limit'> {
  return { action: 'limited', name, limit: { rule, value } }
}
