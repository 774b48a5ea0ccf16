/**
 * With `perNode` every member runs the command (README, section 9.2). Each member reports to the lead (`commit.driver`)
 * how its process exited. The first failure decides the outcome. If all exit with 0, the attempt succeeds. A `Gang` is
 * the lead's state for the attempt.
 */
import { outcomeOf } from '../../messages/make.ts'
import { BACKOFF_END_CAP_MS, RANK_START_MS } from '../../limits.ts'
import type { Report } from '../../inputs.ts'
import {
  type Diagnosis,
  EndCause,
  type MessageOf,
  type Outcome,
  type PeerId,
  type Reason
} from '../../messages/messages.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { isRunning } from '../lease-phases.ts'
import { timerKey, type Transition } from '../transition.ts'
import { sendLatest, decideOutcome } from './gang.ts'
import { inspectOrDecide } from './inspection.ts'
import { isLost } from './losses.ts'
import { epochOf } from '../lease/mesh.ts'
import { rankOf } from '../lease/ranks.ts'
import { GangPhase } from '../gang-phases.ts'
import { noteSync, syncOf } from '../lease/sync.ts'
import { isOriginal } from '../../messages/roster.ts'

/**
 * Called at a member other than the lead when its process exits. The exit is journalled, and then resent to the lead
 * until Finish arrives.
 */
export function onRankExited(transition: Transition, row: LeaseRow, report: Report & { type: 'programExited' }): void {
  if (row.commit?.perNode !== true || !isRunning(row.phase) || row.exited !== undefined) return
  const { lease, epoch } = row
  const outcome = rankOutcome(transition.options.self, report.outcome)
  transition.record({ type: 'provider/rankExited', lease, epoch, outcome })
  const { cause, exitCode } = outcome
  transition.emit('program:exited', row, { exitCode, cause, rank: rankOf(row.commit, transition.options.self) })
  sendExited(transition, lease)
}

/** Sends Exited and schedules its retransmission. */
export function sendExited(transition: Transition, lease: string): void {
  const row = transition.row(lease)
  if (row?.commit === undefined || row.exited === undefined || !isRunning(row.phase)) return
  const { job, attempt, epoch, exited } = row
  const sync = row.needs.sync && { sync: syncOf(transition, lease) }
  transition.send(row.commit.driver, { type: 'exited', job, attempt, epoch, outcome: exited, ...sync })
  transition.scheduleRepeat(timerKey('exited', lease), BACKOFF_END_CAP_MS)
}

/** At the lead: a member's process has exited. If there is already an outcome, the response is Finish. */
export function onExited(transition: Transition, gang: Gang, { from, body }: MessageOf<'exited'>): void {
  const isCurrentEpoch = body.epoch === epochOf(gang.commit, from)
  if (!isCurrentEpoch || !gang.commit.perNode || gang.started === undefined || from === transition.options.self)
    return transition.drop(from, body, 'not of a member’s own process under its epoch')
  if (gang.phase !== GangPhase.running) return sendLatest(transition, gang, from)
  if (body.sync !== undefined) noteSync(transition, gang.lease, from, body.sync)
  recordExit(transition, gang, from, rankOutcome(from, body.outcome))
}

/** Journals how a member's process ended. `settleExits` decides what follows from it. */
export function recordExit(transition: Transition, gang: Gang, peer: PeerId, outcome: Outcome): void {
  if (exitsOf(gang).some((exit) => exit.peer === peer)) return
  const { lease, epoch } = gang
  transition.record({ type: 'provider/gangExited', lease, epoch, peer, outcome, mono: transition.at.monoMs })
}

/**
 * The attempt succeeds once all processes exit with 0. The first failure becomes the outcome only after every other
 * member has been heard from since that failure. When a provider is lost, processes elsewhere fail before the loss is
 * detected, and the loss is the real cause.
 */
export function settleExits(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.phase !== GangPhase.running || !gang.commit.perNode) return
  const exits = exitsOf(gang)
  const loss = lossFromKilledProcess(gang)
  if (loss !== undefined) return decideOutcome(transition, gang, loss)
  const failure = firstFailure(gang)
  const stillRunning = gang.commit.members.filter(({ peer }) => !exits.some((exit) => exit.peer === peer))
  if (failure === undefined)
    return stillRunning.length === 0 ? decideOutcome(transition, gang, allSucceeded(gang)) : undefined
  const { heard } = transition.member(lease)
  const isUnheardSinceFailure = (peer: PeerId): boolean =>
    peer !== transition.options.self && (heard[peer] ?? 0) <= failure.mono
  if (!stillRunning.some(({ peer }) => isUnheardSinceFailure(peer))) inspectOrDecide(transition, gang, failure.outcome)
}

/**
 * If a process of a model that is split across members was killed, by its watchdog or externally, that counts as a lost
 * member, so the job can restart. It also explains the failures of the other members, even if those were reported
 * first.
 */
function lossFromKilledProcess(gang: Gang): Outcome | undefined {
  // While a failed sandbox is kept for debugging, killing a process must not end that session.
  if (gang.commit.split === undefined || gang.held !== undefined) return undefined
  const killed = exitsOf(gang).find(({ outcome }) => outcome.cause === EndCause.failed && outcome.signal === 'SIGKILL')
  return killed && outcomeOf(EndCause.runtimeFailed, killed.outcome, killed.peer, killed.outcome.lastLines)
}

/** The first process that did not succeed. */
export function firstFailure(gang: Gang): NonNullable<Gang['exits']>[number] | undefined {
  return exitsOf(gang).find(({ outcome }) => outcome.cause !== EndCause.succeeded)
}

/**
 * The last lines of a member's process: from its own report, else from what the lead has read of its log, else those of
 * the first failure.
 */
export function lastLinesOf(transition: Transition, gang: Gang, peer: PeerId): string[] {
  const reportedLines = exitsOf(gang).find((exit) => exit.peer === peer)?.outcome.lastLines
  return reportedLines ?? transition.member(gang.lease).lastLines[peer] ?? firstFailure(gang)?.outcome.lastLines ?? []
}

/** At the lead: stores the last lines of another member's log, in case that member is lost. */
export function onRankLogLines(transition: Transition, row: LeaseRow, report: Report & { type: 'rankSaid' }): void {
  const { lastLines: earlier } = transition.member(row.lease)
  const { lastLines } = truncateOutput({ detail: '', lastLines: report.lastLines })
  transition.updateMember(row.lease, { lastLines: { ...earlier, [report.peer]: lastLines } })
}

/** Finds a member that has not confirmed Started within `RANK_START_MS`. Its process will never start. */
export function findNeverStarted(transition: Transition, gang: Gang): PeerId | undefined {
  if (!gang.commit.perNode || gang.startedMono === undefined) return undefined
  if (transition.at.monoMs - gang.startedMono <= RANK_START_MS) return undefined
  const { confirmed } = transition.member(gang.lease)
  const { self } = transition.options
  const isLate = (peer: PeerId): boolean => peer !== self && !confirmed.includes(peer) && !isLost(gang, peer)
  return gang.commit.members.filter(isOriginal).find(({ peer }) => isLate(peer))?.peer
}

function exitsOf(gang: Gang): NonNullable<Gang['exits']> {
  return gang.exits ?? []
}

function allSucceeded({ commit }: Gang): Outcome {
  const detail = commit.members.length === 1 ? '' : `on all ${commit.members.length} members`
  return outcomeOf(EndCause.succeeded, detail)
}

/** Sanitizes a reported exit: a member may report only process-level causes, and only for itself. */
function rankOutcome(peer: PeerId, outcome: Outcome): Outcome {
  const allowedCauses: EndCause[] = [EndCause.succeeded, EndCause.outOfMemory]
  const cause = allowedCauses.includes(outcome.cause) ? outcome.cause : EndCause.failed
  return { ...outcome, ...truncateOutput(outcome), cause, peer }
}

/**
 * Limits that keep a Finish within 64 KiB and a LeaseEnd within 16 KiB (`messages/codec.ts`). A UTF-16 code unit takes
 * at most 3 bytes in UTF-8.
 */
const MAX_LINES = 30
const MAX_LINE_CHARS = 500
const MAX_DETAIL_CHARS = 1000

type Printed = Reason & { lastLines: string[] }

export function truncateOutput({ detail, diagnosis, lastLines }: Printed): Omit<Printed, 'reasonCode'> {
  return {
    detail: detail.slice(0, MAX_DETAIL_CHARS),
    ...(diagnosis && { diagnosis: truncateDiagnosis(diagnosis) }),
    lastLines: lastLines.slice(-MAX_LINES).map((line) => line.slice(0, MAX_LINE_CHARS))
  }
}

/** The texts of a diagnosis together are no longer than a detail. Each difference also takes a few bytes to frame. */
function truncateDiagnosis(diagnosis: Diagnosis): Diagnosis {
  const setupSummary = diagnosis.setupSummary?.slice(0, MAX_DETAIL_CHARS)
  let leftChars = MAX_DETAIL_CHARS - (setupSummary?.length ?? 0)
  const differences: string[] = []
  for (const difference of diagnosis.differences ?? []) {
    if (leftChars <= 0) break
    differences.push(difference.slice(0, leftChars))
    leftChars -= difference.length + 1
  }
  return {
    ...diagnosis,
    ...(setupSummary !== undefined && { setupSummary }),
    ...(diagnosis.differences && { differences })
  }
}
