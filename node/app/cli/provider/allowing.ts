/** Finds out whose jobs are accepted, so that no command reports a change of access that is none. */
import { EVERYBODY, FRIENDS, servesFriends } from '../../../core/offering/allowed.ts'
import { isMemberEntry } from '../../../core/text/only.ts'
import { UsageError } from '../../command/errors.ts'
import { plain, shellWord } from '../../format/text.ts'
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

/** A ban overrides the list, so allowing a banned person would change nothing. */
export async function checkNotBanned(client: ApiClient, entries: readonly string[]): Promise<void> {
  if (entries.length === 0) return
  const { bans } = await responseJson(client.people.$get())
  for (const entry of entries) {
    const machines = await machinesOf(client, entry)
    const ban = bans.find(({ peers }) => machines.length > 0 && machines.every((peer) => peers.includes(peer)))
    if (ban !== undefined)
      throw new UsageError(
        `--allow: ${plain(ban.name)} is banned`,
        `first run: swarm unban ${shellWord(plain(ban.name))}`
      )
  }
}

async function machinesOf(client: ApiClient, who: string): Promise<string[]> {
  if (!isMemberEntry(who)) return [who]
  const response = client.people.names[':who'].$get({ param: { who } })
  // The list may name a member of an earlier network.
  return (await response).ok ? (await responseJson(response)).peers : []
}
