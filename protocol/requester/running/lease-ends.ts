/** Handles LeaseEnd messages at the requester. */
import { EndCause, type LeaseEnd, type AttemptRef, type Signed } from '../../messages/messages.ts'
import { pairOf } from '../apart.ts'
import { failAttempt, outcomeFields } from '../attempt.ts'
import { attemptOver, endUnrunnable, salvageWhenDone, takeLateOutputs } from './finishing.ts'
import { endKey, type Gang, gangOf, type Job } from '../job.ts'
import { JobState } from '../job-states.ts'
import { isFinalFault, isHardFailure } from '../outcome.ts'
import { outcomeOf, briefReason } from '../../messages/make.ts'
import { acknowledgeEnd, emitReceipt, journalEnd, sendAck, noteStart } from './receipts.ts'
import type { Transition } from '../transition.ts'

/**
 * Journals the end of a lease once. The acknowledgement carries this peer's countersignature on the receipt, or the
 * reason why it does not sign (README section 10).
 */
export function onLeaseEnd(transition: Transition, message: Signed<LeaseEnd>): void {
  const { body: end, from } = message
  const job = transition.state.jobs[end.job]
  const gang = job?.gangs[end.attempt]
  const member = gang?.members.find((one) => one.peer === from && one.epoch === end.epoch)
  if (job === undefined || gang === undefined || member === undefined) {
    sendAck(transition, from, end, undefined, end.receipt === undefined ? '' : 'this requester has no such lease')
    onLeadAnswer(transition, message)
    return
  }
  const existing = job.ends[endKey(end.attempt, from)]
  if (existing !== undefined) return acknowledgeEnd(transition, job, existing)
  const ended = journalEnd(transition, job, gang, member, end)
  transition.emit(job, 'job:lease-ended', {
    attempt: end.attempt,
    peer: from,
    epoch: end.epoch,
    cause: end.cause,
    ...briefReason(end)
  })
  emitReceipt(transition, job, ended)
  acknowledgeEnd(transition, job, ended)
  // A lead (`driver`) that has resigned sends neither Started nor Finish any more, so its receipt is taken as evidence
  // that the attempt started.
  if (gang.commit !== undefined && from === gang.driver && ended.pending) noteStart(transition, job, gang)
  if (job.attempt === end.attempt) applyLeaseEnd(transition, transition.job(job.job), gang, message)
}

/**
 * Handles any response of the lead (`driver`) to the Release of an abandoned attempt. After that, the attempt can no
 * longer start.
 */
export function onLeadAnswer(transition: Transition, { from, body }: Signed<AttemptRef>): void {
  const job = transition.state.jobs[body.job]
  if (job?.state !== JobState.withdrawing || body.attempt !== job.attempt || gangOf(job)?.driver !== from) return
  attemptOver(transition, job, outcomeOf(EndCause.released, ''))
}

/** Advances the job after one of its leases has ended. */
function applyLeaseEnd(transition: Transition, job: Job, gang: Gang, message: Signed<LeaseEnd>): void {
  const { body: end, from } = message
  const isLead = from === gang.driver
  switch (job.state) {
    case JobState.committing:
    case JobState.forming: {
      const pair = pairOf(job, end.attempt, { ...end, peer: from })
      const outcome = { ...outcomeOf(end.cause, end, from), ...(pair === undefined ? {} : { apart: end.apart }) }
      const hard = isHardFailure(end.cause) ? [from] : []
      const soft = pair === undefined ? [from] : []
      transition.emit(job, 'job:member-failed', outcomeFields(outcome))
      if (isFinalFault(end, job.spec)) return endUnrunnable(transition, job, outcome)
      return failAttempt(transition, job.job, { outcome, soft, hard, counted: true, settled: isLead })
    }
    case JobState.withdrawing:
      return onLeadAnswer(transition, message)
    case JobState.salvaging:
      return salvageWhenDone(transition, job.job)
    case JobState.ended:
      return takeLateOutputs(transition, job.job)
    default:
      return undefined
  }
}
