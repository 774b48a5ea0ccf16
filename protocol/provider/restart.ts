/** Recovery after a restart: ends holds and leases, and retransmits unacknowledged messages. */
import { ANSWER_TTL_MS, STRAGGLERS_MS } from '../limits.ts'
import { EndCause, RefusalCode } from '../messages/messages.ts'
import { keepCopy } from './gang/copy.ts'
import { keepOutputs, sendResult } from './gang/finish.ts'
import { sendFinish } from './gang/gang.ts'
import { GangPhase } from './gang-phases.ts'
import { ackedRetentionMs, endLease, sendEnd, stopWork, unackedRetentionMs } from './lease/ending.ts'
import { dropHold } from './lease/hold.ts'
import { restartIntroductions, reportIntroductionUse } from './introductions.ts'
import { rows, signedUsage } from './units.ts'
import type { Gang, LeaseRow } from './state.ts'
import { isLive, LeasePhase } from './lease-phases.ts'
import { timerKey, type Transition } from './transition.ts'

/** Handles the first input after the journal is replayed. Restarts timers and idempotent effects. */
export function onRestarted(transition: Transition): void {
  transition.updateLive({ restartedAt: transition.at.wallMs })
  for (const row of rows(transition)) restartRow(transition, row)
  for (const gang of Object.values(transition.state.table.gangs)) restartGang(transition, gang)
  for (const lease of Object.keys(transition.state.table.copies)) keepCopy(transition, lease)
  restartIntroductions(transition)
}

function restartRow(transition: Transition, row: LeaseRow): void {
  if (row.phase === LeasePhase.held) return dropHold(transition, row, RefusalCode.holdExpired, 'hold:released')
  if (isLive(row.phase))
    // The time of the crash is unknown and the monotonic clock was reset, so bill only the signed usage.
    return endLease(transition, row, EndCause.restarted, 'the provider’s node restarted', {
      used: signedUsage(transition, row)
    })
  if (row.phase === LeasePhase.stopping) return stopWork(transition, row, row.ending?.usage !== undefined)
  const remainingMs = (row.endedAt ?? transition.at.wallMs) + unackedRetentionMs(row) - transition.at.wallMs
  const delayMs =
    row.phase === LeasePhase.ended && !row.acked.includes(row.requester) ? remainingMs : ackedRetentionMs(row)
  transition.setTimer(timerKey('phase', row.lease), delayMs)
  if (row.signature !== undefined) reportIntroductionUse(transition, row)
  sendEnd(transition, row.lease)
}

function restartGang(transition: Transition, gang: Gang): void {
  const { lease, phase, commit } = gang
  if (phase === GangPhase.finishing) transition.setTimer(timerKey('gang', lease), STRAGGLERS_MS)
  if (phase === GangPhase.keeping) keepOutputs(transition, lease)
  if (phase === GangPhase.closed) transition.setTimer(timerKey('gang', lease), ANSWER_TTL_MS)
  if (phase === GangPhase.serving) {
    const remainingMs = (gang.outcomeAt ?? 0) + commit.terms.retentionMs - transition.at.wallMs
    transition.setTimer(timerKey('gang', lease), remainingMs)
    sendResult(transition, lease)
  }
  sendFinish(transition, lease)
}
