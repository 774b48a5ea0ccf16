/** The end of an attempt: another one follows, or the job ends. */
import { MAX_FAILED_ATTEMPTS } from '../limits.ts'
import { toString } from 'uint8arrays/to-string'
import { fromString } from 'uint8arrays/from-string'
import { backoffMs } from '../market/backoff.ts'
import type { Funnel } from '../market/funnel.ts'
import type { Digest, JobId, AttemptRef, Outcome, Output, PeerId, Result } from '../messages/messages.ts'
import { EndCause } from '../messages/messages.ts'
import type { PoolDemand } from '../messages/pool.ts'
import { withGiveUpReason } from './headway.ts'
import { type Exclusion, gangOf, type Job, memberOf, endKey, hasJoined } from './job.ts'
import { JobState } from './job-states.ts'
import { lastStarted } from './losses.ts'
import { briefReason, outcomeOf, reasonFrom } from '../messages/make.ts'
import { dropPackages, relax, relaxUnsolved, takeAlternative } from './relax.ts'
import type { Transition } from './transition.ts'
import { payingNeeds } from './payment/allowance.ts'
import { leaveQueues } from './queues.ts'
import { withUnpaidReason } from './outcome.ts'

/** How an attempt ended. `counted` is false if providers were merely busy, which does not use up a retry. */
export interface Retry {
  failure: Outcome | undefined
  counted: boolean
  /** The plan expired before it was confirmed. */
  replanned?: boolean
  /** The attempt had started and was lost. @default false */
  restart?: boolean
  /** The delay before the next attempt. Default: a random backoff that grows with the failures so far. */
  waitMs?: number
  funnel: Funnel
  excluded?: Record<PeerId, Exclusion>
  /** Providers that fit and were busy. */
  busy?: PeerId[]
  /** Sets the job's `lastBusy`. */
  busyAt?: number
}

/** Why an attempt failed, and which peers are blamed for it. */
export interface Failure {
  outcome: Outcome
  /** `soft`: peers that did not answer in time. `hard`: peers that cannot run the job. */
  soft: PeerId[]
  hard: PeerId[]
  counted: boolean
  /** Whether this attempt can no longer start: its lead has confirmed that, or there was no Commit. */
  settled: boolean
}

/** Writes the job's only terminal record. `result` is the accepted result, at most one in a job's life. */
export function endJob(
  transition: Transition,
  id: JobId,
  rawOutcome: Outcome,
  extras: { funnel?: Funnel; result?: Result; missing?: Output[]; awaitsFiles?: boolean } = {}
): void {
  const job = transition.job(id)
  const outcome = withGiveUpReason(transition, job, withUnpaidReason(job, rawOutcome))
  const funnel = extras.funnel ?? job.funnel
  const accepted = extras.result === undefined ? '' : resultDigest(transition, extras.result)
  const missing = extras.missing ?? []
  for (const pool of transition.live(id).demanded?.pools ?? []) transition.send(pool, demandOf(transition, job, 0))
  leaveQueues(transition, job)
  releaseNewcomers(transition, job)
  transition.record({
    type: 'requester/ended',
    job: id,
    attempt: job.attempt,
    outcome,
    accepted,
    missing,
    ...(extras.awaitsFiles === true ? { awaitsFiles: true } : {}),
    funnel,
    at: transition.at.wallMs
  })
  if (extras.result !== undefined) transition.emit(job, 'job:result', { digest: accepted, missing: missing.length })
  transition.emit(job, 'job:ended', {
    ...outcomeFields(outcome),
    dryRun: job.spec.dryRun,
    attempts: job.attempt,
    funnel
  })
}

/** The attempt is over. Another one follows after a pause, unless the job was stopped or has failed too often. */
export function retryAttempt(transition: Transition, id: JobId, retry: Retry): void {
  const job = transition.job(id)
  if (job.stopAsked)
    return endJob(transition, id, outcomeOf(EndCause.stopped, stoppedDetail(job)), { funnel: retry.funnel })
  const failures = (retry.restart === true ? 0 : job.failures) + (retry.counted ? 1 : 0)
  const waitMs = retry.waitMs ?? backoffMs(failures, transition.at.rng)
  const { failure, counted, funnel } = retry
  if (failure !== undefined) {
    // If two members could not connect, the detail already names them.
    const failedName = failure.apart ? '' : nameOf(job, failure.peer)
    const restartField = retry.restart === true ? { restart: true } : {}
    transition.emit(job, 'job:attempt-failed', {
      ...outcomeFields(failure),
      failedName,
      counted,
      waitMs,
      ...restartField
    })
  }
  const excluded = retry.excluded ?? job.excluded
  transition.record({
    type: 'requester/failed',
    job: id,
    attempt: job.attempt,
    failure,
    counted,
    replanned: retry.replanned === true,
    ...(retry.restart === true ? { restart: true as const } : {}),
    excluded,
    waitMs,
    funnel,
    ...(retry.busyAt !== undefined && { busyAt: retry.busyAt }),
    ...(retry.busy === undefined ? {} : { busy: retry.busy })
  })
  if (failure?.cause === EndCause.environmentFailed && dropPackages(transition, id, failure.detail)) return
  if (relaxUnsolved(transition, id, failure) || failures < MAX_FAILED_ATTEMPTS) return
  const last = transition.job(id).lastFailure ?? outcomeOf(EndCause.noProvider, '')
  if (relax(transition, id, last.detail, funnel)) return
  const lostToOtherJobs = failure === undefined || failure.cause === EndCause.noProvider
  if (!lostToOtherJobs && takeAlternative(transition, id, last.detail, funnel)) return
  // A job that ran but could not restart ends with the cause of its original loss.
  const origin = job.loss ?? last
  const { reasonCode: _code, diagnosis: _diagnosis, ...rest } = last
  const detail = `${failuresText(job, failures)}, the last: ${last.detail}`
  endJob(transition, id, { ...rest, cause: origin.cause, peer: origin.peer, ...reasonFrom({ ...origin, detail }) })
}

function failuresText(job: Job, failures: number): string {
  const { loss } = job
  return loss === undefined
    ? `${failures} attempts failed`
    : `${loss.detail}; ${job.attempt - lastStarted(job)} restart attempts failed`
}

function stoppedDetail(job: Job): string {
  return job.loss === undefined && job.again !== true ? 'stopped before it started' : 'stopped before it restarted'
}

/**
 * Abandons an attempt and sends Release to all its participants. If it was committed and may still start, the lead must
 * respond first (README section 5).
 */
export function failAttempt(transition: Transition, id: JobId, failure: Failure): void {
  const job = transition.job(id)
  release(transition, job, participants(job), job.stopAsked ? EndCause.stopped : EndCause.released)
  const excluded = exclude(job, failure)
  const { outcome, counted } = failure
  const committed = job.state === JobState.committing || job.state === JobState.forming
  if (!committed || failure.settled)
    return retryAttempt(transition, id, { failure: outcome, counted, excluded, funnel: job.funnel })
  transition.record({ type: 'requester/withdrawn', job: id, attempt: job.attempt, failure: outcome, counted, excluded })
  transition.emit(job, 'job:withdrawing', outcomeFields(outcome))
  transition.scheduleRepeat(id)
}

/** Retransmits Release to the lead of an abandoned attempt. */
export function repeatWithdrawal(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang !== undefined) release(transition, job, [gang.driver], job.stopAsked ? EndCause.stopped : EndCause.released)
  transition.scheduleRepeat(job.job)
}

export function release(transition: Transition, { job, attempt }: AttemptRef, peers: PeerId[], cause: EndCause): void {
  for (const peer of peers) transition.send(peer, { type: 'release', job, attempt, cause })
}

/** The message that tells a pool how many providers the job needs. */
export function demandOf(transition: Transition, jobState: Job, providers: number): PoolDemand {
  const { job, attempt, trace } = jobState
  return { type: 'poolDemand', job, attempt, trace, needs: payingNeeds(transition, jobState), providers, expiring: [] }
}

/** All peers that were sent an Award (a request to reserve units) in this attempt, and its members. */
export function participants(job: Job): PeerId[] {
  return [...new Set([...job.awards, ...(gangOf(job)?.members.map((member) => member.peer) ?? [])])]
}

/** The name of a member of the current attempt. Empty for other peers. */
export function nameOf(job: Job, peer: PeerId | undefined): string {
  return memberOf(gangOf(job), peer)?.name ?? ''
}

/** The fields of an outcome in the event log. */
export function outcomeFields(outcome: Outcome): Record<string, unknown> {
  return {
    cause: outcome.cause,
    exitCode: outcome.exitCode,
    signal: outcome.signal,
    failedPeer: outcome.peer,
    ...briefReason(outcome)
  }
}

function exclude(job: Job, { soft, hard }: Failure): Record<PeerId, Exclusion> {
  const excluded = { ...job.excluded }
  for (const peer of new Set([...soft, ...hard])) {
    const previous = excluded[peer] ?? { failures: 0, hard: false }
    excluded[peer] = { failures: previous.failures + 1, hard: previous.hard || hard.includes(peer) }
  }
  return excluded
}

function resultDigest(transition: Transition, result: Result): Digest {
  const parts = [result.log.sha256, ...result.outputs.map((output) => `${output.peer} ${output.blob.sha256}`).sort()]
  return toString(transition.context.hash(fromString(parts.join('\n'))), 'hex')
}

/** Releases the members that were still joining at the end. The lead may never have learned of them. */
function releaseNewcomers(transition: Transition, job: Job): void {
  const peers =
    gangOf(job)
      ?.members.filter((member) => !hasJoined(member))
      .map(({ peer }) => peer) ?? []
  release(
    transition,
    job,
    peers.filter((peer) => !(endKey(job.attempt, peer) in job.ends)),
    EndCause.released
  )
}
