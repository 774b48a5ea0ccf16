/**
 * The phases of a lease at its provider, and the allowed transitions. It begins as a hold, a short reservation of units
 * that the requester's Commit message turns into a lease. It is `lapsed` while its renewals are overdue.
 */
import { statesOf, transitions } from '../states.ts'

/**
 * The next phase for each phase and event. A stop takes precedence over a start: only `stopped` leads out of
 * `stopping`. Every phase has a timeout:
 * - `held`: the hold expires after `holdTtlMs`
 * - `leased`: withdraws (or, at the lead, ends the attempt) after `phaseTimeoutMs`
 * - `withdrawing`: ends, unbilled, 10 s after the first Withdraw
 * - `running`, `lapsed`: ends after `termMs`
 * - `stopping`: the stop is requested again every 30 s
 * - `ended`: is forgotten 10 min after the acknowledgement, or after `retentionMs`
 * - `over`: is forgotten after 10 min
 */
export const LEASE_TRANSITIONS = transitions({
  held: { commit: 'leased', drop: 'over' },
  leased: { start: 'running', withdraw: 'withdrawing', end: 'stopping' },
  withdrawing: { start: 'running', end: 'stopping' },
  running: { renew: 'running', lapse: 'lapsed', end: 'stopping' },
  lapsed: { renew: 'running', end: 'stopping' },
  stopping: { stopped: 'ended' },
  ended: { forget: 'forgotten' },
  over: { forget: 'forgotten' },
  forgotten: {}
})

/**
 * `over`: a hold that ended without a Commit. `ended`: LeaseEnd is journalled and repeated until it is acknowledged.
 */
export const LeasePhase = statesOf(LEASE_TRANSITIONS)
export type LeasePhase = keyof typeof LeasePhase

export type LeaseEvent = keyof (typeof LEASE_TRANSITIONS)[LeasePhase]

/** The next phase, or undefined if the event has no effect in this phase. */
export function nextPhase(phase: LeasePhase, event: LeaseEvent): LeasePhase | undefined {
  return LEASE_TRANSITIONS[phase][event]
}

/**
 * Whether the units are occupied in this phase. A competing attempt can still preempt a hold, if its ID has a larger
 * hash.
 */
export function takesUnits(phase: LeasePhase): boolean {
  return phase !== LeasePhase.ended && phase !== LeasePhase.over && phase !== LeasePhase.forgotten
}

/** Whether the lease is committed and its end has not begun. */
export function isLive(phase: LeasePhase): boolean {
  return nextPhase(phase, 'end') !== undefined
}

/** Whether the lease has started and its end has not begun. */
export function isRunning(phase: LeasePhase): boolean {
  return phase === LeasePhase.running || phase === LeasePhase.lapsed
}
