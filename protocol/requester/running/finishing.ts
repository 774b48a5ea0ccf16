/** The end of a job: Finish, Result, and the loss of the lead. */
import { FINISH_ASK_MS, LOST_MS, MAX_FETCHES, SALVAGE_MS, WATCH_EVERY_MS } from '../../limits.ts'
import type { Finish, JobId, Outcome, Output, PeerId, Result, Signed } from '../../messages/messages.ts'
import { EndCause } from '../../messages/messages.ts'
import type { Report } from '../../inputs.ts'
import { pairOf } from '../apart.ts'
import { endJob, failAttempt, outcomeFields, participants, release, retryAttempt } from '../attempt.ts'
import type { Judged } from '../records.ts'
import { restartWhenEnded, loseAttempt } from './recovery.ts'
import { judgeLoss } from '../headway.ts'
import { endKey, type Gang, gangOf, type Job } from '../job.ts'
import { JobState, nextJobState } from '../job-states.ts'
import { GIVEN_UP } from '../losses.ts'
import { endsAttemptOnly, isFinalFault, isHardFailure, neverStarted, withUnpaidReason } from '../outcome.ts'
import { outcomeOf } from '../../messages/make.ts'
import { takeLastReport } from './progress.ts'
import { noteStart } from './receipts.ts'
import type { Turn } from '../turn.ts'
import { checkedOutcome, takeResultSync } from './sync.ts'
import { isOriginal } from '../../messages/roster.ts'
import { hasNewLead } from './amendment.ts'
import { awaitsDownload } from './unreachable.ts'
import { takeScalarSummary } from './scalars.ts'

/** States in which an attempt may end without ending its job. */
const FORMING: readonly JobState[] = [JobState.committing, JobState.forming, JobState.withdrawing]

/**
 * The lead reports that the attempt is over. Usually the acknowledgement of its LeaseEnd or Result is the answer. An
 * attempt that never started has no Result, so here the answer is ResultAck.
 */
export function onFinish(turn: Turn, message: Signed<Finish>): void {
  const { body: finish, from } = message
  const job = turn.state.jobs[finish.job]
  const gang = job?.gangs[finish.attempt]
  if (job === undefined || gang?.driver !== from) return
  // Data sets may fail before the start, which is final, or after it, when a Result follows.
  const isFinal = isFinalFault(finish.outcome.cause, job.spec)
  if ((isFinal && gang.startedAt === undefined) || neverStarted(finish.outcome))
    acknowledge(turn, finish.job, finish.attempt, [from])
  else noteStart(turn, job, gang)
  if (job.attempt !== finish.attempt || job.state === JobState.ended) return
  turn.hear(job.job, [from])
  // The lead is still collecting outputs. It only counts as lost if it falls silent.
  if (job.state === JobState.finishing) return turn.exitTimer(job.job)
  // Check this first: if this peer missed the start, the attempt may have lapsed for that reason, and its storage is
  // worth continuing from.
  const { again, judged } = judgeLoss(turn, turn.job(job.job), finish.outcome)
  if (again) return loseAttempt(turn, turn.job(job.job), finish.outcome, judged)
  if (FORMING.includes(job.state)) {
    if (isFinal) return endUnrunnable(turn, job, finish.outcome)
    if (endsAttemptOnly(finish.outcome) || finish.outcome.cause === EndCause.dataFailed)
      return attemptOver(turn, job, finish.outcome)
  }
  if (nextJobState(job.state, 'finish') === undefined) return
  turn.record({ type: 'requester/finished', job: job.job, attempt: job.attempt, outcome: finish.outcome, ...judged })
  turn.emit(job, 'job:finishing', outcomeFields(withUnpaidReason(job, finish.outcome)))
  turn.timer(FINISH_ASK_MS, job.job, 'repeat')
}

/** The Result from the lead, or from the holder of the copy if the lead is silent. */
export function onResult(turn: Turn, message: Signed<Result>): void {
  const { body: result, from } = message
  const job = turn.state.jobs[result.job]
  const gang = job?.gangs[result.attempt]
  // A lead that was replaced no longer speaks for the attempt.
  if (hasNewLead(gang) && from !== gang?.driver && gang?.lost?.[from] !== undefined)
    return acknowledge(turn, result.job, result.attempt, [from])
  if (job === undefined || gang === undefined || !gang.delegates.includes(from)) return
  if (from === gang.driver && !neverStarted(result.outcome)) noteStart(turn, job, gang)
  if (isLateResult(job, gang, message)) {
    // Merge in the salvaged outputs, which may be from members that the lead had lost.
    const { outputs = [], holders = [] } = job.result ?? {}
    const all = { ...result, outputs: [...result.outputs, ...outputs], holders: [...result.holders, ...holders] }
    const kept = { ...all, ...restrictToMembers(job, all) }
    turn.record({ type: 'requester/resultCame', job: job.job, attempt: job.attempt, result: kept })
  }
  if (turn.job(job.job).awaitsFiles === true && job.attempt === result.attempt)
    return fetchResult(turn, turn.job(job.job))
  if (job.state === JobState.ended || job.attempt !== result.attempt)
    return acknowledge(turn, result.job, result.attempt, [from])
  if (from !== gang.driver && !trustsCopy(turn, job, gang, result.outcome)) return
  const { again, judged } = judgeLoss(turn, turn.job(job.job), result.outcome)
  if (again) {
    acknowledge(turn, result.job, result.attempt, [from])
    return loseAttempt(turn, turn.job(job.job), result.outcome, judged)
  }
  // A stopped job has no next attempt, so it keeps the result of one whose start it has missed.
  if (endsAttemptOnly(result.outcome) && FORMING.includes(job.state) && !job.stopAsked) {
    acknowledge(turn, result.job, result.attempt, [from])
    return attemptOver(turn, job, result.outcome)
  }
  // If Finish already reported this end, judging it again would count the loss twice.
  takeResult(turn, job, result, job.finish === undefined ? judged : {})
}

/** Whether this is the Result of a lead that was lost when the job ended, and has since returned. */
function isLateResult(job: Job, gang: Gang, { from, body }: Signed<Result>): boolean {
  const isKnown = job.result?.holders.includes(gang.driver) === true
  const isLost = job.state === JobState.ended && job.attempt === body.attempt && !isKnown
  return isLost && from === gang.driver && gang.startedAt !== undefined && !neverStarted(body.outcome)
}

/**
 * A download of the result has ended. Missing files are retried once quickly, then every minute, which gives a host
 * time to reboot.
 */
export function onResultFetched(turn: Turn, report: Extract<Report, { type: 'resultFetched' }>): void {
  const job = turn.state.jobs[report.job]
  if (job?.attempt !== report.attempt) return
  const isWorthIt = report.missing.length > 0 && report.isFinal !== true
  if (job.awaitsFiles === true && !isWorthIt) {
    turn.record({ type: 'requester/filesCame', job: job.job, attempt: job.attempt, missing: report.missing })
    return acknowledgeResult(turn, turn.job(job.job))
  }
  if (job.state !== JobState.fetching) return
  const gang = gangOf(job)
  if (isWorthIt && gang?.terms.unattended === true) {
    askStatus(turn, job)
    if (awaitsDownload(turn, job, gang)) return
  }
  const { fetches } = turn.live(job.job)
  if (isWorthIt && fetches + 1 < MAX_FETCHES) {
    if (fetches === 0) return turn.scheduleRepeat(job.job, true)
    turn.emit(job, 'job:result-awaited', { names: report.missing.map(({ name }) => name) })
    return turn.updateLive(job.job, { fetches: fetches + 1 })
  }
  acceptResult(turn, job, report.missing, isWorthIt)
}

/**
 * Accepts the result with the files downloaded so far. The same record ends the job, so this happens once (I6).
 * @param awaitsFiles withholds the acknowledgement, so that providers keep the missing files and resend the Result
 */
export function acceptResult(turn: Turn, job: Job, missing: Output[], awaitsFiles = false): void {
  if (job.result === undefined || gangOf(job) === undefined) return
  endJob(turn, job.job, checkedOutcome(job, job.result, missing), { result: job.result, missing, awaitsFiles })
  if (!awaitsFiles) acknowledgeResult(turn, job)
}

function acknowledgeResult(turn: Turn, job: Job): void {
  const driver = gangOf(job)?.driver
  if (job.result === undefined || driver === undefined) return
  acknowledge(turn, job.job, job.attempt, [...new Set([driver, ...job.result.holders])])
}

/** Requests the files of the result. Idempotent, so it is also used for repeats and after a restart. */
export function fetchResult(turn: Turn, job: Job): void {
  if (job.result === undefined) return
  const { outputs, log, holders } = job.result
  turn.effects.push({ type: 'fetchResult', job: job.job, attempt: job.attempt, outputs, log, holders })
}

/** No report came for a while. The files are requested again for as long as results are kept. */
export function onFetchTimeout(turn: Turn, job: Job): void {
  const gang = gangOf(job)
  const since = gang?.committedAt ?? job.submittedAt
  if (turn.at.wallMs - since > (gang?.terms.retentionMs ?? 0) + job.spec.needs.termMs) {
    return acceptResult(turn, job, job.result?.outputs ?? [])
  }
  fetchResult(turn, job)
  turn.exitTimer(job.job)
}

/** The lead is lost. The other members stop; then their outputs are collected, or another attempt follows. */
export function loseLead(turn: Turn, id: JobId, cause: EndCause, detail: string): void {
  const job = turn.job(id)
  const gang = gangOf(job)
  if (gang === undefined || nextJobState(job.state, 'lose') === undefined) return
  const stopped = job.stopAsked ? EndCause.stopped : cause
  const known = job.finish?.cause === EndCause.succeeded ? undefined : (job.finish ?? turn.live(id).inspection?.outcome)
  const outcome = known ?? {
    ...outcomeOf(stopped, GIVEN_UP + detail, gang.driver),
    exitCode: job.finish?.exitCode ?? 0
  }
  // A program that succeeded is not run again, even if its outputs are lost.
  const verdict = judgeLoss(turn, job, outcome)
  const again = job.finish?.cause !== EndCause.succeeded && verdict.again
  const about = { job: id, attempt: job.attempt, outcome, ...(job.finish === undefined ? verdict.judged : {}) }
  turn.record({ type: 'requester/lost', ...about, ...(again ? { again, at: turn.at.wallMs } : {}) })
  turn.emit(job, 'job:driver-lost', { ...outcomeFields(outcome), again })
  repeatSalvage(turn, turn.job(id))
  salvageWhenDone(turn, id)
}

/** Sends Release to every member that has not ended, and asks whether anybody has the result. */
export function repeatSalvage(turn: Turn, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined) return
  release(turn, job, unendedMembers(job, gang), EndCause.driverLost)
  askStatus(turn, job)
  turn.scheduleRepeat(job.job)
}

/**
 * Builds a result from the surviving members' outputs, once they have all ended or time is up. If one of them saw the
 * program end, it may have or still get a copy of the real Result, so the full timeout is used.
 */
export function salvageWhenDone(turn: Turn, id: JobId, timeIsOver = false): void {
  const job = turn.job(id)
  const gang = gangOf(job)
  if (gang === undefined || job.state !== JobState.salvaging) return
  if (job.again === true) return restartWhenEnded(turn, job, timeIsOver)
  if (!timeIsOver && unendedMembers(job, gang).length > 0 && !allEndedForLeadLoss(job, gang)) return
  if (timeIsOver && isMemberSaving(turn, job, gang)) return turn.timer(WATCH_EVERY_MS, id, 'phase')
  const outcome = job.finish ?? outcomeOf(EndCause.driverLost, '', gang.driver)
  const outputs = salvagedOutputs(job, gang)
  if (outputs.length === 0) return endJob(turn, id, outcome)
  const holders = outputs.map((output) => output.peer)
  const log = { sha256: '', sizeBytes: 0 }
  takeResult(turn, job, { type: 'result', job: id, attempt: job.attempt, outcome, outputs, log, holders })
}

/** Whether a member that still responds may be in a grace period that outlasts the usual timeout. */
function isMemberSaving(turn: Turn, job: Job, gang: Gang): boolean {
  const { graceMs } = gang.terms
  const { heard, enteredMonoMs } = turn.live(job.job)
  const { monoMs } = turn.at
  if (graceMs === undefined || monoMs - enteredMonoMs >= SALVAGE_MS + graceMs) return false
  return unendedMembers(job, gang).some((peer) => monoMs - (heard[peer] ?? -Infinity) <= LOST_MS)
}

/**
 * Asks the lead and the holder of the copy for the state of the attempt. The holder is the next delegate that is not
 * lost.
 */
export function askStatus(turn: Turn, job: Job): void {
  const gang = gangOf(job)
  if (gang === undefined) return
  const isThere = (peer: PeerId): boolean => peer !== turn.context.self && gang.lost?.[peer] === undefined
  const holder = gang.delegates.find((peer) => peer !== gang.driver && isThere(peer))
  for (const peer of [gang.driver, ...(holder === undefined ? [] : [holder])])
    turn.send(peer, { type: 'statusAsk', job: job.job, attempt: job.attempt })
}

/** Asks for the state, and again until something is heard. */
export function repeatStatus(turn: Turn, job: Job): void {
  askStatus(turn, job)
  turn.scheduleRepeat(job.job)
}

/** The lead answered that nothing of the attempt runs or will run. */
export function attemptOver(turn: Turn, job: Job, outcome: Outcome): void {
  const hard = outcome.peer !== '' && isHardFailure(outcome.cause) ? [outcome.peer] : []
  const isPair = pairOf(job, job.attempt, outcome) !== undefined
  const soft = outcome.peer !== '' && hard.length === 0 && !isPair ? [outcome.peer] : []
  if (job.state === JobState.committing || job.state === JobState.forming) {
    return failAttempt(turn, job.job, { outcome, soft, hard, counted: true, settled: true })
  }
  // The failure was already counted when the attempt was abandoned.
  if (job.state === JobState.withdrawing)
    retryAttempt(turn, job.job, { failure: job.lastFailure, counted: false, funnel: job.funnel })
}

/** Releases all members and ends a job whose packages, image or data cannot work on any provider. */
export function endUnrunnable(turn: Turn, job: Job, outcome: Outcome): void {
  release(turn, job, participants(job), job.stopAsked ? EndCause.stopped : EndCause.released)
  endJob(turn, job.job, job.stopAsked ? outcomeOf(EndCause.stopped, 'stopped before it started') : outcome)
}

function takeResult(turn: Turn, job: Job, result: Result, judged: Judged = {}): void {
  if (nextJobState(job.state, 'result') === undefined) return
  const { scalars: _, ...kept } = { ...result, ...restrictToMembers(job, result) }
  takeLastReport(turn, job, result)
  takeScalarSummary(turn, job, result)
  takeResultSync(turn, job, result)
  if (job.finish === undefined) turn.emit(job, 'job:finishing', outcomeFields(withUnpaidReason(job, result.outcome)))
  turn.record({ type: 'requester/resulted', job: job.job, attempt: job.attempt, result: kept, ...judged })
  fetchResult(turn, turn.job(job.job))
}

/** One output of each member, and only members as holders. Nothing else that a Result names is fetched to this disk. */
function restrictToMembers(job: Job, { outputs, holders }: Result): Pick<Result, 'outputs' | 'holders'> {
  const members =
    gangOf(job)
      ?.members.filter(isOriginal)
      .map((member) => member.peer) ?? []
  return {
    outputs: members.flatMap((peer) => outputs.find((output) => output.peer === peer) ?? []),
    holders: [...new Set(holders)].filter((peer) => members.includes(peer))
  }
}

/**
 * Any member can claim to hold a copy. So its Result only counts while the lead is silent, and never against a cause
 * that the lead gave before. A lack of memory is an exception, because the lead finds it out later.
 */
function trustsCopy(turn: Turn, job: Job, gang: Gang, { cause }: Outcome): boolean {
  const known = job.finish?.cause
  if (known !== undefined && known !== EndCause.driverLost && known !== cause && cause !== EndCause.outOfMemory)
    return false
  const silentMs = turn.at.monoMs - (turn.live(job.job).heard[gang.driver] ?? 0)
  return job.state === JobState.salvaging || silentMs > LOST_MS
}

/** Whether all other members ended because the lead was lost. Then none of them has heard of a Finish. */
function allEndedForLeadLoss(job: Job, gang: Gang): boolean {
  const others = gang.members.filter(({ peer }) => peer !== gang.driver)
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

function acknowledge(turn: Turn, job: JobId, attempt: number, peers: PeerId[]): void {
  for (const peer of peers) turn.send(peer, { type: 'resultAck', job, attempt })
}
