/** A pool's provider asks a requester whether it still needs the outputs and checkpoints of an attempt. */
import * as z from 'zod'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { gangOf, type Job, memberOf } from '../../../protocol/requester/job.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { askPeer } from '../peer-requests/request.ts'

export const NEEDED_KEY = 'pool-needed'
/** Time for the remaining members to start fetching the checkpoints of a member that was lost or replaced. */
const RESTORE_GRACE_MS = 60_000

export const NeededRequestSchema = z.object({ job: z.string().startsWith('j-'), attempt: z.int() })
const ResponseSchema = z.object({ isNeeded: z.boolean() })

export async function askIfNeeded(
  client: Pick<TransferClient, 'service'>,
  { requester, job, attempt }: { requester: PeerId; job: JobId; attempt: number },
  signal: AbortSignal
): Promise<boolean> {
  const request = { peer: requester, key: NEEDED_KEY, body: { job, attempt }, schema: ResponseSchema, signal }
  return (await askPeer(client, request)).isNeeded
}

/** The requester's side. */
export function isNeeded(job: Job | undefined, attempt: number, peer: PeerId, nowAt: number): boolean {
  if (job === undefined || memberOf(job.gangs[attempt], peer) === undefined) return false
  if (job.state === JobState.ended) return job.awaitsFiles === true
  if (job.state !== JobState.running) return true
  const gang = gangOf(job)
  const replacedAt = job.attempt === attempt ? gang?.lost?.[peer]?.at : gang?.startedAt
  return nowAt < (replacedAt ?? Infinity) + RESTORE_GRACE_MS
}
