/** Restarts a job after a running attempt is lost (README, section 9.1). Fields call the lead `driver`. */
import { LOST_MS } from '../../limits.ts'
import { backoffMs } from '../../market/backoff.ts'
import {
  EndCause,
  LEAD_GIVEN_UP,
  type Members,
  type Outcome,
  type PeerId,
  type Signed,
  type Loss
} from '../../messages/messages.ts'
import { outcomeFields, retryAttempt } from '../attempt.ts'
import { endKey, type Gang, gangOf, type Job, memberOf } from '../job.ts'
import { JobState, nextJobState } from '../job-states.ts'
import { lostPeers, restartsOf } from '../losses.ts'
import type { Judged } from '../records.ts'
import type { Transition } from '../transition.ts'
import { isOriginal, isLossOf, isReturned } from '../../messages/roster.ts'
import { briefReason } from '../../messages/make.ts'
import { isOwnerStop } from '../../messages/owner-stop.ts'

/** The initial backoff exponent for restarts: 250 ms × 2² = at most 1 s. */
const FIRST_BACKOFF = 2

/** LeaseEnd causes that a member can only have received from the lead, after the program ended. */
const PROGRAM_END_CAUSES: ReadonlySet<EndCause> = new Set([
  EndCause.succeeded,
  EndCause.failed,
  EndCause.outOfMemory,
  EndCause.stopped,
  EndCause.termOver
])

/**
 * The lead reports that the attempt ended because of a loss. The other members end, and then the next attempt begins.
 */
export function loseAttempt(
  transition: Transition,
  job: Job,
  outcome: Outcome,
  judged: Judged,
  replaced: { replaced?: true } = {}
): void {
  const { job: id, attempt } = job
  const isForming = nextJobState(job.state, 'lose') === undefined
  if (isForming && nextJobState(job.state, 'finish') === undefined) return
  if (isForming) transition.record({ type: 'requester/finished', job: id, attempt, outcome })
  transition.record({
    type: 'requester/lost',
    job: id,
    attempt,
    outcome,
    again: true,
    at: transition.at.wallMs,
    ...replaced,
    ...judged
  })
  transition.emit(transition.job(id), 'job:attempt-lost', outcomeFields(outcome))
  transition.scheduleRepeat(id)
  restartWhenEnded(transition, transition.job(id))
}

/**
 * Starts the next attempt once all remaining members have ended their leases and can be leased again. If the lead went
 * silent, its program may already have finished, so members that may know this are waited for.
 */
export function restartWhenEnded(transition: Transition, job: Job, timeIsOver = false): void {
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.salvaging || job.again !== true) return
  const mustWait = awaitsMember(transition, job, gang) || mayHaveEnded(job, gang)
  if (mustWait && !timeIsOver) return
  const excluded = { ...job.excluded }
  for (const peer of lostPeers(gang).filter((each) => !isReturned(gang.lost?.[each]))) {
    if (isOwnerStop(gang.lost?.[peer])) continue
    const previous = excluded[peer] ?? { failures: 0, hard: false }
    excluded[peer] = { ...previous, failures: previous.failures + 1 }
  }
  const waitMs = backoffMs(restartsOf(job) + FIRST_BACKOFF, transition.at.rng)
  const { finish: failure, funnel } = job
  retryAttempt(transition, job.job, { failure, counted: false, restart: true, waitMs, funnel, excluded })
}

/**
 * Whether a member that was recently heard from has yet to end its lease. This includes a lead that is leaving or being
 * replaced: it already counts as lost, but the next attempt needs the checkpoint that it saves in its grace period.
 */
function awaitsMember(transition: Transition, job: Job, gang: Gang): boolean {
  const { heard } = transition.live(job.job)
  const isSaving = (peer: PeerId): boolean =>
    peer === gang.driver && !LEAD_GIVEN_UP.includes(gang.lost?.[peer]?.reasonCode)
  const lost = lostPeers(gang).filter((peer) => !isSaving(peer))
  return gang.members.some(({ peer }) => {
    if (lost.includes(peer) || job.ends[endKey(gang.attempt, peer)] !== undefined) return false
    return transition.at.monoMs - (heard[peer] ?? 0) <= LOST_MS
  })
}

/** Whether a member has heard from the lead that the program is over. */
export function hasSeenEnd(job: Job, gang: Gang): boolean {
  return gang.members.some(({ peer }) => {
    const cause = job.ends[endKey(gang.attempt, peer)]?.end.cause
    return (
      gang.lost?.[peer] === undefined &&
      cause !== undefined &&
      cause !== EndCause.outOfMemory &&
      PROGRAM_END_CAUSES.has(cause)
    )
  })
}

function mayHaveEnded(job: Job, gang: Gang): boolean {
  // The program succeeded just before a provider would have been replaced. Its Result is about to arrive.
  if (job.ends[endKey(gang.attempt, gang.driver)]?.end.cause === EndCause.succeeded) return true
  if (job.finish?.cause !== EndCause.driverLost) return false
  return gang.members.some(({ peer }) => {
    const cause = job.ends[endKey(gang.attempt, peer)]?.end.cause
    return peer !== gang.driver && cause !== undefined && PROGRAM_END_CAUSES.has(cause)
  })
}

/** Handles the lead's list of lost members, and echoes it as an acknowledgement. */
export function onMembers(transition: Transition, message: Signed<Members>): void {
  const { body, from } = message
  const job = transition.state.jobs[body.job]
  const gang = job?.gangs[body.attempt]
  if (job === undefined || gang?.driver !== from) return
  if (from !== transition.context.self) transition.send(from, body)
  if (job.attempt !== body.attempt || job.state === JobState.ended) return
  recordLosses(transition, job, gang, body.lost)
}

/** Marks newly lost members. The attempt continues. */
export function recordLosses(
  transition: Transition,
  job: Job,
  gang: Gang,
  losses: Loss[],
  replaced: { replaced?: true } = {}
): void {
  const lost = losses.filter((loss) => {
    const member = memberOf(gang, loss.peer)
    return member !== undefined && gang.lost?.[loss.peer] === undefined && isLossOf(loss, member.epoch)
  })
  if (lost.length === 0) return
  transition.record({
    type: 'requester/membersLost',
    job: job.job,
    attempt: gang.attempt,
    lost,
    at: transition.at.wallMs,
    ...replaced
  })
  const nodes = gang.commit?.maxNodes ?? gang.members.filter(isOriginal).length
  const updatedGang = transition.job(job.job).gangs[gang.attempt] ?? gang
  const left = gang.members.length - lostPeers(updatedGang).length
  for (const { peer, cause, ...why } of lost) {
    const name = memberOf(gang, peer)?.name
    transition.emit(job, isReturned(why) ? 'job:member-returned' : 'job:member-lost', {
      attempt: gang.attempt,
      peer,
      name,
      cause,
      ...briefReason(why),
      left,
      nodes
    })
  }
}

/** Sends Release to a member that was declared lost. It then bills only its signed usage. */
export function releaseIfLost(transition: Transition, job: Job, gang: Gang, peer: PeerId): boolean {
  if (gang.lost?.[peer] === undefined) return false
  const lostEpoch = gang.commit?.maxNodes && memberOf(gang, peer)?.epoch
  transition.send(peer, {
    type: 'release',
    job: job.job,
    attempt: job.attempt,
    cause: EndCause.released,
    ...(lostEpoch && { lostEpoch })
  })
  return true
}
