/**
 * Keeps a failed program's sandbox for debugging (README, section 9.5). The lease continues for `terms.holdMs`. After
 * that, or as soon as anything else ends the attempt, the failure becomes the outcome. Messages and the journal call
 * this state `held`.
 */
import type { Heartbeat, Outcome } from '../../messages/messages.ts'
import { EndCause } from '../../messages/messages.ts'
import { decideOutcome, inspectionMs } from './gang.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { timerKey, type Transition } from '../transition.ts'

/** Failures of the program itself, as opposed to the loss of a provider. */
const FAILURES: ReadonlySet<EndCause> = new Set([EndCause.failed, EndCause.outOfMemory])

/** Brings the next heartbeat forward, so that the requester learns of the inspection immediately. */
const NOTIFY_DELAY_MS = 1

/** A heartbeat is limited to 1 KiB. The log and the Result contain the full text. */
const MAX_DETAIL_CHARS = 100

/** Handles the program's exit. If it failed and its sandbox is to be kept, the outcome is deferred. */
export function inspectOrDecide(transition: Transition, gang: Gang, outcome: Outcome): void {
  if (gang.held !== undefined) return
  const holdMs = inspectionMs(transition, gang)
  if (holdMs <= 0 || !FAILURES.has(outcome.cause)) return decideOutcome(transition, gang, outcome)
  const { lease, epoch } = gang
  transition.record({ type: 'provider/gangHeld', lease, epoch, outcome, mono: transition.at.monoMs })
  transition.setTimer(timerKey('inspection', lease), holdMs)
  transition.setTimer(timerKey('beat', lease), NOTIFY_DELAY_MS)
  transition.emit('program:held', gang, { cause: outcome.cause, peer: outcome.peer, holdMs })
}

export function onInspectionOver(transition: Transition, lease: string): void {
  const gang = transition.gang(lease)
  if (gang?.held !== undefined) decideOutcome(transition, gang, gang.held.outcome)
}

/** The field that the lead adds to its heartbeats to the requester during an inspection. */
export function inspectionField(transition: Transition, { lease }: LeaseRow): Pick<Heartbeat, 'held'> {
  const gang = transition.gang(lease)
  if (gang?.held === undefined || gang.outcome !== undefined) return {}
  const { outcome, mono } = gang.held
  const leftMs = Math.max(0, mono + (gang.commit.terms.holdMs ?? 0) - transition.at.monoMs)
  return { held: { outcome: shortened(outcome), leftMs } }
}

function shortened({ diagnosis, ...outcome }: Outcome): Outcome {
  const setupSummary = diagnosis?.setupSummary?.slice(0, MAX_DETAIL_CHARS)
  return {
    ...outcome,
    detail: outcome.detail.slice(0, MAX_DETAIL_CHARS),
    ...(setupSummary !== undefined && { diagnosis: { setupSummary } }),
    lastLines: []
  }
}
