/**
 * The start of an attempt waits for members that make an environment, also beyond the phase timeout (README, section
 * 8.1), and its result for those that pack a large output. They say so in their heartbeats, and the lead passes it on.
 */
import { longestStartMs, PACKING_MS, PREPARING_FRESH_MS } from '../../limits.ts'
import type { Heartbeat } from '../../messages/messages.ts'
import { LeasePhase } from '../lease-phases.ts'
import type { Gang, LeaseRow, Preparing } from '../state.ts'
import type { Turn } from '../turn.ts'

/** The longest text about a build that is passed on. */
const MAX_LINE_CHARS = 120

/**
 * What this peer's heartbeats say. Only the lead speaks for others. If all did, they would repeat each other's word for
 * ever.
 */
export function preparingField(turn: Turn, row: LeaseRow): Pick<Heartbeat, 'preparing'> {
  if (row.startedMono !== undefined && row.phase !== LeasePhase.stopping) return {}
  const { preparing, othersPreparing } = turn.member(row.lease)
  const isLead = turn.gang(row.lease) !== undefined
  const known = [preparing, isLead ? othersPreparing : undefined].find((each) => isFresh(turn, each))
  return known === undefined ? {} : { preparing: known.line.slice(0, MAX_LINE_CHARS) || 'an environment' }
}

/** Notes what another member of the attempt says. */
export function notePreparing(turn: Turn, row: LeaseRow, { preparing }: Heartbeat): void {
  if (preparing !== undefined)
    turn.updateMember(row.lease, { othersPreparing: { line: preparing, mono: turn.at.monoMs } })
}

/** Whether the phase timeout has to wait. Not for ever, because these units are not billed. */
export function waitsForPreparation(turn: Turn, row: LeaseRow): boolean {
  const { preparing, othersPreparing } = turn.member(row.lease)
  const isWithinBounds = turn.at.monoMs - row.sinceMono < longestStartMs(row.commit ?? {})
  return isWithinBounds && (isFresh(turn, preparing) || isFresh(turn, othersPreparing))
}

/** Whether another member is packing its output, which takes longer than others need to end. */
export function isSomebodyPacking(turn: Turn, gang: Gang): boolean {
  const { othersPreparing, endingMono } = turn.member(gang.lease)
  // The wall clock counts across a restart, but it may have been set ahead.
  const countedMs = endingMono === 0 ? Infinity : turn.at.monoMs - endingMono
  const isWithinBounds = Math.min(countedMs, turn.at.wallMs - (gang.outcomeAt ?? 0)) < PACKING_MS
  return gang.started !== undefined && isWithinBounds && isFresh(turn, othersPreparing)
}

function isFresh(turn: Turn, known: Preparing | undefined): boolean {
  return known !== undefined && turn.at.monoMs - known.mono < PREPARING_FRESH_MS
}
