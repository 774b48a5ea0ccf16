/** Begins the next attempt of a job. */
import type { JobId } from '../../messages/messages.ts'
import { hasFailed } from '../apart.ts'
import { participants } from '../attempt.ts'
import type { Job } from '../job.ts'
import { restartsOf } from '../losses.ts'
import { feasibleBids, openOffer } from './offer.ts'
import { chooseGang, choosePlan, excludedBids } from './plan.ts'
import { funnelOf } from '../state.ts'
import type { Turn } from '../turn.ts'
import { isSplit } from '../split.ts'

/** Uses the valid bids that are left from the last offer if they suffice, else sends a new offer (README section 5). */
export function nextAttempt(turn: Turn, id: JobId): void {
  const job = turn.job(id)
  // After a restart the bids are stale and include the lost provider. After a fallback they are for other requirements.
  if (restartsOf(job) > 0 || job.relaxed === job.attempt) return openOffer(turn, id)
  // A provider that fits the whole model may have appeared.
  if (isSplit(job)) return openOffer(turn, id)
  const bids = remainingBids(turn, job)
  const choice = bids.length >= job.spec.needs.nodes ? chooseGang(turn, job, bids) : undefined
  const isSmaller = choice !== undefined && choice.nodes < job.spec.needs.nodes
  if (choice?.ranked === undefined || choice.excludedByFailure > 0 || isSmaller) return openOffer(turn, id)
  const { ranked, nodes } = choice
  const funnel = { ...funnelOf(turn.live(id), bids.length, job.spec.needs), ...excludedBids(choice) }
  choosePlan(turn, id, job.attempt + 1, { ranked, nodes }, funnel)
}

/**
 * Bids that are still valid, of providers that have not failed the job or refused an Award. Those that got an Award
 * count again, because most of them did nothing wrong.
 */
function remainingBids(turn: Turn, job: Job): ReturnType<typeof feasibleBids> {
  const busy = new Set(participants(job).filter((peer) => turn.live(job.job).refused[peer] !== undefined))
  return feasibleBids(turn, job).filter(
    (row) => row.atMonoMs + row.bid.validMs > turn.at.monoMs && !hasFailed(job, row.peer) && !busy.has(row.peer)
  )
}
