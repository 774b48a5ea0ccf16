/**
 * The identity of a run: all that decides about the result of a map or a step. Work is reused only under the same identity.
 * Every field of a job counts unless it is named here, so a new field cannot cause a stale result.
 */
import { hash } from 'node:crypto'
import { given } from '../../../core/given.ts'
import { jobInAddress } from '../../../files/data/address.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { type ProgramJob, withoutPacking } from '../program-job.ts'
import { limitCurrency } from '../../../jobs/fields/limit-unit.ts'

/** What a job reads from outside its working directory. */
export interface Contents {
  /** The requirements file with all that it includes. */
  requirements: string
  /** The digest of each data set, or its address if that fixes its content. */
  data: Array<[name: string, content: string]>
}

/** They say when and where a job runs and who is notified, and change no result. */
const SCHEDULING_FIELDS = ['waitMs', 'notify', 'doneBy', 'prefer', 'only', 'times', 'prices']
/** They count by their `Contents`, or by the digests of code and inputs. */
const PATH_FIELDS = ['requirements', 'requirementsText', 'data', 'origin', 'declared']

function contentsOf({ requirementsText = '', data = [] }: ProgramJob): Contents {
  return { requirements: requirementsText, data: data.map(({ name, path = '', listing }) => [name, listing ?? path]) }
}

/** Pins a job of 0.4.0 or 0.5.0, which stored its contents beside it. */
export function withStoredContents<Job extends ProgramJob>(job: Job, contents: Contents | undefined): Job {
  if (contents === undefined) return job
  const data = job.data?.map((set, at) => {
    const content = contents.data[at]?.[1] ?? ''
    return isHubAddress(content) || jobInAddress(content) !== undefined ? set : { ...set, listing: content }
  })
  return { ...job, ...given({ data, requirementsText: job.requirements && contents.requirements }) }
}

export interface RunParts {
  /** Pinned. */
  job: ProgramJob
  env: Record<string, string>
  /** The digest of the files that the program can use. */
  code: string
}

/** @param more what else decides about the result */
export function identityOf({ job, env, code }: RunParts, ...more: unknown[]): string {
  const contents = contentsOf(job)
  // Results that were paid for must outlast a new cost limit. One in credits counts, because stored identities include it.
  const maxPriceMicroPerGpuHour = limitCurrency(job.needs) === undefined ? job.needs.maxPriceMicroPerGpuHour : 0
  const needs = { ...job.needs, maxPriceMicroPerGpuHour, limitUnit: undefined }
  const fields = Object.entries(withoutHints(withoutPacking({ ...job, needs }))).filter(
    ([name]) => ![...SCHEDULING_FIELDS, ...PATH_FIELDS, 'maxCostMicro'].includes(name)
  )
  const variables = Object.entries(env).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return digestOf([Object.fromEntries(fields), contents.requirements, contents.data, variables, code, ...more])
}

/** Work that still runs needs new jobs when this changes, even under the same identity. */
export function priceLimitOf({
  needs,
  maxCostMicro
}: Pick<ProgramJob, 'needs'> & { maxCostMicro?: number | undefined }): string {
  return JSON.stringify([needs.maxPriceMicroPerGpuHour, needs.limitUnit, maxCostMicro])
}

/** These follow from the project's files. Results of 0.4.0 were stored without them, and must still be found. */
function withoutHints(job: ProgramJob): ProgramJob {
  if (job.packages === undefined) return job
  const { raylessImports, isOptional: _, changes, ...packages } = job.packages
  const hasOnlyHints = (raylessImports ?? changes) !== undefined && JSON.stringify(packages) === '{"text":""}'
  return { ...job, packages: hasOnlyHints ? undefined : packages }
}

export function digestOf(value: unknown): string {
  return hash('sha256', JSON.stringify(value))
}
