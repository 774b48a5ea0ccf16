/**
 * Handles the Free message, by which a previously busy provider announces that it has reserved units for a queued job
 * (README, section 5.1).
 */
import { RefusalCode } from '../../messages/messages.ts'
import type { MessageOf, PeerId } from '../../messages/messages.ts'
import { refusal } from '../../messages/make.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { restartsOf } from '../losses.ts'
import { sendOfferTo, openOffer } from './offer.ts'
import { isRuledOut } from './plan.ts'
import type { Transition } from '../transition.ts'
import { isSplit } from '../split.ts'
import { unparkCalledGang, takeCallOfSearch } from './parking.ts'
import { maySpanNodes } from '../../fit/total.ts'

/** Offers the job to the sender again, or declines so that it can notify the next requester. */
export function onFree(transition: Transition, { from, body }: MessageOf<'free'>): void {
  const job = transition.state.jobs[body.job]
  // A job that waits for other jobs has not been offered yet, so no provider may start it.
  if (job?.waitsFor !== undefined) return
  if (job !== undefined && !job.stopAsked && !isRuledOut(job, from) && transition.allows(job, from)) {
    if (job.state === JobState.waiting) {
      // Other Frees are duplicates, or raced with another one, in which case the sender is asked again shortly.
      const isCurrent = takeCallOfSearch(transition, job, from, body.attempt) || job.attempt === body.attempt
      return isCurrent ? offerAgain(transition, job, from) : undefined
    }
    if (job.state === JobState.offered) return askAgain(transition, job, from)
    // The provider's response to the Award is still pending.
    if (job.state === JobState.awarding && job.awards.includes(from)) return undefined
  }
  // The job's model is being offered as a split across providers. If that fails, the job is offered again unsplit at
  // once, and must keep its queue position.
  if (job?.state === JobState.offered && isSplit(job)) return
  transition.send(from, refusal('free', body, { code: RefusalCode.superseded, field: 'job' }))
  // The provider was ruled out while the job waited, and may have been the only one worth waiting for.
  if (job?.state === JobState.waiting && !job.stopAsked && job.attempt === body.attempt) openOffer(transition, job.job)
}

/** Resends the offer to a provider, which may have refused it a moment ago. */
function askAgain(transition: Transition, job: Job, from: PeerId): void {
  const { asked, refused } = transition.live(job.job)
  const { [from]: _, ...others } = refused
  transition.updateLive(job.job, { asked: asked.filter((peer) => peer !== from), refused: others })
  sendOfferTo(transition, transition.job(job.job), [from])
}

/**
 * A single-node job asks only the sender of Free, because gossiping an offer each time would be too costly in a large
 * network. A multi-node job needs several providers at once, so it also asks the others.
 */
function offerAgain(transition: Transition, job: Job, from: PeerId): void {
  const asksOnlySender = !maySpanNodes(job.spec.needs) && restartsOf(job) === 0
  if (!asksOnlySender) {
    unparkCalledGang(transition, job)
    openOffer(transition, job.job, isSplit(job))
    return sendOfferTo(transition, transition.job(job.job), [from])
  }
  transition.record({ type: 'requester/offered', job: job.job, attempt: job.attempt + 1 })
  transition.emit(transition.job(job.job), 'job:offered', { topics: [], oneIn: 0, calledBy: from })
  sendOfferTo(transition, transition.job(job.job), [from], {
    lookupDone: true,
    calledBy: from,
    publishedMonoMs: transition.at.monoMs
  })
  transition.scheduleRepeat(job.job)
}
