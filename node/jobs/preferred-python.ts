/**
 * Selects a job's Python version. A remotely called function should run on its caller's version, because behavior
 * differs between versions (for example `sum` of floats).
 */
import type { JobSubmission } from './job.ts'

/** Makes this version the job's first choice, unless its project excludes it. */
export function preferringPython<T extends Pick<JobSubmission, 'packages'>>(job: T, preferred: string | undefined): T {
  if (preferred === undefined) return job
  const { text = '', python = preferred, otherPythons = [] } = job.packages ?? {}
  const allowed = [python, ...otherPythons]
  if (!allowed.includes(preferred)) return job
  const others = allowed.filter((version) => version !== preferred)
  return { ...job, packages: { ...job.packages, text, python: preferred, otherPythons: others } }
}
