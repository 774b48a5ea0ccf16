/** Finds who may receive a job, in the terms that consent remembers. */
import { commaList } from '../../../core/text/comma-list.ts'
import { ANYONE, nameKey, othersText } from '../../../core/text/only.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import type { Audience } from '../../submit/shell/consent.ts'
import { findExposure } from '../strangers.ts'

export interface Recipients {
  audience: Audience
  /** Those among them who are not friends, such as `strangers`. */
  others?: string
  /** The rule that a job needs to stay with this audience. */
  only?: string
}

/** @param host of `--on`, or empty */
export async function recipientsOf(client: ApiClient, host: string, jobRule: string | undefined): Promise<Recipients> {
  const [rule, { friends }, { network, networkMark }] = await Promise.all([
    jobRule ?? responseJson(client.privacy.$get()).then(({ only }) => only),
    responseJson(client.people.$get()),
    responseJson(client.status.$get())
  ])
  // No stranger is in sight, but one who joins later must not get what the user allowed for friends.
  const isAmongFriends = rule === '' && (await findExposure(client, [{ job: {}, variables: ['ANY'] }])) === undefined
  const friendNames = friends.map(({ name }) => name)
  const names = commaList(isAmongFriends ? 'friends' : rule || ANYONE).flatMap((word) => {
    const key = nameKey(word)
    if (key === 'mine') return []
    if (key === 'friends') return friendNames
    return key === ANYONE ? key : (friendNames.find((name) => nameKey(name) === key) ?? word)
  })
  const hasOthers = names.some((name) => name === ANYONE || !friendNames.includes(name))
  return {
    audience: { host, network: networkMark === undefined ? network : `${network}@${networkMark}`, names },
    ...(hasOthers && { others: othersText(networkMark !== undefined) }),
    ...(isAmongFriends && { only: 'friends' })
  }
}
