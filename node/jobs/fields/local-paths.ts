/** Which of its user's paths a job gets. With `--no-in-place` that is only the project's, which strangers do not learn. */
import type { Contacts } from '../../../protocol/contacts.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isNetworkMember, relationOf } from '../../../protocol/requester/audience.ts'
import { type LocalMounts, localMountsProblem } from '../../machine/privileged/mounts/local-paths.ts'

interface Job {
  inPlace?: boolean | undefined
  localPaths?: Required<LocalMounts> | undefined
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
