/** When a job gets its project's local path, which names a user and a directory, and so is kept from strangers. */
import type { Contacts } from '../../../protocol/contacts.ts'
import type { AudienceRule } from '../../../protocol/job-spec.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { audienceOf, isNetworkMember, relationOf } from '../../../protocol/requester/audience.ts'
import { parseVolumes } from '../../lease/volumes/spec.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { type LocalMounts, localMountsProblem } from '../../machine/privileged/mounts/local-paths.ts'

interface Job {
  inPlace?: boolean | undefined
  localPaths?: Required<LocalMounts> | undefined
  image?: string | undefined
  volume?: string | string[] | undefined
}

/** The mounts that a job asks of its providers. They learn the home directory only if the job runs in place. */
export function localMountsOf({ inPlace, localPaths }: Job): LocalMounts | undefined {
  if (inPlace === true || localPaths === undefined) return localPaths
  const mounts = { project: localPaths.project }
  return localMountsProblem(mounts) === undefined ? mounts : undefined
}

/** Members can run code in each other's sandboxes, so one stranger among them could learn what any of them knows. */
export function mayLearnLocalPath(contacts: Contacts, members: readonly PeerId[]): boolean {
  return members.every((peer) => isNetworkMember(contacts, peer) || relationOf(contacts, peer) !== 'stranger')
}

/** Whether the job gets the path from each provider that these rules allow, unless its Swarm or its sandbox cannot. */
export function expectsLocalPath(job: Job, contacts: Contacts, rules: readonly AudienceRule[]): boolean {
  const { inPlace, localPaths, image, volume } = job
  if (inPlace === true) return true
  if (localPaths === undefined || localMountsOf(job) === undefined) return false
  // An image, a volume, or the provider's Python in the same home directory may be in the way.
  const hasVolumes = parseVolumes(volume).some(({ path }) => path.startsWith('/'))
  if (image !== undefined || hasVolumes || isWithin(localPaths.home, localPaths.project)) return false
  const audience = audienceOf(contacts, rules)
  return audience === undefined ? contacts.isPrivate === true : mayLearnLocalPath(contacts, audience)
}
