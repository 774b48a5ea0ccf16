/** A job's time limit, which its providers may shorten if it is the default, and whose limit that is. */
import { DEFAULT_TERM_MS } from '../../../protocol/limits.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { Limits } from '../../../protocol/network/members/roll.ts'
import { audienceOf } from '../../../protocol/requester/audience.ts'
import { gangOf, type Job, termOf } from '../../../protocol/requester/job.ts'
import { type RequesterState, rulesOf } from '../../../protocol/requester/state.ts'
import type { JobView } from '../job.ts'

export type TimeLimit = Pick<JobView, 'maxTimeMs' | 'maxTimeBy'>

/** Until providers are chosen, the network's limit is assumed, unless only the user's own machines are allowed. */
export function expectedTimeLimit(
  { contacts }: RequesterState,
  { termMs, audience }: { termMs: number; audience: readonly PeerId[] | undefined },
  limits: Limits | undefined
): TimeLimit {
  const limitMs = limits?.maxTimeMs ?? 'none'
  const isShortened = termMs === DEFAULT_TERM_MS && limitMs !== 'none' && limitMs < termMs
  if (!isShortened || audience?.every((peer) => contacts.mine.includes(peer)) === true) return { maxTimeMs: termMs }
  return { maxTimeMs: limitMs, maxTimeBy: 'network' }
}

export function timeLimitOf(state: RequesterState, job: Job, limits: Limits | undefined): TimeLimit {
  const maxTimeMs = termOf(job)
  if (limits !== undefined && gangOf(job) === undefined) {
    const audience = audienceOf(state.contacts, rulesOf(state, job))
    return expectedTimeLimit(state, { termMs: maxTimeMs, audience }, limits)
  }
  if (maxTimeMs >= job.spec.needs.termMs) return { maxTimeMs }
  return { maxTimeMs, maxTimeBy: maxTimeMs === limits?.maxTimeMs ? 'network' : 'provider' }
}
