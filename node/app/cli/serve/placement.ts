/** Checks where `swarm serve` may start a service, and says what that place means for the user. */
import { rangeOf, type ServicePlan } from '../../../workloads/serving/setup.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { listed } from '../../format/units.ts'
import { HERE } from '../../remote/commands.ts'
import type { ServicePlaces } from '../../remote/services/places.ts'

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
  const [first] = places.meant(name)
  if (on !== undefined || first === HERE || rangeOf({ replicas: replicas ?? 1 }).min === 0) return
  throw new UsageError(
    `${name} runs on ${places.label(first)}, and this command would keep more replicas for this machine`,
    `to update it, repeat the command with --on ${first}; for a standby here, with --replicas 0..1; for a second copy, with --on ${HERE}`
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
