/** The part of `swarm ban` that revokes a user's keys in the other places of the user's services. */
import { type Banned, isBannedKey } from '../../../jobs/people/banned-key.ts'
import type { Invocation } from '../../command/command.ts'
import { plain } from '../../format/text.ts'
import { responseJson } from '../../http/client.ts'
import { HERE } from '../../remote/commands.ts'
import { assertConfirmed, openPlaces } from './places.ts'

/**
 * @returns the names of the revoked keys
 * @throws CliError if a place does not confirm
 */
export async function revokeOnHosts(invocation: Invocation<object>, ban: Banned): Promise<string[]> {
  await using places = await openPlaces(invocation, { isForKeys: true })
  const hosts = (await places.withAccess(['keys'])).filter((on) => on !== HERE)
  const { answered, failed } = await places.askEach(hosts, async (client, on) => {
    const { keys } = await responseJson(client.sharing.keys.$get())
    const names = keys.filter((key) => isBannedKey(ban, key)).map(({ name }) => name)
    for (const name of names) await responseJson(client.sharing.keys[':name'].$delete({ param: { name } }))
    await places.noteKeys(on, client)
    return names
  })
  const name = plain(ban.name)
  if (failed.length > 0) invocation.output.err.line(`${name} is banned on this machine`)
  assertConfirmed(places, failed, `${name} has no keys for your services`)
  return answered.flatMap(({ value }) => value)
}
