/** The invitations with which the user's node joins her own services in other places. */
import { hash } from 'node:crypto'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { describeFailure, internalError, UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { responseJson } from '../../http/client.ts'
import { HERE } from '../../remote/commands.ts'
import { isOwnerKey } from '../../remote/services/access.ts'
import type { ServicePlaces } from '../../remote/services/places.ts'

/** @throws UsageError */
export function refuseOwnerKey(name: string): void {
  if (isOwnerKey(name))
    throw new UsageError(`the name ${name} is reserved for your own access`, '`swarm serve key list` lists the keys')
}

/** Depends on the node, since several machines of one user may share an SSH host. */
export function ownerKeySuffix(peer: string, on: string, service: string): string {
  return `.${hash('sha256', `${peer} ${on} ${service}`).slice(0, 16)}`
}

export interface JoinedPlaces {
  /** In order of preference. */
  order: string[]
  /** Those that have just answered with the service. */
  confirmed: string[]
}

/**
 * Joins the service in each of its other places that responds, since a new place can make a standby of an old one.
 * @param on where the service has just been submitted
 */
export async function joinOwnService(places: ServicePlaces, on: string, submitted: ServiceView): Promise<JoinedPlaces> {
  const { name } = submitted
  const known = [...new Set([...places.of(name), on])]
  if (known.every((place) => place === HERE)) return { order: known, confirmed: known }
  const { services, failed } = await places.services(known.filter((place) => place !== on))
  const views = [places.placed(on, submitted), ...services.filter((view) => view.name === name)]
  // A place that does not respond keeps its rank.
  const isBehindSilent = (place: string): boolean =>
    failed.some((failure) => known.indexOf(failure.on) < known.indexOf(place))
  for (const view of views) {
    if (view.on === undefined || view.seenAt !== undefined) continue
    const isStandby = mayScaleToZero(view) && (!views.every(mayScaleToZero) || isBehindSilent(view.on))
    const { on: place } = view
    await joinIn(places, place, name, isStandby).catch((cause: unknown) => {
      const problem = `${name} runs on ${places.label(place)}, but this machine cannot use it: ${plain(describeFailure(cause).message)}`
      const hint = `both nodes must be in one network and reach each other (see swarm peers); then repeat this command, or stop it with: swarm serve stop ${name} --on ${place}`
      throw internalError('ERR_SERVICE_NOT_JOINED', problem, hint, { cause })
    })
  }
  const { joined } = await responseJson(places.client.services.$get())
  return {
    order: joined.find((view) => view.name === name)?.places ?? [on],
    confirmed: views.filter((view) => view.seenAt === undefined).map((view) => view.on ?? HERE)
  }
}

function mayScaleToZero({ range, wanted, overBudget = 0 }: ServiceView): boolean {
  return (range?.min ?? wanted + overBudget) === 0
}

/** Keeps a valid invitation, because revoking it would cancel the user's requests. */
async function joinIn(places: ServicePlaces, on: string, service: string, isStandby: boolean): Promise<void> {
  const suffix = ownerKeySuffix(places.peer, on, service)
  // The prefix records how this node has joined.
  const name = (isStandby ? 'standby' : 'owner') + suffix
  // After a restore from a backup, this node may hold an earlier invitation than the one that the place knows.
  const entry = { param: { name: service }, query: { on } }
  const { isAdmitted } = await responseJson(places.client.sharing.joined[':name'].$get(entry))
  await places.ask(on, async ({ sharing }) => {
    const keys = (await responseJson(sharing.keys.$get())).keys.filter((key) => key.name.endsWith(suffix))
    if (isAdmitted && keys.length === 1 && keys[0]?.name === name) return
    for (const key of keys) await responseJson(sharing.keys[':name'].$delete({ param: { name: key.name } }))
    const { invitation } = await responseJson(sharing.invitations.$post({ json: { service, name } }))
    await responseJson(places.client.sharing.joined.$post({ json: { invitation, name: service, on, isStandby } }))
  })
}
