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

/**
 * @param host of `--on`, or empty
 * @param hasProjectKey the machines that accept it count as friends
 */
export async function recipientsOf(
  client: ApiClient,
  host: string,
  jobRule: string | undefined,
  hasProjectKey: boolean
): Promise<Recipients> {
  const [rule, { friends }, { tokens }, { network, networkMark }] = await Promise.all([
    jobRule ?? responseJson(client.privacy.$get()).then(({ only }) => only),
    responseJson(client.people.$get()),
    responseJson(client.people.tokens.$get()),
    responseJson(client.status.$get())
  ])
  // No stranger is in sight, but one who joins later must not get what the user allowed for friends.
  const isAmongFriends = rule === '' && (await findExposure(client, [{ job: {}, variables: ['ANY'] }])) === undefined
  // These count as friends too, but their machines come and go, so a rule cannot list them.
  const groups = [
    ...tokens.flatMap(({ id, mine }) => (mine ? [] : `the machines of join token ${id}`)),
    ...(hasProjectKey ? ['the machines of your project key'] : [])
  ]
  const friendNames = [...friends.map(({ name }) => name), ...groups]
  const words = commaList(isAmongFriends ? 'friends' : rule || ANYONE)
  const names = words.flatMap((word) => {
    const key = nameKey(word)
    if (key === 'mine') return []
    if (key === 'friends') return friendNames
    return key === ANYONE ? key : (friendNames.find((name) => nameKey(name) === key) ?? word)
  })
  const hasOthers = names.some((name) => name === ANYONE || !friendNames.includes(name))
  // `friends` and the node's setting can grow, while the work runs or before a re-run.
  const isListed = groups.length === 0 && friends.length > 0
  const pinned = words.flatMap((word) => (isListed && nameKey(word) === 'friends' ? ['mine', ...friendNames] : word))
  return {
    audience: { host, network: networkMark === undefined ? network : `${network}@${networkMark}`, names },
    ...(hasOthers && { others: othersText(networkMark !== undefined) }),
    ...(isAmongFriends && { only: 'friends' }),
    ...(!hasOthers && { only: [...new Set(pinned)].join(',') })
  }
}
