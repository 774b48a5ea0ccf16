/**
 * A job may name what it asks for if it cannot start as it is: any Python in place of the one that its project is made for. It
 * never gives up its packages.
 */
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
  if (job.stopAsked || lastStarted(job) > 0 || next === undefined || !keepsPackages(job, next)) return false
  turn.record({ type: 'requester/relaxed', job: id, attempt: job.attempt })
  // In 0.3.0 `packages` was false if the job gave its packages up.
  turn.emit(job, 'job:relaxed', { why, packages: true })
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
  return {
    ...rest,
    spec: { ...spec, ...next, ...(otherwise.length === 0 ? {} : { otherwise }) },
    relaxed: attempt,
    ...(spec.needs.python === '' ? {} : { projectPython: job.projectPython ?? spec.needs.python }),
    failures: 0,
    ...(keepsPackages(job, next) ? {} : { excluded: {}, lastFailure: undefined })
  }
}
