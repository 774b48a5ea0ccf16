/** Stops a job. */
import { EndCause, type JobId, type Reason } from '../../messages/messages.ts'
import { endJob, failAttempt, participants, release } from '../attempt.ts'
import { JobState } from '../job-states.ts'
import { outcomeOf } from '../../messages/make.ts'
import { gangOf, type Job } from '../job.ts'
import type { Transition } from '../transition.ts'

/**
 * Stops a job. If it has not yet committed to its providers, it ends at once. Otherwise the lead must respond first,
 * because the program may have started.
 * @param unpaid the reason, if it is this node that stops the job because it cannot pay
 */
export function stopJob(transition: Transition, id: JobId, unpaid?: Reason): void {
  const job = transition.state.jobs[id]
  if (job === undefined || job.state === JobState.ended || job.stopAsked) return
  const unpaidField = unpaid && { unpaid: unpaid.detail, ...(unpaid.reasonCode && { unpaidCode: unpaid.reasonCode }) }
  transition.record({ type: 'requester/stopAsked', job: id, ...unpaidField })
  transition.emit(job, 'job:stop-asked', { state: job.state, ...unpaidField })
  const outcome = outcomeOf(EndCause.stopped, 'stopped before it started')
  switch (job.state) {
    case JobState.waiting:
    case JobState.offered:
    case JobState.planned:
      return endJob(transition, id, outcome)
    case JobState.awarding:
      release(transition, job, participants(job), EndCause.stopped)
      return endJob(transition, id, outcome)
    case JobState.committing:
    case JobState.forming:
      return failAttempt(transition, id, { outcome, soft: [], hard: [], counted: false, settled: false })
    case JobState.running:
      repeatStop(transition, transition.job(id))
      return transition.startPhaseTimer(id)
    case JobState.withdrawing:
    case JobState.finishing:
    case JobState.fetching:
    case JobState.salvaging:
      return undefined
  }
}

/** Asks the lead (`driver`) again to stop the program. */
export function repeatStop(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (!job.stopAsked || gang === undefined) return
  release(transition, job, [gang.driver], EndCause.stopped)
  transition.scheduleRepeat(job.job)
}
