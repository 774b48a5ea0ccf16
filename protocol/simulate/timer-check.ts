/**
 * Checks that no stale timer fires (invariant I12 in protocol/README.md). It follows the state machine's decisions, not
 * the timing of their effects.
 */
import type { Input } from '../inputs.ts'
import type { Decision, Moment } from '../state-machine.ts'
import type { PeerRecord, PeerState } from '../peer.ts'
import { isRunning } from '../provider/lease-phases.ts'
import { parseTimerKey } from '../requester/phases.ts'

/** Tolerance for rounding when a timer is converted to a drifting clock. */
const ROUNDING_MS = 2

/** Tracks the timers that one process's state machine has set. */
export class TimerCheck {
  #timers = new Map<string, { dueMonoMs: number; phase: string | undefined }>()

  /** Returns the violation in this transition, if any. Must be called for every transition. */
  observe(before: PeerState, input: Input, at: Moment, decision: Decision<PeerState, PeerRecord>): string | undefined {
    const fault = input.type === 'timer' ? this.#fire(before, input.key, at.monoMs) : undefined
    for (const effect of decision.effects) {
      if (effect.type === 'clearTimer') this.#timers.delete(effect.key)
      if (effect.type !== 'setTimer') continue
      this.#timers.set(effect.key, {
        dueMonoMs: at.monoMs + effect.afterMs,
        phase: phaseOf(decision.state, effect.key)
      })
    }
    return fault
  }

  #fire(state: PeerState, key: string, monoMs: number): string | undefined {
    const timer = this.#timers.get(key)
    this.#timers.delete(key)
    if (timer === undefined) return `${key} fired although it was cleared`
    if (monoMs + ROUNDING_MS < timer.dueMonoMs) return `${key} fired ${timer.dueMonoMs - monoMs} ms early`
    const phase = phaseOf(state, key)
    return phase === timer.phase ? undefined : `${key} was set in ${timer.phase} and fired in ${phase}`
  }
}

/** The phase that a timer limits. Undefined for timers whose meaning does not depend on a phase. */
function phaseOf({ requester, provider }: PeerState, key: string): string | undefined {
  const requesterTimer = parseTimerKey(key)
  if (requesterTimer !== undefined) {
    const job = requester.jobs[requesterTimer.job]
    return `${job?.state} of attempt ${job?.attempt}`
  }
  const [, kind, job, attempt] = key.split('/')
  if (kind === 'gang') return provider.table.gangs[`${job}/${attempt}`]?.phase
  const row = kind === 'phase' ? provider.table.leases[`${job}/${attempt}`] : undefined
  return row && `${isRunning(row.phase) ? 'running' : row.phase} of epoch ${row.epoch}`
}
