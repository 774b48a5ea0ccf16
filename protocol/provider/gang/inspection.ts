/**
 * The sandbox of a program that failed can be kept for inspection (README, section 9.5): its lease goes on for
 * `terms.holdMs`, so that its requester can look into it. Then, or as soon as anything else ends the attempt, the
 * failure becomes the outcome. Messages and the journal call this `held`.
 */
import type { Heartbeat, Outcome } from '../../messages/messages.ts'
import { EndCause } from '../../messages/messages.ts'
import { decideOutcome, inspectionMs } from './gang.ts'
import type { Gang, LeaseRow } from '../state.ts'
import { timerKey, type Turn } from '../turn.ts'

/** Ways in which a program fails by itself. The loss of a provider is none of them. */
const FAILURES: ReadonlySet<EndCause> = new Set([EndCause.failed, EndCause.outOfMemory])

/** The heartbeat after this time tells the requester. */
const TELL_AFTER_MS = 1

/** A heartbeat has 1 KiB at most. The log and the Result have the whole text. */
const MAX_DETAIL_CHARS = 100

/** The program has ended. If it failed and its sandbox is to be kept, the outcome waits. */
export function inspectOrDecide(turn: Turn, gang: Gang, outcome: Outcome): void {
  if (gang.held !== undefined) return
  const holdMs = inspectionMs(turn, gang)
  if (holdMs <= 0 || !FAILURES.has(outcome.cause)) return decideOutcome(turn, gang, outcome)
  const { lease, epoch } = gang
  turn.record({ type: 'provider/gangHeld', lease, epoch, outcome, mono: turn.at.monoMs })
  turn.setTimer(timerKey('inspection', lease), holdMs)
  turn.setTimer(timerKey('beat', lease), TELL_AFTER_MS)
  turn.emit('program:held', gang, { cause: outcome.cause, peer: outcome.peer, holdMs })
}

/** The time for the inspection is over. */
export function onInspectionOver(turn: Turn, lease: string): void {
  const gang = turn.gang(lease)
  if (gang?.held !== undefined) decideOutcome(turn, gang, gang.held.outcome)
}

/** What the heartbeats of the lead say to the requester during an inspection. */
export function inspectionField(turn: Turn, { lease }: LeaseRow): Pick<Heartbeat, 'held'> {
  const gang = turn.gang(lease)
  if (gang?.held === undefined || gang.outcome !== undefined) return {}
  const { outcome, mono } = gang.held
  const leftMs = Math.max(0, mono + (gang.commit.terms.holdMs ?? 0) - turn.at.monoMs)
  return { held: { outcome: { ...outcome, detail: outcome.detail.slice(0, MAX_DETAIL_CHARS), lastLines: [] }, leftMs } }
}
