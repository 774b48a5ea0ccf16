/**
 * Extends timeouts for members that are still working (README, section 8.1): the start waits for environment builds,
 * and the result for large outputs being packed. Members report this in heartbeats, and the lead relays it.
 */
import { longestStartMs, PACKING_MS, PREPARING_FRESH_MS } from '../../limits.ts'
import type { Heartbeat } from '../../messages/messages.ts'
import { LeasePhase } from '../lease-phases.ts'
import type { Gang, LeaseRow, Preparing } from '../state.ts'
import type { Transition } from '../transition.ts'

/** The length limit of a relayed progress line. */
const MAX_LINE_CHARS = 120

/** The progress line for this peer's heartbeats. Only the lead relays those of others, or they would echo forever. */
export function preparingField(transition: Transition, row: LeaseRow): Pick<Heartbeat, 'preparing'> {
  if (row.startedMono !== undefined && row.phase !== LeasePhase.stopping) return {}
  const { preparing, othersPreparing } = transition.member(row.lease)
  const isLead = transition.gang(row.lease) !== undefined
  const progress = [preparing, isLead ? othersPreparing : undefined].find((each) => isFresh(transition, each))
  return progress === undefined ? {} : { preparing: progress.line.slice(0, MAX_LINE_CHARS) || 'an environment' }
}

/** Records the progress line in another member's heartbeat. */
export function notePreparing(transition: Transition, row: LeaseRow, { preparing }: Heartbeat): void {
  if (preparing !== undefined)
    transition.updateMember(row.lease, { othersPreparing: { line: preparing, mono: transition.at.monoMs } })
}

/** Whether to extend the phase timeout. The extension is bounded, because this time is not billed. */
export function waitsForPreparation(transition: Transition, row: LeaseRow): boolean {
  const { preparing, othersPreparing } = transition.member(row.lease)
  const isWithinBounds = transition.at.monoMs - row.sinceMono < longestStartMs(row.commit ?? {})
  return isWithinBounds && (isFresh(transition, preparing) || isFresh(transition, othersPreparing))
}

/** Whether another member is still packing its output, and should be waited for. */
export function isAnyMemberPacking(transition: Transition, gang: Gang): boolean {
  const { othersPreparing, endingMono } = transition.member(gang.lease)
  // Use both clocks: the wall clock survives a restart, but may have jumped ahead.
  const monoElapsedMs = endingMono === 0 ? Infinity : transition.at.monoMs - endingMono
  const isWithinBounds = Math.min(monoElapsedMs, transition.at.wallMs - (gang.outcomeAt ?? 0)) < PACKING_MS
  return gang.started !== undefined && isWithinBounds && isFresh(transition, othersPreparing)
}

function isFresh(transition: Transition, progress: Preparing | undefined): boolean {
  return progress !== undefined && transition.at.monoMs - progress.mono < PREPARING_FRESH_MS
}
