/** Finds out why somebody's jobs are accepted, so that no command reports an end of her access that is none. */
import { EVERYBODY, FRIENDS, servesFriends } from '../../../core/offering/allowed.ts'
import { isMemberEntry } from '../../../core/text/only.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'

/** The first entry of `allow` that covers one of these machines or members. */
export async function entryAllowing(
  client: ApiClient,
  allow: readonly string[],
  entries: readonly string[]
): Promise<string | undefined> {
  if (entries.length === 0) return undefined
  if (allow.includes(EVERYBODY)) return 'everyone'
  const peers = (await Promise.all(entries.map(async (entry) => await machinesOf(client, entry)))).flat()
  const { friends } = await responseJson(client.people.$get())
  const isFriend = friends.some(({ machines }) => machines.some(({ peer }) => peers.includes(peer)))
  if (isFriend && servesFriends(allow)) return FRIENDS
  for (const entry of allow) if ((await machinesOf(client, entry)).some((peer) => peers.includes(peer))) return entry
  return undefined
}

async function machinesOf(client: ApiClient, who: string): Promise<string[]> {
  if (!isMemberEntry(who)) return [who]
  const response = client.people.names[':who'].$get({ param: { who } })
  // The list may name a member of an earlier network.
  return (await response).ok ? (await responseJson(response)).peers : []
}
