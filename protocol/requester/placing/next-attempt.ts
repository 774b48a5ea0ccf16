/** Begins the next attempt of a job. */
import type { JobId } from '../../messages/messages.ts'
import { hasFailed } from '../apart.ts'
import { participants } from '../attempt.ts'
import type { Job } from '../job.ts'
import { restartsOf } from '../losses.ts'
import { chooseGang, choosePlan, excludedBids } from './plan.ts'
import { funnelOf } from '../state.ts'
import type { Transition } from '../transition.ts'
import { isSplit } from '../split.ts'
import { feasibleBids } from './answers.ts'
import { openOffer } from './offer.ts'

/** Uses the valid bids that are left from the last offer if they suffice, else sends a new offer (README section 5). */
export function nextAttempt(transition: Transition, id: JobId): void {
  const job = transition.job(id)
  // After a restart the bids are stale and include the lost provider. After a switch to fallback requirements
  // (`relaxed`) they are for the old requirements.
  if (restartsOf(job) > 0 || job.relaxed === job.attempt) return openOffer(transition, id)
  // The model was split across providers, but one that fits the whole model may have appeared.
  if (isSplit(job)) return openOffer(transition, id)
  // The bids that are left may need more members for a total of GPUs than new ones would.
  if (job.spec.needs.totalGpus !== undefined) return openOffer(transition, id)
  const bids = remainingBids(transition, job)
  const choice = bids.length >= job.spec.needs.nodes ? chooseGang(transition, job, bids) : undefined
  const isSmaller = choice !== undefined && choice.nodes < job.spec.needs.nodes
  if (choice?.ranked === undefined || choice.excludedByFailure > 0 || isSmaller) return openOffer(transition, id)
  const { ranked, nodes } = choice
  const funnel = { ...funnelOf(transition.live(id), bids.length, job.spec.needs), ...excludedBids(choice) }
  choosePlan(transition, id, job.attempt + 1, { ranked, nodes }, funnel)
}

/**
 * Bids that are still valid, from providers that have not failed the job or refused an Award. Providers that got an
 * Award in the failed attempt are included, because most of them were not at fault.
 */
function remainingBids(transition: Transition, job: Job): ReturnType<typeof feasibleBids> {
  const busy = new Set(participants(job).filter((peer) => transition.live(job.job).refused[peer] !== undefined))
  return feasibleBids(transition, job).filter(
    (row) => row.atMonoMs + row.bid.validMs > transition.at.monoMs && !hasFailed(job, row.peer) && !busy.has(row.peer)
  )
}
