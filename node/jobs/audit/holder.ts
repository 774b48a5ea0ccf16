/** A holder is a provider that got an Award for a job, and so could have received its content. */
import type { Relation } from '../../../protocol/contacts.ts'
import type { Digest, JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { Remaining, SignedDeletion } from '../../files/transfer/deletion.ts'

/**
 * `deferred`: the job or its result is still needed. `open`: requested, with no final answer. `unable`: 0.3.0 or older.
 * `shared`: confirmed, except for content that another requester also brought there.
 */
export const DELETION_STATES = ['not-requested', 'deferred', 'open', 'unable', 'shared', 'confirmed'] as const
export type DeletionState = (typeof DELETION_STATES)[number]

export interface Holder {
  peer: PeerId
  /** Its own claims. */
  name: string
  region: string
  /** At its first Award. */
  relation: Relation | 'unknown'
  /** A spare got an Award but no Commit. */
  role: 'member' | 'spare'
  attempts: number[]
  fromAt: number
  /** When this node received the final statement. */
  confirmedAt?: number | undefined
  statement?: SignedDeletion | undefined
  remaining?: Remaining[] | undefined
  isUnable?: boolean | undefined
}

export interface HolderView extends Omit<Holder, 'isUnable'> {
  job: JobId
  jobName: string
  jobEndedAt?: number | undefined
  /** The dataset's manifest. Absent if the job had it in another form, such as in its working directory. */
  digest?: Digest | undefined
  /** The job is older than the trail, so it may have had more holders. */
  isFromHistory: boolean
  deletion: DeletionState
  /** Why the deletion is deferred or open. It can quote the provider. */
  reason: string
}

export function isFinal({ deletion }: Pick<HolderView, 'deletion'>): boolean {
  return deletion === 'confirmed' || deletion === 'shared'
}
