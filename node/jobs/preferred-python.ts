/** A function that is called remotely should run on its caller's Python: `sum` of floats, for one, differs between versions. */
import type { JobSubmission } from './job.ts'

/** Asks first for this version, unless the job's project excludes it. */
export function preferringPython<T extends Pick<JobSubmission, 'packages'>>(job: T, preferred: string | undefined): T {
  if (preferred === undefined) return job
  const { text = '', python = preferred, otherPythons = [] } = job.packages ?? {}
  const allowed = [python, ...otherPythons]
  if (!allowed.includes(preferred)) return job
  const others = allowed.filter((version) => version !== preferred)
  return { ...job, packages: { ...job.packages, text, python: preferred, otherPythons: others } }
}
