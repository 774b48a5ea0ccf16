/** Jobs with `--forget` run only on providers that delete them afterwards. */
import { RefusalCode, type Requirements, type Versions } from '../messages/messages.ts'
import { type Mismatch, mismatch } from './mismatch.ts'

/** Older providers ignore `needs.forget`, so an advert, bid or grant has to confirm the feature. */
export function forgetMismatch(
  needs: Pick<Requirements, 'forget'>,
  versions: Pick<Versions, 'forgets'>
): Mismatch | undefined {
  if (needs.forget !== true || versions.forgets === true) return undefined
  return mismatch(RefusalCode.forget, 'forget', 'deletion after the job', 'an older version of Swarm')
}
