/**
 * Routes the timers of leases, gangs and backup copies of results. Their keys are
 * `provider/<kind>/<job>/<attempt>[/<peer>]`. A timer for something that no longer exists is ignored.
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
import { onIntroductionOver, sendUsageReport } from './introductions.ts'
import { askRenewal, checkOrphan, lapse } from './lease/renewal.ts'
import type { LeaseRow } from './state.ts'
import type { LeasePhase } from './lease-phases.ts'
import { timerKey, type Transition } from './transition.ts'
import { pruneQueue } from './waiting.ts'
import { endUnfunded, isFunded, readDeposit } from './lease/deposit.ts'

/** Handles a timer and returns the lease that it is about. */
export function onTimer(transition: Transition, key: string): LeaseKey[] {
  const [owner, kind = '', job, attempt, peer = ''] = key.split('/')
  if (owner !== 'provider' || job === undefined || attempt === undefined) return []
  const lease = `${job}/${attempt}`
  const row = transition.row(lease)
  if (row !== undefined && Object.hasOwn(LEASE_TIMERS, kind)) LEASE_TIMERS[kind]?.(transition, row)
  if (kind === 'offer') sendOffer(transition, lease, peer)
  if (Object.hasOwn(GANG_TIMERS, kind)) GANG_TIMERS[kind]?.(transition, lease)
  return [lease]
}

const LEASE_TIMERS: Readonly<Record<string, (transition: Transition, row: LeaseRow) => void>> = Object.freeze({
  phase: (transition, row) => PHASE_TIMEOUT_HANDLERS[row.phase](transition, row),
  lapse,
  deposit: readDeposit,
  late: askRenewal,
  orphan: checkOrphan,
  beat: onHeartbeatTimer,
  use: sendUsageReport,
  ready: sendReady,
  withdraw: (transition, row) => sendWithdraw(transition, row.lease),
  exited: (transition, row) => sendExited(transition, row.lease),
  leaseEnd: (transition, row) => sendEnd(transition, row.lease)
})

const GANG_TIMERS: Readonly<Record<string, (transition: Transition, lease: LeaseKey) => void>> = Object.freeze({
  // A queued requester's reservation has expired. The next requester is notified at the end of this transition.
  call: pruneQueue,
  introduced: onIntroductionOver,
  started: sendStarted,
  members: repeatMemberList,
  inspection: onInspectionOver,
  finish: sendFinish,
  result: sendResult,
  gang: (transition, lease) => {
    const gang = transition.gang(lease)
    if (gang !== undefined) onGangTimer(transition, gang)
  },
  copy: (transition, lease) => {
    const copy = transition.state.table.copies[lease]
    if (copy !== undefined) onCopyTimer(transition, copy)
  }
})

/** What happens when a phase of a lease lasts too long (`LEASE_TRANSITIONS`). */
const PHASE_TIMEOUT_HANDLERS: Readonly<Record<LeasePhase, (transition: Transition, row: LeaseRow) => void>> =
  Object.freeze({
    held: (transition, row) => dropHold(transition, row, RefusalCode.holdExpired, 'hold:expired'),
    leased: onStartTimeout,
    withdrawing: (transition, row) =>
      endLease(transition, row, EndCause.notStarted, 'the driver’s member did not answer the Withdraw'),
    running: onTermExpired,
    lapsed: onTermExpired,
    stopping: (transition, row) => stopWork(transition, row, row.ending?.usage !== undefined),
    ended: forgetLease,
    over: forgetLease,
    forgotten: () => undefined
  })

function onTermExpired(transition: Transition, row: LeaseRow): void {
  const afterLead = row.commit?.driver !== transition.options.self
  endLease(transition, row, EndCause.termOver, 'the lease’s term is over', { afterLead })
}

/**
 * Started did not arrive in time. The lead ends the attempt; any other member asks to withdraw. Both keep waiting while
 * an environment is being built.
 */
function onStartTimeout(transition: Transition, row: LeaseRow): void {
  if (!isFunded(transition, row)) return endUnfunded(transition, row)
  if (waitsForPreparation(transition, row)) return transition.setTimer(timerKey('phase', row.lease), PREPARING_AGAIN_MS)
  const gang = transition.gang(row.lease)
  if (gang === undefined) return withdraw(transition, row)
  endUnstarted(transition, gang, 'not all members were ready within the phase timeout', firstUnready(gang) ?? '')
}
