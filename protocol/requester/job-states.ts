/** The states of a job at its requester, with a frozen table of transitions (README section 5). */
import { statesOf, transitions } from '../states.ts'

/** Transitions that the lead's messages can trigger in any committed state. */
const FROM_LEAD = { finish: 'finishing', result: 'fetching', end: 'ended' } as const

/**
 * The next state for each state and event. Events that are not listed have no effect. `retry` means that the attempt is
 * over and can no longer start.
 */
export const JOB_TRANSITIONS = transitions({
  waiting: { offer: 'offered', plan: 'planned', end: 'ended' },
  offered: { plan: 'planned', retry: 'waiting', end: 'ended' },
  planned: { award: 'awarding', retry: 'waiting', end: 'ended' },
  awarding: { commit: 'committing', retry: 'waiting', end: 'ended' },
  committing: { lease: 'forming', start: 'running', withdraw: 'withdrawing', retry: 'waiting', ...FROM_LEAD },
  forming: { start: 'running', withdraw: 'withdrawing', retry: 'waiting', ...FROM_LEAD },
  withdrawing: { retry: 'waiting', ...FROM_LEAD },
  running: { finish: 'finishing', lose: 'salvaging', result: 'fetching', end: 'ended' },
  finishing: { lose: 'salvaging', result: 'fetching', end: 'ended' },
  fetching: { end: 'ended' },
  salvaging: { retry: 'waiting', result: 'fetching', end: 'ended' },
  ended: {}
})

/**
 * - `waiting`: between two attempts, until suitable providers are free again, or until other jobs have succeeded
 * - `withdrawing`: a committed attempt was abandoned. No other one begins before its lead has responded
 * - `fetching`: the result is known, and its files are being downloaded
 * - `salvaging`: the lead is lost, or with `minNodes` the whole attempt. The other members end; then their outputs are
 *   collected, or another attempt follows
 * - `ended`: the only terminal state. Its cause says how the job ended
 */
export const JobState = statesOf(JOB_TRANSITIONS)
export type JobState = keyof typeof JobState

export type JobEvent = keyof (typeof JOB_TRANSITIONS)[JobState]

/** The next state, or undefined if the event has no effect in this state. */
export function nextJobState(state: JobState, event: JobEvent): JobState | undefined {
  return JOB_TRANSITIONS[state][event]
}
