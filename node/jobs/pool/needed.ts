/** A pool's provider asks a requester whether it still needs the outputs and checkpoints of an attempt. */
import type { Duplex } from 'node:stream'
import * as z from 'zod'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { gangOf, type Job, memberOf } from '../../../protocol/requester/job.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { NodeParts } from '../running/parts.ts'
import { answering, ask } from '../tokens/check-in.ts'

const NEEDED = 'pool-needed'
/** By then, those who go on without a member have begun to fetch its checkpoints. */
const RESTORE_MS = 60_000

const QuestionSchema = z.object({ job: z.string().startsWith('j-'), attempt: z.int() })
const AnswerSchema = z.object({ isNeeded: z.boolean() })

export async function askIfNeeded(
  client: Pick<TransferClient, 'service'>,
  { requester, job, attempt }: { requester: PeerId; job: JobId; attempt: number },
  signal: AbortSignal
): Promise<boolean> {
  return AnswerSchema.parse(await ask(client, { peer: requester, key: NEEDED, body: { job, attempt } }, signal))
    .isNeeded
}

/** The requester's side. Undefined if the connection comes for something else. */
export function admitQuestion(
  { interpreter, clock }: Pick<NodeParts, 'interpreter' | 'clock'>,
  key: string,
  from: PeerId
): ((connection: Duplex) => void) | undefined {
  if (key !== NEEDED) return undefined
  return answering((body) => {
    const { job, attempt } = QuestionSchema.parse(body)
    return { isNeeded: isNeeded(interpreter.state.requester.jobs[job], attempt, from, clock.wallMs()) }
  })
}

function isNeeded(job: Job | undefined, attempt: number, peer: PeerId, nowAt: number): boolean {
  if (job === undefined || memberOf(job.gangs[attempt], peer) === undefined) return false
  if (job.state === JobState.ended) return job.awaitsFiles === true
  if (job.state !== JobState.running) return true
  const gang = gangOf(job)
  const replacedAt = job.attempt === attempt ? gang?.lost?.[peer]?.at : gang?.startedAt
  return nowAt < (replacedAt ?? Infinity) + RESTORE_MS
}
