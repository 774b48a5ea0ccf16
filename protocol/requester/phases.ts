/** Timers and time limits of a job's states. */
import {
  ANSWER_TTL_MS,
  AWARD_MS,
  BID_VALID_MS,
  BID_WINDOW_MS,
  COMMIT_MS,
  DEFAULT_TERMS,
  FINISH_AT_MOST_MS,
  FINISH_MS,
  FORMING_GRACE_MS,
  REFETCH_MS,
  SALVAGE_MS,
  STOP_MS
} from '../limits.ts'
import { gangOf, type Job } from './job.ts'
import type { JobState } from './job-states.ts'
import { liveOf, type RequesterState } from './state.ts'
import { type RequesterContext } from './options.ts'

/** A job's timers, with keys `requester/<job>/<name>`. `phase` limits the time in every state. */
export const TIMER_NAMES = ['phase', 'repeat', 'window', 'grants', 'watch', 'renew'] as const
export type TimerName = (typeof TIMER_NAMES)[number]

/** Timers that are cleared when a job leaves the state. */
export const STATE_TIMERS: Readonly<Record<JobState, readonly TimerName[]>> = Object.freeze({
  waiting: [],
  offered: ['repeat', 'window'],
  planned: [],
  awarding: ['repeat', 'grants'],
  committing: ['repeat'],
  forming: ['repeat', 'watch'],
  withdrawing: ['repeat'],
  running: ['repeat', 'watch', 'renew'],
  finishing: ['repeat'],
  fetching: ['repeat'],
  salvaging: ['repeat'],
  ended: []
})

/**
 * The name under which `swarm job show --timing` shows the time in a state. Packing and the first offer are in the
 * node's own span `offer`.
 */
export const STATE_SPANS: Readonly<Partial<Record<JobState, string>>> = Object.freeze({
  waiting: 'waiting',
  offered: 'bids',
  planned: 'award',
  awarding: 'grants',
  committing: 'leases',
  forming: 'forming',
  withdrawing: 'withdrawing',
  running: 'running',
  finishing: 'finishing',
  fetching: 'result',
  salvaging: 'result'
})

export function timerKey(job: string, name: TimerName): string {
  return `requester/${job}/${name}`
}

/** Parses the key of a requester's timer. Undefined for any other key. */
export function parseTimerKey(key: string): { job: string; name: TimerName } | undefined {
  const [prefix, job, name, ...rest] = key.split('/')
  const timerName = TIMER_NAMES.find((one) => one === name)
  return prefix !== 'requester' || job === undefined || timerName === undefined || rest.length > 0
    ? undefined
    : { job, name: timerName }
}

/** How long a job may stay in its state, in ms. Always finite, so that every state ends by itself. */
export function phaseMs(state: RequesterState, job: Job, context: RequesterContext, monoMs: number): number {
  const terms = gangOf(job)?.terms ?? { ...DEFAULT_TERMS, ...context.terms, termMs: job.spec.needs.termMs }
  const { enteredMonoMs } = liveOf(state, job.job)
  const termLeftMs = job.stopAsked ? 0 : Math.max(1, terms.termMs - elapsedMs(state, job.job, monoMs))
  // A lost provider of any attempt may use up its advance payment before it sends its receipt.
  const billableMs = Object.values(job.gangs).map(({ terms: { advanceMs, retentionMs } }) =>
    advanceMs === undefined ? 0 : advanceMs + Math.max(retentionMs, ANSWER_TTL_MS)
  )
  const limits: Record<JobState, number> = {
    waiting: job.waitMs,
    offered: job.spec.times?.bidsMs ?? BID_WINDOW_MS,
    planned: BID_VALID_MS,
    awarding: AWARD_MS,
    committing: COMMIT_MS,
    forming: terms.phaseTimeoutMs + FORMING_GRACE_MS,
    withdrawing: terms.phaseTimeoutMs,
    running: termLeftMs + STOP_MS,
    finishing: Math.max(1, Math.min(FINISH_MS, FINISH_AT_MOST_MS - (monoMs - enteredMonoMs))),
    fetching: REFETCH_MS,
    // A restart waits for the reachable members to end, so it allows for their grace period.
    salvaging: SALVAGE_MS + (job.again === true ? (terms.graceMs ?? 0) : 0),
    // A provider that has missed a cancellation may return at any time in the term, and must get its Release then.
    ended: Math.max(terms.retentionMs, ANSWER_TTL_MS, terms.unattended === true ? terms.termMs : 0, ...billableMs)
  }
  return limits[job.state]
}

/**
 * Milliseconds since Started on this process's monotonic clock. After a restart the count continues from the last
 * journalled value.
 */
export function elapsedMs(state: RequesterState, job: string, monoMs: number): number {
  const live = liveOf(state, job)
  return Math.max(0, live.clockElapsedMs + monoMs - live.clockMonoMs)
}
