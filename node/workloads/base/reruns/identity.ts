/**
 * A run's identity is a digest of everything that determines the result of a map or step. Results are reused only if it
 * matches. Every job field is included unless this file excludes it, so a new field cannot cause a stale result.
 */
import { hash } from 'node:crypto'
import { type ProgramJob, withoutPacking } from '../program-job.ts'
import { limitCurrency } from '../../../jobs/fields/limit-unit.ts'

/** The content that a job reads from outside its working directory. */
interface Contents {
  /** The text of the requirements file, with its includes. */
  requirements: string
  /** Each dataset's digest, or its address if that already pins the content. */
  data: Array<[name: string, content: string]>
}

/** These fields only control when and where a job runs and who is notified. They do not affect results. */
const SCHEDULING_FIELDS = ['waitMs', 'notify', 'doneBy', 'prefer', 'only', 'withinSetting', 'times', 'prices']
/** These fields are left out, because `Contents` or the digests of the code and inputs already cover them. */
const PATH_FIELDS = ['requirements', 'requirementsText', 'data', 'origin', 'declared', 'local']

function contentsOf({ requirementsText = '', data = [] }: ProgramJob): Contents {
  return { requirements: requirementsText, data: data.map(({ name, path = '', listing }) => [name, listing ?? path]) }
}

export interface RunParts {
  /** The job, with its datasets and requirements pinned. */
  job: ProgramJob
  env: Record<string, string>
  /** The digest of the files that the program can use. */
  code: string
}

/**
 * Computes a run's identity.
 * @param extraParts further values that affect the result
 */
export function identityOf({ job, env, code }: RunParts, ...extraParts: unknown[]): string {
  const contents = contentsOf(job)
  // Paid results must survive a change of the cost limit. A price limit in credits is still included, because stored
  // identities contain it.
  const maxPriceMicroPerGpuHour = limitCurrency(job.needs) === undefined ? job.needs.maxPriceMicroPerGpuHour : 0
  const needs = { ...job.needs, maxPriceMicroPerGpuHour, limitUnit: undefined }
  // A new commit of the same files repeats nothing.
  const repository = job.repository?.subdir ? { subdir: job.repository.subdir } : undefined
  const fields = Object.entries(withoutHints(withoutPacking({ ...job, needs, repository }))).filter(
    ([name]) => ![...SCHEDULING_FIELDS, ...PATH_FIELDS, 'maxCostMicro'].includes(name)
  )
  const variables = Object.entries(env).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return digestOf([Object.fromEntries(fields), contents.requirements, contents.data, variables, code, ...extraParts])
}

/** A key for the job's price limits. If it changes, running work needs new jobs, even if its identity is the same. */
export function priceLimitOf({
  needs,
  maxCostMicro
}: Pick<ProgramJob, 'needs'> & { maxCostMicro?: number | undefined }): string {
  return JSON.stringify([needs.maxPriceMicroPerGpuHour, needs.limitUnit, maxCostMicro])
}

/** Removes the package hints, which are derived from the project's files. Stored identities do not contain them. */
function withoutHints(job: ProgramJob): ProgramJob {
  if (job.packages === undefined) return job
  const { raylessImports, isOptional: _, changes, ...packages } = job.packages
  const hasOnlyHints = (raylessImports ?? changes) !== undefined && JSON.stringify(packages) === '{"text":""}'
  return { ...job, packages: hasOnlyHints ? undefined : packages }
}

export function digestOf(value: unknown): string {
  return hash('sha256', JSON.stringify(value))
}
