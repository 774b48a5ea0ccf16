/** How far a job gets in its attempts, and when it is pointless to start it again (README, section 9.1). */
import { EndCause, type Outcome } from '../messages/messages.ts'
import { gangOf, type Job } from './job.ts'
import { restartsOf } from './losses.ts'
import { elapsedMs } from './phases.ts'
import type { Turn } from './turn.ts'

/**
 * A program that neither stores nor reports anything gets further if it runs this much longer than in every attempt
 * before.
 */
const LONGER_BY_MS = 60_000

/** How far a program has got. */
export interface Headway {
  /** Changes of the run's storage. */
  stored: number
  /** The step of its last report. */
  step: number
  /** Its running time. Only compared, so that a program that shows nothing is not given up too early. */
  ranMs?: number
}

/** What is recorded about a lost attempt. */
export interface Judged {
  headway?: Headway
  fruitless?: number
}

/** Causes that say that a provider, its node or Ray went away. How the program itself ended is never one of them. */
const LOSSES: ReadonlySet<EndCause> = new Set([
  EndCause.providerLost,
  EndCause.driverLost,
  EndCause.runtimeFailed,
  EndCause.restarted,
  EndCause.lapsed
])

/** How far the current attempt has got, as far as this peer has heard. */
export function headwayOf(turn: Turn, job: Job): Headway {
  const { stored = 0, step = 0 } = gangOf(job)?.headway ?? {}
  const report = turn.state.progress[job.job]
  return {
    stored: Math.max(stored, turn.live(job.job).stored ?? 0),
    step: Math.max(step, report?.attempt === job.attempt ? report.step : 0)
  }
}

/**
 * Judges an end of the current attempt: whether another attempt may follow, and what to record. `judged` is empty if the
 * end is no loss of an attempt that can begin again.
 */
export function judgeLoss(turn: Turn, job: Job, { cause }: Outcome): { again: boolean; judged: Judged } {
  const mayLose = gangOf(job)?.startedAt !== undefined && job.spec.needs.minNodes >= 1 && !job.stopAsked
  if (!LOSSES.has(cause)) return { again: false, judged: {} }
  if (job.again === true) return { again: true, judged: {} }
  if (!mayLose) return { again: false, judged: {} }
  const ranMs = elapsedMs(turn.state, job.job, turn.at.monoMs)
  const now = { ...headwayOf(turn, job), ranMs }
  const { stored, step, ranMs: longestMs = 0 } = job.headway ?? { stored: 0, step: 0 }
  const isFurther = now.stored > stored || now.step > step || ranMs >= longestMs + LONGER_BY_MS
  const fruitless = restartsOf(job) === 0 || isFurther ? 0 : fruitlessOf(job) + 1
  const headway = {
    stored: Math.max(stored, now.stored),
    step: Math.max(step, now.step),
    ranMs: Math.max(longestMs, ranMs)
  }
  return { again: fruitless < mostRestarts(turn, job), judged: { headway, fruitless } }
}

/** Adds to a final loss why the job does not start again. */
export function withGivenUp(turn: Turn, job: Job, outcome: Outcome): Outcome {
  const isGivenUp = LOSSES.has(outcome.cause) && !job.stopAsked && job.again !== true
  const most = mostRestarts(turn, job)
  if (!isGivenUp || job.fruitless === undefined || job.fruitless < most) return outcome
  const why =
    most === 0
      ? 'not restarted, because --restarts is 0'
      : `gave up after ${restartsOf(job)} restarts, because the last ${job.fruitless} made no progress over an earlier attempt; --restarts N allows more`
  return { ...outcome, detail: [outcome.detail, why].filter((part) => part !== '').join('; ') }
}

/** Jobs of older versions have only counted their restarts. */
function fruitlessOf(job: Job): number {
  return job.fruitless ?? restartsOf(job)
}

/** How many attempts in a row may get no further. 0: the job never starts again. */
export function mostRestarts({ context }: Turn, { spec }: Job): number {
  return spec.maxRestarts ?? context.maxRestarts
}
