/**
 * A job may name what it asks for if it cannot start as it is: any Python in place of the one that its project is made for. It
 * may take wheels in place of a conda environment. It gives up its packages only if it was submitted with that fallback.
 */
import { CONDA_UNSOLVED, needsConda } from '../fit/features.ts'
import type { Demands } from '../job-spec.ts'
import { EndCause, type JobId, RefusalCode } from '../messages/messages.ts'
import type { Job } from './job.ts'
import { lastStarted } from './losses.ts'
import { hasOptionalPackages } from './outcome.ts'
import type { Turn } from './turn.ts'

/**
 * Lets the job ask for less, if it may and has never started.
 * @param why for people
 * @returns whether it does. The caller then begins another attempt.
 */
export function relax(turn: Turn, id: JobId, why: string, funnel?: Job['funnel']): boolean {
  const job = turn.job(id)
  const [next] = job.spec.otherwise ?? []
  if (job.stopAsked || lastStarted(job) > 0 || next === undefined) return false
  if (needsConda(job.spec.needs)) {
    const isLast = !needsConda(next.needs)
    turn.record({ type: 'requester/relaxed', job: id, attempt: job.attempt })
    // A conda environment brings its own Python, so the provider's version is no news.
    if (isLast) turn.emit(job, 'job:relaxed', { why, packages: true, conda: false })
    return true
  }
  if (!keepsPackages(job, next)) return blamesPackages(job, next, funnel) && dropPackages(turn, id, why)
  turn.record({ type: 'requester/relaxed', job: id, attempt: job.attempt })
  turn.emit(job, 'job:relaxed', { why, packages: true })
  return true
}

/** Goes straight to the job's wheels if `why` says that its conda environment has no solution. */
export function relaxUnsolved(turn: Turn, id: JobId, why: string): boolean {
  const wheelsAt = turn.job(id).spec.otherwise?.findIndex(({ needs }) => !needsConda(needs)) ?? -1
  if (!why.includes(CONDA_UNSOLVED) || !needsConda(turn.job(id).spec.needs) || wheelsAt < 0) return false
  for (let step = 0; step <= wheelsAt; step++) if (!relax(turn, id, why)) return false
  return true
}

/** Goes straight to the job's fallback without packages. Returns whether it has one. */
export function dropPackages(turn: Turn, id: JobId, why: string): boolean {
  const job = turn.job(id)
  if (lastStarted(job) > 0 || !hasOptionalPackages(job.spec)) return false
  while (turn.job(id).spec.withoutPackages !== true)
    turn.record({ type: 'requester/relaxed', job: id, attempt: job.attempt, lostPackages: why })
  turn.emit(job, 'job:relaxed', { why, packages: false })
  return true
}

/** Whether providers failed to install the packages, or may be ruled out by what these need. */
function blamesPackages({ spec, lastFailure }: Job, next: Demands, funnel: Job['funnel'] | undefined): boolean {
  if (lastFailure?.cause === EndCause.preparing || lastFailure?.cause === EndCause.notStarted) return true
  if (spec.driverReason !== undefined || spec.needs.features?.length !== next.needs.features?.length) return true
  return funnel?.refused[RefusalCode.environment] !== undefined
}

/** Jobs that 0.3.0 submitted have last demands without their packages. */
function keepsPackages(job: Job, next: Demands): boolean {
  return next.requirements?.sha256 === job.spec.requirements?.sha256
}

/** The job with its next demands. Providers that failed to install the same packages are not asked again. */
export function relaxed(job: Job, { attempt, lostPackages }: { attempt: number; lostPackages?: string }): Job {
  const [next, ...otherwise] = job.spec.otherwise ?? []
  if (next === undefined) return job
  const { requirements: _, driverReason: _reason, otherwise: _otherwise, ...spec } = job.spec
  const { fitting: _fitting, ...rest } = job
  const losesConda = needsConda(spec.needs) && !needsConda(next.needs)
  return {
    ...rest,
    spec: { ...spec, ...next, ...(otherwise.length === 0 ? {} : { otherwise }) },
    relaxed: attempt,
    ...(lostPackages === undefined ? {} : { lostPackages }),
    ...(losesConda ? { lostConda: true as const } : {}),
    ...(spec.needs.python === '' || needsConda(spec.needs)
      ? {}
      : { projectPython: job.projectPython ?? spec.needs.python }),
    failures: 0,
    ...(keepsPackages(job, next) && !losesConda ? {} : { excluded: {}, lastFailure: undefined })
  }
}
