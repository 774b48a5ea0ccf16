/** Finds who may receive a job, in the terms that consent remembers. */
import { ownValue } from '../../../../protocol/own-value.ts'
import { commaList } from '../../../core/text/comma-list.ts'
import { ANYONE, defaultOnly, nameKey, othersText, unmarked } from '../../../core/text/only.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import type { Audience } from '../../submit/shell/consent.ts'
import type { NodeLocation } from '../connect.ts'

export interface Recipients {
  audience: Audience
  /** Those among them who are not friends, such as `strangers`. */
  others?: string
  /** The rule that a job needs to stay with this audience. */
  only?: string
}

export async function recipientsOf(
  { client, node }: { client: ApiClient; node: NodeLocation },
  env: NodeJS.ProcessEnv,
  jobRule: string | undefined
): Promise<Recipients> {
  const host = env['SWARM_ON'] ?? ''
  const [rule, { friends, friendsProviders = {} }, { tokens }, { network, networkMark }] = await Promise.all([
    jobRule ?? responseJson(client.privacy.$get()).then(({ only }) => only),
    responseJson(client.people.$get()),
    responseJson(client.people.tokens.$get()),
    responseJson(client.status.$get())
  ])
  // These count as friends too, but their machines come and go, so a rule cannot list them.
  const groups = [
    ...tokens.flatMap(({ id, mine }) => (mine ? [] : `the machines of join token ${id}`)),
    ...(node.config.projectKey === undefined ? [] : ['the machines of your project key'])
  ]
  const friendNames = [...friends.map(({ name }) => name), ...groups]
  const words = commaList(rule || defaultOnly(network, networkMark !== undefined)).map(unmarked)
  const names = words.flatMap((word) => {
    const key = ownValue(friendsProviders, word) ?? nameKey(word)
    if (key === 'mine') return []
    if (key === 'friends') return friendNames
    return key === ANYONE ? key : (friendNames.find((name) => nameKey(name) === key) ?? word)
  })
  const hasOthers = names.some((name) => name === ANYONE || !friendNames.includes(name))
  // `friends` and the node's setting can grow, while the work runs or before a re-run.
  const isListed = groups.length === 0 && friends.length > 0
  const pinned = words.flatMap((word) => (isListed && nameKey(word) === 'friends' ? ['mine', ...friendNames] : word))
  // Only the default includes the providers of friends' join tokens.
  const byDefault = rule === '' ? Object.keys(friendsProviders) : []
  return {
    audience: { host, network: networkMark === undefined ? network : `${network}@${networkMark}`, names },
    ...(hasOthers && { others: othersText(networkMark !== undefined) }),
    ...(!hasOthers && { only: [...new Set([...pinned, ...byDefault])].join(',') })
  }
}
