/** The phases of a trial, and the allowed transitions. */
import { statesOf, transitions } from '../states.ts'

/**
 * The next phase for each phase and event. A verdict is final: a trial leaves `stopping` only when its job ends.
 * `start`: the trial was submitted as a job. `halt`: it must end early, because of an early-stopping verdict, because
 * it stopped reporting, or because the study ended. `lose`: its provider was lost, or its job found none, so it needs
 * another job. `retry`: it ended without a result and is rerun from the beginning.
 */
export const TRIAL_TRANSITIONS = transitions({
  asked: { start: 'running', stop: 'stopped', fail: 'failed' },
  running: {
    report: 'running',
    halt: 'stopping',
    lose: 'asked',
    stop: 'stopped',
    complete: 'completed',
    fail: 'failed'
  },
  stopping: { stop: 'stopped', complete: 'completed', fail: 'failed' },
  stopped: { retry: 'asked' },
  completed: {},
  failed: { retry: 'asked' }
})

/**
 * `asked`: the searcher has suggested the trial's parameters, but it has no job. `stopping`: its verdict is known, but
 * its job has not ended. `stopped`, `completed` and `failed` are final, unless the trial is retried.
 */
export const TrialPhase = statesOf(TRIAL_TRANSITIONS)
export type TrialPhase = keyof typeof TrialPhase

export type TrialEvent = keyof (typeof TRIAL_TRANSITIONS)[TrialPhase]

/** The next phase, or undefined if the event has no effect in this phase. */
export function nextTrialPhase(phase: TrialPhase, event: TrialEvent): TrialPhase | undefined {
  return TRIAL_TRANSITIONS[phase][event]
}

/** Whether the trial has ended. */
export function isOver(phase: TrialPhase): boolean {
  return phase === TrialPhase.stopped || phase === TrialPhase.completed || phase === TrialPhase.failed
}

/** Whether the trial may have a running job. */
export function hasJob(phase: TrialPhase): boolean {
  return phase === TrialPhase.running || phase === TrialPhase.stopping
}
