/** What a requester does when a provider that was busy calls it (README, section 5.1). */
import { RefusalCode } from '../../messages/messages.ts'
import type { MessageOf, PeerId } from '../../messages/messages.ts'
import { refusal } from '../../messages/make.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { restartsOf } from '../losses.ts'
import { ask, openOffer } from './offer.ts'
import { isRuledOut } from './plan.ts'
import type { Turn } from '../turn.ts'

/** Offers the job again to the provider that calls, or says that it needs none any more, so that the next one is called. */
export function onFree(turn: Turn, { from, body }: MessageOf<'free'>): void {
  const job = turn.state.jobs[body.job]
  if (job !== undefined && !job.stopAsked && !isRuledOut(job, from) && turn.allows(job, from)) {
    // A call that comes again finds a later attempt. So does one that crossed another call; then all are asked in a moment.
    if (job.state === JobState.waiting) return job.attempt === body.attempt ? offerAgain(turn, job, from) : undefined
    if (job.state === JobState.offered) return askAgain(turn, job, from)
    // Its answer to the Award is on its way.
    if (job.state === JobState.awarding && job.awards.includes(from)) return undefined
  }
  turn.send(from, refusal('free', body, { code: RefusalCode.superseded, field: 'job' }))
  // It was ruled out after the job began to wait, and may have been the only one worth waiting for.
  if (job?.state === JobState.waiting && !job.stopAsked && job.attempt === body.attempt) openOffer(turn, job.job)
}

/** The provider may have refused this very offer a moment ago. */
function askAgain(turn: Turn, job: Job, from: PeerId): void {
  const { asked, refused } = turn.live(job.job)
  const { [from]: _, ...others } = refused
  turn.updateLive(job.job, { asked: asked.filter((peer) => peer !== from), refused: others })
  ask(turn, turn.job(job.job), [from])
}

/**
 * A job of one provider asks only the one that calls: a call that everybody heard of would cost a large network more than it
 * is worth. Others need several at once, so they ask all.
 */
function offerAgain(turn: Turn, job: Job, from: PeerId): void {
  const isForOne = job.spec.needs.nodes === 1 && restartsOf(job) === 0
  if (!isForOne) {
    openOffer(turn, job.job)
    return ask(turn, turn.job(job.job), [from])
  }
  turn.record({ type: 'requester/offered', job: job.job, attempt: job.attempt + 1 })
  turn.emit(turn.job(job.job), 'job:offered', { topics: [], oneIn: 0, calledBy: from })
  ask(turn, turn.job(job.job), [from], { lookupDone: true, calledBy: from, publishedMonoMs: turn.at.monoMs })
  turn.scheduleRepeat(job.job)
}
