/** A pool's provider asks a requester whether it still needs the outputs and checkpoints of an attempt. */
import type { Duplex } from 'node:stream'
import * as z from 'zod'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { gangOf, type Job, memberOf } from '../../../protocol/requester/job.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { NodeParts } from '../running/parts.ts'
import { lineRequestHandler, sendLineRequest } from '../tokens/check-in.ts'

const SERVICE_KEY = 'pool-needed'
/** Time for the remaining members to start fetching the checkpoints of a member that was lost or replaced. */
const RESTORE_GRACE_MS = 60_000

const RequestSchema = z.object({ job: z.string().startsWith('j-'), attempt: z.int() })
const ResponseSchema = z.object({ isNeeded: z.boolean() })

export async function askIfNeeded(
  client: Pick<TransferClient, 'service'>,
  { requester, job, attempt }: { requester: PeerId; job: JobId; attempt: number },
  signal: AbortSignal
): Promise<boolean> {
  return ResponseSchema.parse(
    await sendLineRequest(client, { peer: requester, key: SERVICE_KEY, body: { job, attempt } }, signal)
  ).isNeeded
}

/**
 * The requester's side: returns the connection handler for this request, or undefined if `key` selects another kind of
 * request.
 */
export function admitNeededCheck(
  { interpreter, clock }: Pick<NodeParts, 'interpreter' | 'clock'>,
  key: string,
  from: PeerId
): ((connection: Duplex) => void) | undefined {
  if (key !== SERVICE_KEY) return undefined
  return lineRequestHandler((body) => {
    const { job, attempt } = RequestSchema.parse(body)
    return { isNeeded: isNeeded(interpreter.state.requester.jobs[job], attempt, from, clock.wallMs()) }
  })
}

function isNeeded(job: Job | undefined, attempt: number, peer: PeerId, nowAt: number): boolean {
  if (job === undefined || memberOf(job.gangs[attempt], peer) === undefined) return false
  if (job.state === JobState.ended) return job.awaitsFiles === true
  if (job.state !== JobState.running) return true
  const gang = gangOf(job)
  const replacedAt = job.attempt === attempt ? gang?.lost?.[peer]?.at : gang?.startedAt
  return nowAt < (replacedAt ?? Infinity) + RESTORE_GRACE_MS
}
