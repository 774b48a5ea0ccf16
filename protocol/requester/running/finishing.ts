/**
 * Handles the end of a job: the lead's Finish and Result messages, and the loss of the lead. Fields call the lead
 * `driver`. If the lead is lost, the requester salvages the outputs of the other members.
 */
import { FINISH_ASK_MS, LOST_MS, MAX_FETCHES, SALVAGE_MS, WATCH_EVERY_MS } from '../../limits.ts'
import {
  type Finish,
  type JobId,
  type Outcome,
  type Output,
  type PeerId,
  type Reason,
  type Refusal,
  type Result,
  type Signed,
  ReasonCode
} from '../../messages/messages.ts'
import { EndCause } from '../../messages/messages.ts'
import type { Report } from '../../inputs.ts'
import { pairOf } from '../apart.ts'
import { endJob, failAttempt, outcomeFields, participants, release, retryAttempt } from '../attempt.ts'
import type { Judged } from '../records.ts'
import { restartWhenEnded, loseAttempt } from './recovery.ts'
import { judgeLoss } from '../headway.ts'
import { endKey, type Gang, gangOf, type Job, isFullMember } from '../job.ts'
import { JobState, nextJobState } from '../job-states.ts'
import { endsAttemptOnly, isFinalFault, isHardFailure, neverStarted, withUnpaidReason } from '../outcome.ts'
import { outcomeOf } from '../../messages/make.ts'
import { takeLastReport } from './progress.ts'
import { noteStart } from './receipts.ts'
import type { Transition } from '../transition.ts'
import { checkedOutcome, takeResultSync } from './sync.ts'
import { isReturned } from '../../messages/roster.ts'
import { hasNewLead } from './amendment.ts'
import { awaitsDownload, poolOfSilentLead } from './unreachable.ts'
import { takeScalarSummary } from './scalars.ts'
import { formerOutputs } from '../losses.ts'

/** States in which an attempt may end without ending its job. */
const FORMING_STATES: readonly JobState[] = [JobState.committing, JobState.forming, JobState.withdrawing]

/**
 * Handles Finish, by which the lead reports that the attempt is over. Usually the acknowledgement of the lead's
 * LeaseEnd or Result serves as the response. An attempt that never started has no Result, so it is acknowledged here
 * with ResultAck.
 */
export function onFinish(transition: Transition, message: Signed<Finish>): void {
  const { body: finish, from } = message
  const job = transition.state.jobs[finish.job]
  const gang = job?.gangs[finish.attempt]
  if (job === undefined || gang?.driver !== from) return
  // A dataset may fail before the start, which is final, or after it, in which case a Result follows.
  const isFinal = isFinalFault(finish.outcome, job.spec)
  if ((isFinal && gang.startedAt === undefined) || neverStarted(finish.outcome))
    acknowledge(transition, finish.job, finish.attempt, [from])
  else noteStart(transition, job, gang)
  if (job.attempt !== finish.attempt || job.state === JobState.ended) return
  transition.markHeard(job.job, [from])
  // The lead is still collecting outputs. It only counts as lost if it falls silent.
  if (job.state === JobState.finishing) return transition.startPhaseTimer(job.job)
  // Check this first: if this peer missed the start, the attempt may have lapsed for that reason, and the job should
  // resume from its storage.
  const { again, judged } = judgeLoss(transition, transition.job(job.job), finish.outcome)
  if (again) return loseAttempt(transition, transition.job(job.job), finish.outcome, judged)
  if (FORMING_STATES.includes(job.state)) {
    if (isFinal) return endUnrunnable(transition, job, finish.outcome)
    if (endsAttemptOnly(finish.outcome) || finish.outcome.cause === EndCause.dataFailed)
      return attemptOver(transition, job, finish.outcome)
  }
  if (nextJobState(job.state, 'finish') === undefined) return
  transition.record({
    type: 'requester/finished',
    job: job.job,
    attempt: job.attempt,
    outcome: finish.outcome,
    ...judged
  })
  transition.emit(job, 'job:finishing', outcomeFields(withUnpaidReason(job, finish.outcome)))
  transition.timer(FINISH_ASK_MS, job.job, 'repeat')
}

/** Handles the Result from the lead, or from the member that holds the backup copy if the lead is silent. */
export function onResult(transition: Transition, message: Signed<Result>): void {
  const { body: result, from } = message
  const job = transition.state.jobs[result.job]
  const gang = job?.gangs[result.attempt]
  // Acknowledge but ignore the Result of a lead that was replaced.
  if (hasNewLead(gang) && from !== gang?.driver && gang?.lost?.[from] !== undefined)
    return acknowledge(transition, result.job, result.attempt, [from])
  if (job === undefined || gang === undefined || !gang.delegates.includes(from)) return
  if (from === gang.driver && !neverStarted(result.outcome)) noteStart(transition, job, gang)
  if (isLateResult(job, gang, message)) {
    // Merge in the salvaged outputs, which may be from members that the lead had lost.
    const { outputs = [], holders = [] } = job.result ?? {}
    const merged = { ...result, outputs: [...result.outputs, ...outputs], holders: [...result.holders, ...holders] }
    const sanitized = { ...merged, ...restrictToMembers(job, merged) }
    transition.record({ type: 'requester/resultCame', job: job.job, attempt: job.attempt, result: sanitized })
  }
  if (transition.job(job.job).awaitsFiles === true && job.attempt === result.attempt)
    return fetchResult(transition, transition.job(job.job))
  if (job.state === JobState.ended || job.attempt !== result.attempt)
    return acknowledge(transition, result.job, result.attempt, [from])
  if (from !== gang.driver && !trustsCopy(transition, job, gang, result.outcome)) return
  const { again, judged } = judgeLoss(transition, transition.job(job.job), result.outcome)
  if (again) {
    acknowledge(transition, result.job, result.attempt, [from])
    return loseAttempt(transition, transition.job(job.job), result.outcome, judged)
  }
  // A stopped job has no next attempt, so it keeps this result even though it missed the attempt's start.
  if (endsAttemptOnly(result.outcome) && FORMING_STATES.includes(job.state) && !job.stopAsked) {
    acknowledge(transition, result.job, result.attempt, [from])
    return attemptOver(transition, job, result.outcome)
  }
  // If Finish already reported this end, evaluating it again would count the loss twice.
  takeResult(transition, job, result, job.finish === undefined ? judged : {})
}

/** Whether this is the Result of a lead that was lost when the job ended, and has since returned. */
function isLateResult(job: Job, gang: Gang, { from, body }: Signed<Result>): boolean {
  const hasLeadResult = job.result?.holders.includes(gang.driver) === true
  const endedWithoutLeadResult = job.state === JobState.ended && job.attempt === body.attempt && !hasLeadResult
  return endedWithoutLeadResult && from === gang.driver && !neverStarted(body.outcome)
}

/**
 * A download of the result has ended. Missing files are retried once quickly, then every minute, which gives a host
 * time to reboot.
 */
export function onResultFetched(transition: Transition, report: Extract<Report, { type: 'resultFetched' }>): void {
  const job = transition.state.jobs[report.job]
  if (job?.attempt !== report.attempt) return
  const { removedHolders = [] } = transition.live(job.job)
  const shouldRetry = hasSource(job, report.missing, removedHolders) && report.isFinal !== true
  if (job.awaitsFiles === true && !shouldRetry) {
    transition.record({ type: 'requester/filesCame', job: job.job, attempt: job.attempt, missing: report.missing })
    acknowledgeResult(transition, transition.job(job.job))
    return takeLateOutputs(transition, job.job)
  }
  if (job.state !== JobState.fetching) return
  const gang = gangOf(job)
  if (shouldRetry && gang?.terms.unattended === true) {
    askStatus(transition, job)
    if (awaitsDownload(transition, job, gang)) return
  }
  const { fetches } = transition.live(job.job)
  if (shouldRetry && fetches + 1 < MAX_FETCHES) {
    if (fetches === 0) return transition.scheduleRepeat(job.job, true)
    transition.emit(job, 'job:result-awaited', { names: report.missing.map(({ name }) => name) })
    return transition.updateLive(job.job, { fetches: fetches + 1 })
  }
  acceptResult(transition, job, report.missing, shouldRetry)
}

/** Whether a provider that is still in the network may have any of these outputs. */
export function hasSource({ result }: Job, outputs: readonly Output[], removed: readonly PeerId[]): boolean {
  return outputs.some(({ peer }) => [peer, ...(result?.holders ?? [])].some((source) => !removed.includes(source)))
}

/**
 * Accepts the result with the files downloaded so far. The same record ends the job, so this happens once (invariant I6
 * in protocol/README.md).
 * @param awaitsFiles withholds the acknowledgement, so that providers keep the missing files and resend the Result
 */
export function acceptResult(transition: Transition, job: Job, missing: Output[], awaitsFiles = false): void {
  if (job.result === undefined || gangOf(job) === undefined) return
  endJob(transition, job.job, checkedOutcome(job, job.result, missing), { result: job.result, missing, awaitsFiles })
  if (!awaitsFiles) acknowledgeResult(transition, job)
  takeLateOutputs(transition, job.job)
}

/** Adds to a failed job's result the outputs of members that came back too late for it. The lead sends its own Result. */
export function takeLateOutputs(transition: Transition, id: JobId): void {
  const job = transition.job(id)
  const gang = gangOf(job)
  const { outcome, attempt } = job
  if (gang === undefined || outcome === undefined || outcome.cause === EndCause.succeeded) return
  // A download in progress would not get them. Its end calls this again.
  if (job.awaitsFiles === true || (job.result === undefined && job.again === true)) return
  const log = { sha256: '', sizeBytes: 0 }
  const { result = { type: 'result', job: id, attempt, outcome, outputs: [], log, holders: [] } } = job
  const late = salvagedOutputs(job, gang).filter(({ peer }) => peer !== gang.driver && !isReturned(gang.lost?.[peer]))
  const { outputs } = restrictToMembers(job, { ...result, outputs: [...result.outputs, ...late] })
  if (outputs.every(({ peer }) => result.outputs.some((known) => known.peer === peer))) return
  transition.record({ type: 'requester/resultCame', job: id, attempt, result: { ...result, outputs } })
  fetchResult(transition, transition.job(id))
}

function acknowledgeResult(transition: Transition, job: Job): void {
  const driver = gangOf(job)?.driver
  if (job.result === undefined || driver === undefined) return
  acknowledge(transition, job.job, job.attempt, [...new Set([driver, ...job.result.holders])])
}

/** Requests the files of the result. Idempotent, so it is also used for repeats and after a restart. */
export function fetchResult(transition: Transition, job: Job): void {
  if (job.result === undefined) return
  const { outputs, log, holders } = job.result
  transition.effects.push({ type: 'fetchResult', job: job.job, attempt: job.attempt, outputs, log, holders })
}

/** No download report arrived in time. The files are requested again for as long as providers retain results. */
export function onFetchTimeout(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  const since = gang?.committedAt ?? job.submittedAt
  if (transition.at.wallMs - since > (gang?.terms.retentionMs ?? 0) + job.spec.needs.termMs) {
    return acceptResult(transition, job, job.result?.outputs ?? [])
  }
  fetchResult(transition, job)
  transition.startPhaseTimer(job.job)
}

/** The lead is lost. The other members stop; then their outputs are collected, or another attempt follows. */
export function loseLead(transition: Transition, id: JobId, cause: EndCause, detail: string, isSilent = false): void {
  const reasonCode = isSilent ? ReasonCode.leadSilent : ReasonCode.leadLost
  giveUpLead(transition, id, cause, { detail: `the lead: ${detail}`, reasonCode })
}

/** Like `loseLead`, with the outcome's whole reason. */
export function giveUpLead(transition: Transition, id: JobId, cause: EndCause, why: Reason): void {
  const job = transition.job(id)
  const gang = gangOf(job)
  if (gang === undefined || nextJobState(job.state, 'lose') === undefined) return
  const endCause = job.stopAsked ? EndCause.stopped : cause
  const knownOutcome =
    job.finish?.cause === EndCause.succeeded ? undefined : (job.finish ?? transition.live(id).inspection?.outcome)
  const outcome = knownOutcome ?? {
    ...outcomeOf(endCause, why, gang.driver),
    exitCode: job.finish?.exitCode ?? 0
  }
  // A program that succeeded is not run again, even if its outputs are lost.
  const verdict = judgeLoss(transition, job, outcome)
  const again = job.finish?.cause !== EndCause.succeeded && verdict.again
  const recordFields = { job: id, attempt: job.attempt, outcome, ...(job.finish === undefined ? verdict.judged : {}) }
  transition.record({ type: 'requester/lost', ...recordFields, ...(again ? { again, at: transition.at.wallMs } : {}) })
  transition.emit(job, 'job:driver-lost', { ...outcomeFields(outcome), again })
  repeatSalvage(transition, transition.job(id))
  salvageWhenDone(transition, id)
}

/** Sends Release to every member that has not ended, and asks whether anybody has the result. */
export function repeatSalvage(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined) return
  release(transition, job, unendedMembers(job, gang), EndCause.driverLost)
  askStatus(transition, job)
  transition.scheduleRepeat(job.job)
}

/**
 * Builds a result from the surviving members' outputs, once they have all ended or time is up. If one of them saw the
 * program end, it may have or still get a copy of the real Result, so the full timeout is used.
 */
export function salvageWhenDone(transition: Transition, id: JobId, timeIsOver = false): void {
  const job = transition.job(id)
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.salvaging) return
  if (job.again === true) return restartWhenEnded(transition, job, timeIsOver)
  if (!timeIsOver && unendedMembers(job, gang).length > 0 && !allEndedForLeadLoss(job, gang)) return
  if (timeIsOver && isMemberSaving(transition, job, gang)) return transition.timer(WATCH_EVERY_MS, id, 'phase')
  const outcome = job.finish ?? outcomeOf(EndCause.driverLost, '', gang.driver)
  const outputs = salvagedOutputs(job, gang)
  if (outputs.length === 0) return endJob(transition, id, outcome)
  const holders = outputs.map((output) => output.peer)
  const log = { sha256: '', sizeBytes: 0 }
  takeResult(transition, job, { type: 'result', job: id, attempt: job.attempt, outcome, outputs, log, holders })
}

/** Whether a member that still responds may be in a grace period that outlasts the usual timeout. */
function isMemberSaving(transition: Transition, job: Job, gang: Gang): boolean {
  const { graceMs } = gang.terms
  const { heard, enteredMonoMs } = transition.live(job.job)
  const { monoMs } = transition.at
  if (graceMs === undefined || monoMs - enteredMonoMs >= SALVAGE_MS + graceMs) return false
  return unendedMembers(job, gang).some((peer) => monoMs - (heard[peer] ?? -Infinity) <= LOST_MS)
}

/**
 * Asks the lead, and the member that holds the backup copy of the result, for the state of the attempt. That member is
 * the next one in `delegates` that is not lost.
 */
export function askStatus(transition: Transition, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined) return
  const isAvailable = (peer: PeerId): boolean => peer !== transition.context.self && gang.lost?.[peer] === undefined
  const holder = gang.delegates.find((peer) => peer !== gang.driver && isAvailable(peer))
  for (const peer of [gang.driver, ...(holder === undefined ? [] : [holder])])
    transition.send(peer, { type: 'statusAsk', job: job.job, attempt: job.attempt })
  const pool = poolOfSilentLead(transition, job)
  if (pool !== undefined)
    transition.send(pool, { type: 'statusAsk', job: job.job, attempt: job.attempt, poolProvider: gang.driver })
}

/** A pool reports that the lead no longer exists. Before the start and after the Result, the usual timeouts then apply. */
export function onLeadGone(transition: Transition, job: Job, { from, body }: Signed<Refusal>): void {
  if (body.attempt !== job.attempt || from !== poolOfSilentLead(transition, job)) return
  transition.updateLive(job.job, { leadGoneAttempt: job.attempt })
  loseLead(transition, job.job, EndCause.driverLost, 'its pool reports that it no longer exists')
}

/** Sends StatusAsk, and retries until there is a response. */
export function repeatStatus(transition: Transition, job: Job): void {
  askStatus(transition, job)
  transition.scheduleRepeat(job.job)
}

/** The lead has confirmed that the attempt is not running and will not start. */
export function attemptOver(transition: Transition, job: Job, outcome: Outcome): void {
  const hard = outcome.peer !== '' && isHardFailure(outcome.cause) ? [outcome.peer] : []
  const isConnectionFailure = pairOf(job, job.attempt, outcome) !== undefined
  const soft = outcome.peer !== '' && hard.length === 0 && !isConnectionFailure ? [outcome.peer] : []
  if (job.state === JobState.committing || job.state === JobState.forming) {
    return failAttempt(transition, job.job, { outcome, soft, hard, counted: true, settled: true })
  }
  // The failure was already counted when the attempt was abandoned.
  if (job.state === JobState.withdrawing)
    retryAttempt(transition, job.job, { failure: job.lastFailure, counted: false, funnel: job.funnel })
}

/** Releases all members and ends a job whose packages, image or data cannot work on any provider. */
export function endUnrunnable(transition: Transition, job: Job, outcome: Outcome): void {
  release(transition, job, participants(job), job.stopAsked ? EndCause.stopped : EndCause.released)
  endJob(transition, job.job, job.stopAsked ? outcomeOf(EndCause.stopped, 'stopped before it started') : outcome)
}

function takeResult(transition: Transition, job: Job, result: Result, judged: Judged = {}): void {
  if (nextJobState(job.state, 'result') === undefined) return
  const { scalars: _, ...sanitized } = { ...result, ...restrictToMembers(job, result) }
  takeLastReport(transition, job, result)
  takeScalarSummary(transition, job, result)
  takeResultSync(transition, job, result)
  if (job.finish === undefined)
    transition.emit(job, 'job:finishing', outcomeFields(withUnpaidReason(job, result.outcome)))
  transition.record({ type: 'requester/resulted', job: job.job, attempt: job.attempt, result: sanitized, ...judged })
  fetchResult(transition, transition.job(job.job))
}

/** Keeps one output per lease, and only members as holders, so that a Result cannot cause any other download. */
function restrictToMembers(job: Job, { outputs, holders }: Result): Pick<Result, 'outputs' | 'holders'> {
  const gang = gangOf(job)
  const members = gang?.members.filter((member) => isFullMember(gang, member)).map(({ peer }) => peer) ?? []
  return {
    outputs: members.flatMap((peer) => {
      const output = outputs.find((each) => each.peer === peer)
      return output === undefined || gang === undefined ? [] : [output, ...formerOutputs(job, gang, peer)]
    }),
    holders: [...new Set(holders)].filter((peer) => members.includes(peer))
  }
}

/**
 * Whether to accept a Result from a backup copy. Any member can claim to hold one, so it counts only while the lead is
 * silent, and only if it agrees with any cause that the lead reported before. Out-of-memory is an exception, because
 * the lead detects it later.
 */
function trustsCopy(transition: Transition, job: Job, gang: Gang, { cause }: Outcome): boolean {
  const reportedCause = job.finish?.cause
  if (
    reportedCause !== undefined &&
    reportedCause !== EndCause.driverLost &&
    reportedCause !== cause &&
    cause !== EndCause.outOfMemory
  )
    return false
  const silentMs = transition.at.monoMs - (transition.live(job.job).heard[gang.driver] ?? 0)
  return job.state === JobState.salvaging || silentMs > LOST_MS
}

/** Whether all other members ended because the lead was lost. In that case none of them has received a Finish. */
function allEndedForLeadLoss(job: Job, gang: Gang): boolean {
  const isGone = (peer: PeerId): boolean =>
    isReturned(gang.lost?.[peer]) || gang.lost?.[peer]?.reasonCode === ReasonCode.providerRemoved
  const others = gang.members.filter(({ peer }) => peer !== gang.driver && !isGone(peer))
  return others.every(({ peer }) => job.ends[endKey(gang.attempt, peer)]?.end.cause === EndCause.driverLost)
}

function unendedMembers(job: Job, gang: Gang): PeerId[] {
  return gang.members.map((member) => member.peer).filter((peer) => job.ends[endKey(gang.attempt, peer)] === undefined)
}

function salvagedOutputs(job: Job, gang: Gang): Output[] {
  return gang.members.flatMap(({ peer, name }) => {
    const blob = job.ends[endKey(gang.attempt, peer)]?.end.output
    return blob === undefined ? [] : [{ peer, name, blob }]
  })
}

function acknowledge(transition: Transition, job: JobId, attempt: number, peers: PeerId[]): void {
  for (const peer of peers) transition.send(peer, { type: 'resultAck', job, attempt })
}
