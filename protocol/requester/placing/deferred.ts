/**
 * A job that waits for other jobs of its requester (README, section 5.6). The node decides when the wait is over,
 * because only it can read their results.
 */
import type { Command } from '../../inputs.ts'
import { outcomeOf } from '../../messages/make.ts'
import { EndCause, type JobId } from '../../messages/messages.ts'
import { endJob } from '../attempt.ts'
import type { Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { priceFields } from '../payment/prices.ts'
import { openOffer } from './offer.ts'
import type { Transition } from '../transition.ts'
import { totalField } from '../../fit/total.ts'

type CommandOf<T extends Command['type']> = Extract<Command, { type: T }>

export function isDeferred(job: Job | undefined): job is Job & Required<Pick<Job, 'waitsFor'>> {
  return job?.waitsFor !== undefined && job.state === JobState.waiting
}

/** Creates a job without offering it. The command may be repeated. */
export function deferJob(transition: Transition, { job: id, trace, spec, waitsFor }: CommandOf<'deferJob'>): void {
  if (transition.state.jobs[id] !== undefined) return
  transition.record({ type: 'requester/deferred', job: id, spec, trace, at: transition.at.wallMs, waitsFor })
  const job = transition.job(id)
  const { name, needs, dryRun } = spec
  transition.emit(job, 'job:submitted', {
    name,
    nodes: needs.nodes,
    dryRun,
    waitsFor,
    ...priceFields(job),
    ...totalField(needs)
  })
}

/** Offers the job with its final spec, which has the results of the other jobs. */
export function offerDeferred(transition: Transition, { job: id, spec }: CommandOf<'offerDeferred'>): void {
  const job = transition.state.jobs[id]
  if (!isDeferred(job)) return
  const { trace, submittedAt } = job
  transition.record({
    type: 'requester/submitted',
    job: id,
    spec,
    trace,
    at: submittedAt,
    readyAt: transition.at.wallMs
  })
  openOffer(transition, id)
}

export function refuseDeferred(transition: Transition, id: JobId, detail: string): void {
  if (isDeferred(transition.state.jobs[id])) endJob(transition, id, outcomeOf(EndCause.notStarted, detail))
}
