/** Selects the volumes that a job gets at a provider. */
import { Feature } from '../fit/features.ts'
import type { Contacts } from '../contacts.ts'
import type { JobSpec } from '../job-spec.ts'
import type { ReceivedBid } from '../market/bid.ts'
import { heldBytes, type JobVolume } from '../market/volumes.ts'
import type { PeerId, Versions } from '../messages/messages.ts'
import { friendOf, relationOf } from './audience.ts'
import type { PlanRow } from './job.ts'

/**
 * The job's volumes at one provider. A volume with `defaultFor` is the default cache, which other jobs have filled. The
 * members of a job can run code in each other's sandboxes, so that cache is only mounted if the other members belong to
 * the requester or to the provider's owner.
 */
export function volumesAt(
  { volumes = [] }: Pick<JobSpec, 'volumes'>,
  contacts: Contacts,
  { peer, versions }: { peer: PeerId; versions: Pick<Versions, 'features'> },
  members: readonly PeerId[] = []
): JobVolume[] {
  if (volumes.length === 0) return volumes
  const isTrusted = (member: PeerId): boolean => {
    const relation = relationOf(contacts, member)
    return relation === 'mine' || (relation === 'friend' && friendOf(contacts, member) === friendOf(contacts, peer))
  }
  const hasDefault = versions.features?.includes(Feature.volumes) === true && [peer, ...members].every(isTrusted)
  return volumes.filter(({ defaultFor }) => defaultFor === undefined || hasDefault)
}

export function namedVolumes({ volumes = [] }: Pick<JobSpec, 'volumes'>): JobVolume[] {
  return volumes.filter(({ defaultFor }) => defaultFor === undefined)
}

export function plannedVolumes(
  spec: JobSpec,
  contacts: Contacts,
  row: ReceivedBid,
  members: readonly PeerId[]
): Pick<PlanRow, 'volumes'> {
  const volumes = volumesAt(spec, contacts, { peer: row.peer, versions: row.bid.versions }, members).map(
    ({ name, defaultFor }) => ({ name, isDefault: defaultFor !== undefined, sizeBytes: heldBytes(row, name) ?? 0 })
  )
  return volumes.length === 0 ? {} : { volumes }
}
