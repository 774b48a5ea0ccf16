/** Recovery after a restart: ends holds and leases, and retransmits unacknowledged messages. */
import { ANSWER_TTL_MS, STRAGGLERS_MS } from '../limits.ts'
import { EndCause, RefusalCode } from '../messages/messages.ts'
import { keepCopy } from './gang/copy.ts'
import { keepOutputs, sendResult } from './gang/finish.ts'
import { sendFinish } from './gang/gang.ts'
import { GangPhase } from './gang-phases.ts'
import { answerMs, endLease, sendEnd, stopWork, unansweredMs } from './lease/ending.ts'
import { dropHold } from './lease/hold.ts'
import { restartIntroductions, reportIntroductionUse } from './introductions.ts'
import { rows, signedUsage } from './units.ts'
import type { Gang, LeaseRow } from './state.ts'
import { isLive, LeasePhase } from './lease-phases.ts'
import { timerKey, type Turn } from './turn.ts'

/** The first input after a replay. Timers and idempotent effects are started again. */
export function onRestarted(turn: Turn): void {
  turn.updateLive({ restartedAt: turn.at.wallMs })
  for (const row of rows(turn)) restartRow(turn, row)
  for (const gang of Object.values(turn.state.table.gangs)) restartGang(turn, gang)
  for (const lease of Object.keys(turn.state.table.copies)) keepCopy(turn, lease)
  restartIntroductions(turn)
}

function restartRow(turn: Turn, row: LeaseRow): void {
  if (row.phase === LeasePhase.held) return dropHold(turn, row, RefusalCode.holdExpired, 'hold:released')
  if (isLive(row.phase))
    // The time of the crash is unknown and the monotonic clock was reset, so bill only the signed usage.
    return endLease(turn, row, EndCause.restarted, 'the provider’s node restarted', { used: signedUsage(turn, row) })
  if (row.phase === LeasePhase.stopping) return stopWork(turn, row, row.ending?.usage !== undefined)
  const left = (row.endedAt ?? turn.at.wallMs) + unansweredMs(row) - turn.at.wallMs
  const wait = row.phase === LeasePhase.ended && !row.acked.includes(row.requester) ? left : answerMs(row)
  turn.setTimer(timerKey('phase', row.lease), wait)
  if (row.signature !== undefined) reportIntroductionUse(turn, row)
  sendEnd(turn, row.lease)
}

function restartGang(turn: Turn, gang: Gang): void {
  const { lease, phase, commit } = gang
  if (phase === GangPhase.finishing) turn.setTimer(timerKey('gang', lease), STRAGGLERS_MS)
  if (phase === GangPhase.keeping) keepOutputs(turn, lease)
  if (phase === GangPhase.closed) turn.setTimer(timerKey('gang', lease), ANSWER_TTL_MS)
  if (phase === GangPhase.serving) {
    const left = (gang.outcomeAt ?? 0) + commit.terms.retentionMs - turn.at.wallMs
    turn.setTimer(timerKey('gang', lease), left)
    sendResult(turn, lease)
  }
  sendFinish(turn, lease)
}
