/**
 * Timers of leases, gangs and copies, with keys `provider/<kind>/<job>/<attempt>[/<peer>]`. A timer for something that
 * no longer exists is ignored.
 */
import { PREPARING_AGAIN_MS } from '../limits.ts'
import type { LeaseKey } from '../effects.ts'
import { EndCause, RefusalCode } from '../messages/messages.ts'
import { onHeartbeatTimer } from './gang/heartbeat.ts'
import { onCopyTimer } from './gang/copy.ts'
import { sendExited } from './gang/exits.ts'
import { onGangTimer, sendResult } from './gang/finish.ts'
import { endUnstarted, sendFinish, sendStarted, firstUnready } from './gang/gang.ts'
import { onInspectionOver } from './gang/inspection.ts'
import { repeatMemberList } from './gang/losses.ts'
import { sendOffer } from './lease/mesh.ts'
import { waitsForPreparation } from './gang/preparing.ts'
import { sendReady, sendWithdraw, withdraw } from './lease/start.ts'
import { endLease, forgetLease, sendEnd, stopWork } from './lease/ending.ts'
import { dropHold } from './lease/hold.ts'
import { onIntroductionOver, sendUse } from './introductions.ts'
import { askRenewal, checkOrphan, lapse } from './lease/renewal.ts'
import type { LeaseRow } from './state.ts'
import type { LeasePhase } from './lease-phases.ts'
import { timerKey, type Turn } from './turn.ts'
import { forgetOld } from './waiting.ts'
import { endUnfunded, isFunded, readDeposit } from './lease/deposit.ts'

/** Handles a timer and returns the lease that it is about. */
export function onTimer(turn: Turn, key: string): LeaseKey[] {
  const [owner, kind = '', job, attempt, peer = ''] = key.split('/')
  if (owner !== 'provider' || job === undefined || attempt === undefined) return []
  const lease = `${job}/${attempt}`
  const row = turn.row(lease)
  if (row !== undefined && Object.hasOwn(LEASE_TIMERS, kind)) LEASE_TIMERS[kind]?.(turn, row)
  if (kind === 'offer') sendOffer(turn, lease, peer)
  if (Object.hasOwn(GANG_TIMERS, kind)) GANG_TIMERS[kind]?.(turn, lease)
  return [lease]
}

const LEASE_TIMERS: Readonly<Record<string, (turn: Turn, row: LeaseRow) => void>> = Object.freeze({
  phase: (turn, row) => ON_PHASE_OVER[row.phase](turn, row),
  lapse,
  deposit: readDeposit,
  late: askRenewal,
  orphan: checkOrphan,
  beat: onHeartbeatTimer,
  use: sendUse,
  ready: sendReady,
  withdraw: (turn, row) => sendWithdraw(turn, row.lease),
  exited: (turn, row) => sendExited(turn, row.lease),
  leaseEnd: (turn, row) => sendEnd(turn, row.lease)
})

const GANG_TIMERS: Readonly<Record<string, (turn: Turn, lease: LeaseKey) => void>> = Object.freeze({
  // A reservation has expired. The next requester is notified at the end of this turn.
  call: forgetOld,
  introduced: onIntroductionOver,
  started: sendStarted,
  members: repeatMemberList,
  inspection: onInspectionOver,
  finish: sendFinish,
  result: sendResult,
  gang: (turn, lease) => {
    const gang = turn.gang(lease)
    if (gang !== undefined) onGangTimer(turn, gang)
  },
  copy: (turn, lease) => {
    const copy = turn.state.table.copies[lease]
    if (copy !== undefined) onCopyTimer(turn, copy)
  }
})

/** What happens when a phase of a lease lasts too long (`LEASE_TRANSITIONS`). */
const ON_PHASE_OVER: Readonly<Record<LeasePhase, (turn: Turn, row: LeaseRow) => void>> = Object.freeze({
  held: (turn, row) => dropHold(turn, row, RefusalCode.holdExpired, 'hold:expired'),
  leased: formingOver,
  withdrawing: (turn, row) =>
    endLease(turn, row, EndCause.notStarted, 'the driver’s member did not answer the Withdraw'),
  running: termOver,
  lapsed: termOver,
  stopping: (turn, row) => stopWork(turn, row, row.ending?.usage !== undefined),
  ended: forgetLease,
  over: forgetLease,
  forgotten: () => undefined
})

function termOver(turn: Turn, row: LeaseRow): void {
  const afterLead = row.commit?.driver !== turn.options.self
  endLease(turn, row, EndCause.termOver, 'the lease’s term is over', { afterLead })
}

/**
 * There was no Started in time. The lead ends the attempt; another member asks to withdraw. Both wait while an environment is
 * being made.
 */
function formingOver(turn: Turn, row: LeaseRow): void {
  if (!isFunded(turn, row)) return endUnfunded(turn, row)
  if (waitsForPreparation(turn, row)) return turn.setTimer(timerKey('phase', row.lease), PREPARING_AGAIN_MS)
  const gang = turn.gang(row.lease)
  if (gang === undefined) return withdraw(turn, row)
  endUnstarted(turn, gang, 'not all members were ready within the phase timeout', firstUnready(gang) ?? '')
}
