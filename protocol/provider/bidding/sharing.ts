/** A shared directory lets a job talk to the kernel's FUSE driver, so strangers need the owner's consent. */
import { Feature, SHARED_FOR_TRUSTED } from '../../fit/features.ts'
import { mismatch } from '../../fit/mismatch.ts'
import type { RefusalReason } from '../../messages/make.ts'
import { type PeerId, RefusalCode, type Requirements, type Versions } from '../../messages/messages.ts'
import { knowsRequester } from '../price.ts'
import type { Transition } from '../transition.ts'
import { isOwnerOrFriend } from './waiting-order.ts'

export function sharingProblem(transition: Transition, from: PeerId, needs: Requirements): RefusalReason | undefined {
  if (needs.features?.includes(Feature.shared) !== true || mayShare(transition, from)) return undefined
  return mismatch(RefusalCode.feature, 'features', Feature.shared, SHARED_FOR_TRUSTED)
}

/** What a bid or a grant tells this requester. By the grants, all members know whether they see one directory. */
export function versionsOffered(transition: Transition, from: PeerId, versions: Versions): Versions {
  if (versions.features === undefined || mayShare(transition, from)) return versions
  return { ...versions, features: versions.features.filter((feature) => feature !== Feature.shared) }
}

function mayShare(transition: Transition, from: PeerId): boolean {
  const isTrusted = isOwnerOrFriend(transition, from) || knowsRequester(transition, from)
  return isTrusted || transition.state.live.settings?.sharesWithAnyone === true
}
