/**
 * A job may name what it asks for if it cannot start as it is: any Python in place of the one that its project is made for. It
 * never gives up its packages, but may take their wheels in place of a conda environment.
 */
import { CONDA_UNSOLVED, needsConda } from '../fit/features.ts'
import type { Demands } from '../machine.ts'
import type { JobId } from '../messages/messages.ts'
import type { Job } from './job.ts'
import { lastStarted } from './losses.ts'
import type { Turn } from './turn.ts'

/**
 * Lets the job ask for less, if it may and has never started.
 * @param why for people
 * @returns whether it does. The caller then begins another attempt.
 */
export function relax(turn: Turn, id: JobId, why: string): boolean {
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
  if (!keepsPackages(job, next)) return false
  turn.record({ type: 'requester/relaxed', job: id, attempt: job.attempt })
  // In 0.3.0 `packages` was false if the job gave its packages up.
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

/** Jobs that 0.3.0 submitted have last demands without their packages. */
function keepsPackages(job: Job, next: Demands): boolean {
  return next.requirements?.sha256 === job.spec.requirements?.sha256
}

/** The job with its next demands. Providers that failed to install the same packages are not asked again. */
export function relaxed(job: Job, attempt: number): Job {
  const [next, ...otherwise] = job.spec.otherwise ?? []
  if (next === undefined) return job
  const { requirements: _, driverReason: _reason, otherwise: _otherwise, ...spec } = job.spec
  const { fitting: _fitting, ...rest } = job
  const losesConda = needsConda(spec.needs) && !needsConda(next.needs)
  return {
    ...rest,
    spec: { ...spec, ...next, ...(otherwise.length === 0 ? {} : { otherwise }) },
    relaxed: attempt,
    ...(losesConda ? { lostConda: true as const } : {}),
    ...(spec.needs.python === '' || needsConda(spec.needs)
      ? {}
      : { projectPython: job.projectPython ?? spec.needs.python }),
    failures: 0,
    ...(keepsPackages(job, next) && !losesConda ? {} : { excluded: {}, lastFailure: undefined })
  }
}
