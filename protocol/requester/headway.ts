/** Tracks a job's progress across attempts, and stops restarting a job that makes none (README, section 9.1). */
import { EndCause, type Outcome } from '../messages/messages.ts'
import { gangOf, type Headway, type Job } from './job.ts'
import { restartsOf } from './losses.ts'
import { elapsedMs } from './phases.ts'
import type { Judged } from './records.ts'
import type { Transition } from './transition.ts'

/** Without checkpoints or reports, running this much longer than any earlier attempt counts as progress. */
const LONGER_BY_MS = 60_000

/** Infrastructure failures: a provider, its node or Ray was lost. The program's own exit is never one. */
const LOSS_CAUSES: ReadonlySet<EndCause> = new Set([
  EndCause.providerLost,
  EndCause.driverLost,
  EndCause.runtimeFailed,
  EndCause.restarted,
  EndCause.lapsed,
  EndCause.unpaid
])

/** The known progress of the current attempt: its storage changes (`stored`) and its last reported step. */
export function headwayOf(transition: Transition, job: Job): Headway {
  const { stored = 0, step = 0 } = gangOf(job)?.headway ?? {}
  const report = transition.state.progress[job.job]
  return {
    stored: Math.max(stored, transition.live(job.job).stored ?? 0),
    step: Math.max(step, report?.attempt === job.attempt ? report.step : 0)
  }
}

/**
 * Decides whether another attempt may follow (`again`), and which progress to record (`judged`): the best so far
 * (`headway`), and the number of consecutive restarts without progress (`fruitless`). `judged` is empty unless a
 * restartable attempt was lost.
 */
export function judgeLoss(transition: Transition, job: Job, { cause }: Outcome): { again: boolean; judged: Judged } {
  const isRestartable = gangOf(job)?.startedAt !== undefined && job.spec.needs.minNodes >= 1 && !job.stopAsked
  if (!LOSS_CAUSES.has(cause)) return { again: false, judged: {} }
  if (job.again === true) return { again: true, judged: {} }
  if (!isRestartable) return { again: false, judged: {} }
  const ranMs = elapsedMs(transition.state, job.job, transition.at.monoMs)
  const current = { ...headwayOf(transition, job), ranMs }
  const { stored, step, ranMs: longestMs = 0 } = job.headway ?? { stored: 0, step: 0 }
  const hasProgressed = current.stored > stored || current.step > step || ranMs >= longestMs + LONGER_BY_MS
  const fruitless = restartsOf(job) === 0 || hasProgressed ? 0 : restartsWithoutProgress(job) + 1
  const headway = {
    stored: Math.max(stored, current.stored),
    step: Math.max(step, current.step),
    ranMs: Math.max(longestMs, ranMs)
  }
  return { again: fruitless < restartLimit(transition, job), judged: { headway, fruitless } }
}

/** Appends to the outcome why the job is not restarted. */
export function withGiveUpReason(transition: Transition, job: Job, outcome: Outcome): Outcome {
  const isGivenUp = LOSS_CAUSES.has(outcome.cause) && !job.stopAsked && job.again !== true
  const limit = restartLimit(transition, job)
  if (!isGivenUp || job.fruitless === undefined || job.fruitless < limit) return outcome
  const reason =
    limit === 0
      ? 'not restarted, because --restarts is 0'
      : `gave up after ${restartsOf(job)} restarts, because the last ${job.fruitless} made no progress over an earlier attempt; --restarts N allows more`
  return { ...outcome, detail: [outcome.detail, reason].filter((part) => part !== '').join('; ') }
}

/** Consecutive restarts without progress. Jobs from older versions recorded only their total restarts. */
function restartsWithoutProgress(job: Job): number {
  return job.fruitless ?? restartsOf(job)
}

/** The limit on consecutive restarts without progress. 0 disables restarts. */
export function restartLimit({ context }: Transition, { spec }: Job): number {
  return spec.maxRestarts ?? context.maxRestarts
}
