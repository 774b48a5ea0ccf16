/**
 * Raises the time limit of a running job (README, section 6.6). All members must agree. If one refuses, the others are
 * asked to return to the earlier term.
 */
import type { JobId, Signed, TermAnswer } from '../../messages/messages.ts'
import { type Gang, type GangMember, gangOf, type Job, memberOf, termOf } from '../job.ts'
import { JobState } from '../job-states.ts'
import { isPaid } from '../payment/accounts.ts'
import type { JobLive } from '../state.ts'
import type { Transition } from '../transition.ts'
import { memberTimeMs, sinceCommitMs } from './receipts.ts'

export type TermObstacle = 'not-started' | 'ending' | 'paid' | 'not-longer'

/** Why the members cannot be asked for this term. Undefined if they can. */
export function termObstacle(job: Job, termMs: number): TermObstacle | undefined {
  const gang = gangOf(job)
  if (job.stopAsked || job.finish !== undefined || job.result !== undefined) return 'ending'
  if (job.state !== JobState.running || gang === undefined) return 'not-started'
  if (gang.members.some(isPaid)) return 'paid'
  return termMs > termOf(job) ? undefined : 'not-longer'
}

export function extendTerm(transition: Transition, id: JobId, termMs: number): void {
  const job = transition.state.jobs[id]
  if (job === undefined || termObstacle(job, termMs) !== undefined) return
  transition.updateLive(id, { termRefusal: undefined })
  askForTerm(transition, job, termMs)
}

function askForTerm(transition: Transition, job: Job, termMs: number): void {
  const number = (gangOf(job)?.termAsk?.number ?? 0) + 1
  transition.record({ type: 'requester/termAsked', job: job.job, attempt: job.attempt, number, termMs })
  transition.startPhaseTimer(job.job)
  repeatTermAsk(transition, transition.job(job.job))
}

/** Asks the members that have not answered, also those that were added later, and settles the term once all have. */
export function repeatTermAsk(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (job.state !== JobState.running || gang?.termAsk === undefined) return
  const { number, termMs, isSettled } = gang.termAsk
  const silent = unansweredMembers(transition.live(job.job), gang)
  for (const member of silent) {
    const ask = { job: job.job, attempt: job.attempt, epoch: member.epoch, number }
    transition.send(member.peer, {
      type: 'termAsk',
      ...ask,
      termMs: Math.max(1, Math.ceil(memberTimeMs(member, termMs)))
    })
  }
  if (silent.length === 0 && isSettled !== true) settleTerm(transition, job, gang, termMs)
}

/** The members whose answer to the latest TermAsk is missing. One whose lease has ended will end the attempt. */
export function unansweredMembers({ termAnswers = {} }: JobLive, gang: Gang): GangMember[] {
  const needed = gang.members.filter(({ peer }) => peer === gang.driver || gang.lost?.[peer] === undefined)
  return needed.filter(({ peer, epoch }) => {
    const answer = termAnswers[peer]
    return answer?.epoch !== epoch || answer.number !== gang.termAsk?.number
  })
}

function settleTerm(transition: Transition, job: Job, gang: Gang, termMs: number): void {
  // A member may have used a term that another refused: until now, or for all of it if it is lost.
  const usedMs = gang.lost === undefined ? sinceCommitMs(gang, transition.at.wallMs) : Infinity
  const longestMs = Math.min(gang.terms.termMs, Math.max(termMs, usedMs))
  transition.record({ type: 'requester/termSettled', job: job.job, attempt: job.attempt, termMs, longestMs })
  transition.startPhaseTimer(job.job)
  if (termMs > termOf(job)) transition.emit(job, 'job:term-extended', { termMs })
}

export function onTermAnswer(transition: Transition, { from, body }: Signed<TermAnswer>): void {
  const job = transition.state.jobs[body.job]
  const gang = gangOf(job)
  const member = memberOf(gang, from)
  if (job?.state !== JobState.running || job.attempt !== body.attempt || member?.epoch !== body.epoch) return
  const { number, epoch, limit } = body
  if (gang?.termAsk?.number !== number) return
  const isRaise = gang.termAsk.termMs > termOf(job)
  if (limit !== undefined && isRaise) {
    const termRefusal = { peer: from, by: limit.by, longestMs: limit.longestMs + (member.addedMs ?? 0) }
    transition.updateLive(job.job, { termRefusal })
    transition.emit(job, 'job:term-refused', termRefusal)
    return askForTerm(transition, job, termOf(job))
  }
  const termAnswers = { ...transition.live(job.job).termAnswers, [from]: { epoch, number } }
  transition.updateLive(job.job, { termAnswers })
  if (unansweredMembers(transition.live(job.job), gang).length === 0) repeatTermAsk(transition, job)
}
