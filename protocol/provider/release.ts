/**
 * Ends holds (short reservations that precede a lease) and leases on request: when the requester sends Release, or when
 * the provider's owner stops them.
 */
import type { Command } from '../inputs.ts'
import { type EndCause, type MessageOf, ReasonCode, RefusalCode } from '../messages/messages.ts'
import { sendLatest, decideOutcome, endUnstarted } from './gang/gang.ts'
import { announceStop } from './gang/heartbeat.ts'
import { endLease } from './lease/ending.ts'
import { dropHold } from './lease/hold.ts'
import { rows } from './units.ts'
import type { Gang, LeaseRow } from './state.ts'
import { isLive, LeasePhase } from './lease-phases.ts'
import type { Transition } from './transition.ts'
import { outcomeOf, refusal } from '../messages/make.ts'
import { othersContinueWithoutSelf } from './lease/drop-out.ts'
import { isLossOf } from '../messages/roster.ts'
import { stopReason } from '../messages/owner-stop.ts'

/** Responds with Withdrawn if nothing was started and nothing will be, and otherwise with Finish or LeaseEnd. */
export function onRelease(
  transition: Transition,
  row: LeaseRow | undefined,
  { from, body }: MessageOf<'release'>
): void {
  if (row === undefined || row.requester !== from) {
    return transition.send(from, refusal('commit', body, { code: RefusalCode.unknown, field: 'job' }))
  }
  if (!isLossOf(body, row.epoch)) return transition.drop(from, body, 'another epoch')
  if (row.phase === LeasePhase.held) dropHold(transition, row, RefusalCode.holdExpired, 'hold:released')
  if (row.commit === undefined) return sendWithdrawn(transition, row)
  const gang = transition.gang(row.lease)
  if (gang !== undefined && !othersContinueWithoutSelf(transition, row, body.cause))
    return releaseGang(transition, row, gang, body.cause)
  if (isLive(row.phase)) return endLease(transition, row, body.cause, 'released by the requester')
  if (row.end !== undefined) transition.send(from, row.end)
}

function sendWithdrawn(transition: Transition, { requester, job, attempt }: LeaseRow): void {
  transition.send(requester, { type: 'withdrawn', job, attempt })
}

/**
 * Handles a Release at the lead, where it ends the whole attempt. Once this is journalled, the attempt can no longer
 * start.
 */
function releaseGang(transition: Transition, row: LeaseRow, gang: Gang, cause: EndCause): void {
  const detail = 'released by the requester'
  const hasOutcome = gang.outcome !== undefined
  if (gang.started === undefined) {
    endUnstarted(transition, gang, detail, '')
    // The Release that causes the outcome also confirms it. Otherwise its duplicate would close the gang (I9).
    transition.updateMember(gang.lease, { answered: true })
    endLease(transition, row, cause, detail)
    sendWithdrawn(transition, row)
  } else if (!hasOutcome) {
    decideOutcome(transition, gang, outcomeOf(cause, detail))
  } else {
    sendLatest(transition, gang, row.requester)
  }
  if (row.end !== undefined) transition.send(row.requester, row.end)
}

/** Ends all or selected holds and leases at the owner's request, and with them the gangs that this node leads. */
export function endLeases(
  transition: Transition,
  { cause, job, requesters, reasonCode }: Omit<Extract<Command, { type: 'endLeases' }>, 'type'>
): void {
  const holdCode = reasonCode === ReasonCode.reclaimed ? RefusalCode.preempted : RefusalCode.draining
  for (const row of rows(transition)) {
    if ((job ?? row.job) !== row.job || requesters?.includes(row.requester) === false) continue
    if (row.phase === LeasePhase.held) dropHold(transition, row, holdCode, 'hold:released')
    else if (isLive(row.phase)) {
      endLease(transition, row, cause, stopReason(reasonCode))
      announceStop(transition, row.lease)
    }
  }
}
