/** Checks where `swarm serve` may start a service, and says what that place means for the user. */
import { rangeOf, type ServicePlan } from '../../../workloads/serving/setup.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { listed } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { DEPUTY, HERE } from '../../remote/commands.ts'
import type { Detour } from '../../remote/results.ts'
import type { ServicePlaces } from '../../remote/services/places.ts'
import { ownerKeySuffix } from './owner-key.ts'

/**
 * @param on the value of `--on`
 * @throws UsageError
 */
export function checkPlace(
  places: ServicePlaces,
  on: string | undefined,
  { name, replicas }: { name: string; replicas?: ServicePlan['replicas'] | undefined }
): void {
  if (places.list.joined.some((joined) => joined.name === name && joined.places === undefined) && (on ?? HERE) !== HERE)
    throw new UsageError(
      `this node uses a service ${name} from another node`,
      `choose another name, or leave that one with \`swarm serve leave ${name}\``
    )
  const [first = HERE] = places.of(name)
  if (on !== undefined || first === HERE || rangeOf({ replicas: replicas ?? 1 }).min === 0) return
  throw new UsageError(
    `${name} runs on ${places.label(first)}, and this command would keep more replicas for this machine`,
    `to update it, repeat the command with --on ${first}; for a standby here, with --replicas 0..1; for a second copy, with --on ${HERE}`
  )
}

/**
 * An SSH name must stand for one machine, and a machine must have one name. Otherwise a command would miss a place, or
 * take the service for its own standby.
 * @throws UsageError
 */
export async function checkHost(places: ServicePlaces, on: string, name: string, detour?: Detour): Promise<void> {
  if (on === HERE || on === DEPUTY) return
  if (detour !== undefined && (await places.withAccess()).includes(on))
    throw new UsageError(
      detour.problem,
      `${detour.advice}; if that machine is gone for good, run: swarm serve leave SERVICE --on ${on}`
    )
  const { keys } = await places.ask(on, (client) => responseJson(client.sharing.keys.$get()))
  const isSameMachine = (other: string): boolean =>
    keys.some((key) => key.name.endsWith(ownerKeySuffix(places.peer, other, name)))
  const known = places.of(name).find((other) => other !== on && isSameMachine(other))
  if (known !== undefined)
    throw new UsageError(
      `${name} already runs on ${on}, which you call ${known}`,
      `repeat the command with --on ${known}`
    )
}

/** @param order the service's places, in order of preference */
export function placeNotes(places: ServicePlaces, on: string, service: string, order: readonly string[]): string[] {
  const name = plain(service)
  const [first = on] = order
  const others = order.filter((place) => place !== on)
  const notes: string[] = []
  if (on !== HERE) notes.push(`${name} runs on ${places.label(on)}, whose owner can read its prompts and responses`)
  if (first !== on)
    notes.push(`${name} on ${places.label(on)} is a standby: it gets requests while ${places.label(first)} is down`)
  for (const other of others)
    notes.push(`${name} on ${places.label(other)} is unchanged; to update it, repeat the command with --on ${other}`)
  if (others.length > 0 && !places.of(service).includes(on)) {
    const earlier = listed(others.map((other) => places.label(other)))
    notes.push(
      `earlier invitations reach only ${earlier}; remove and renew them to add ${places.label(on)}`,
      `API keys and the open port stay on ${earlier}; ${places.label(on)} needs its own, from \`swarm serve key add NAME --on ${on}\` and \`swarm serve open PORT --on ${on}\``
    )
  }
  return notes
}
