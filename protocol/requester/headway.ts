/** Tracks a job's progress across attempts, and stops restarting a job that makes none (README, section 9.1). */
import { EndCause, type Outcome, ReasonCode } from '../messages/messages.ts'
import { gangOf, type Headway, type Job } from './job.ts'
import { restartsOf } from './losses.ts'
import { elapsedMs } from './phases.ts'
import type { Judged } from './records.ts'
import type { Transition } from './transition.ts'
import { isOwnerStop, MAX_OWNER_STOPS } from '../messages/owner-stop.ts'

/** Without checkpoints or reports, running this much longer than any earlier attempt counts as progress. */
const LONGER_BY_MS = 60_000
const NO_HEADWAY: Headway = { stored: 0, step: 0 }

/** Infrastructure failures: a provider, its node or Ray was lost. The program's own exit is never one. */
const LOSS_CAUSES: ReadonlySet<EndCause> = new Set([
  EndCause.providerLost,
  EndCause.driverLost,
  EndCause.runtimeFailed,
  EndCause.restarted,
  EndCause.lapsed,
  EndCause.unpaid
])

/** The known progress of the current attempt: storage changes (`stored`), reported step and checkpoints. */
export function headwayOf(transition: Transition, job: Job): Headway {
  const { stored = 0, checkpointAttempt = 0 } = transition.live(job.job)
  const report = transition.state.progress[job.job]
  const step = report?.attempt === job.attempt ? report.step : 0
  return furthest({ stored, step, checkpointAttempt }, gangOf(job)?.headway)
}

function furthest(a: Headway, b: Headway = NO_HEADWAY): Headway {
  const checkpointAttempt = Math.max(a.checkpointAttempt ?? 0, b.checkpointAttempt ?? 0)
  return {
    stored: Math.max(a.stored, b.stored),
    step: Math.max(a.step, b.step),
    ...(checkpointAttempt > 0 && { checkpointAttempt })
  }
}

export function isFurther(a: Headway, b: Headway = NO_HEADWAY): boolean {
  return a.stored > b.stored || a.step > b.step || (a.checkpointAttempt ?? 0) > (b.checkpointAttempt ?? 0)
}

/** Any member may be the one that writes checkpoints. */
export function noteCheckpoint(transition: Transition, { job, attempt }: Job, checkpointAttempt = 0): void {
  if (checkpointAttempt <= attempt && checkpointAttempt > (transition.live(job).checkpointAttempt ?? 0))
    transition.updateLive(job, { checkpointAttempt })
}

/**
 * Decides whether another attempt may follow (`again`), and which progress to record (`judged`): the best so far
 * (`headway`), and the number of consecutive restarts without progress (`fruitless`). `judged` is empty unless a
 * restartable attempt was lost.
 */
export function judgeLoss(transition: Transition, job: Job, outcome: Outcome): { again: boolean; judged: Judged } {
  const isRestartable = gangOf(job)?.startedAt !== undefined && job.spec.needs.minNodes >= 1 && !job.stopAsked
  if (!LOSS_CAUSES.has(outcome.cause) || outcome.reasonCode === ReasonCode.requesterRemoved)
    return { again: false, judged: {} }
  if (job.again === true) return { again: true, judged: {} }
  // A job that left its GPUs idle would do so again.
  if (!isRestartable || outcome.reasonCode === ReasonCode.gpusIdle) return { again: false, judged: {} }
  const ranMs = elapsedMs(transition.state, job.job, transition.at.monoMs)
  const current = headwayOf(transition, job)
  const longestMs = job.headway?.ranMs ?? 0
  const hasProgressed = isFurther(current, job.headway) || ranMs >= longestMs + LONGER_BY_MS
  const isExcused = isOwnerStop(outcome) && restartsOf(job) < MAX_OWNER_STOPS
  const fruitless = restartsOf(job) === 0 || hasProgressed ? 0 : (job.fruitless ?? 0) + (isExcused ? 0 : 1)
  const headway = { ...furthest(current, job.headway), ranMs: Math.max(longestMs, ranMs) }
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

/** The limit on consecutive restarts without progress. 0 disables restarts. */
export function restartLimit({ context }: Transition, { spec }: Job): number {
  return spec.maxRestarts ?? context.maxRestarts
}
