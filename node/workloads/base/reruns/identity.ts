/**
 * The identity of a run: all that decides about the result of a map or a step. Work is reused only under the same identity.
 * Every field of a job counts unless it is named here, so a new field cannot cause a stale result.
 */
import { hash } from 'node:crypto'
import { jobAddress, jobInAddress } from '../../../files/data/address.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { readRequirementsFile } from '../../../lease/environment/packages/requirements-file.ts'
import { type PinningNode, type ProgramJob, withoutPacking, withPinnedNames } from '../program-job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { limitCurrency } from '../../../jobs/fields/limit-unit.ts'

export type IdentityNode = PinningNode &
  Pick<SwarmNode, 'findNamed' | 'result'> & { data: Pick<SwarmNode['data'], 'digest'> }

/** What each job reads from this machine when it is submitted, and so can change while a map or pipeline runs. */
export interface Contents {
  /** The requirements file with all that it includes. */
  requirements: string
  /** The digest of each data set, or its address if that fixes its content. */
  data: Array<[name: string, content: string]>
}

/** They say when and where a job runs and who is notified, and change no result. */
const SCHEDULING_FIELDS = ['waitMs', 'notify', 'doneBy', 'prefer', 'only', 'times']
/** They count by their `Contents`, or by the digests of code and inputs. */
const PATH_FIELDS = ['requirements', 'data', 'origin']

/**
 * Resolves the names of images, Debian packages, models and earlier jobs, which may mean something else later.
 * @param steps names in `job:NAME` that are steps of the same pipeline
 */
export async function pinJob<Job extends ProgramJob>(
  node: IdentityNode,
  job: Job,
  steps: readonly string[] = []
): Promise<Job> {
  const pinned = { ...job, ...(await withPinnedNames(node, job)) }
  if (pinned.data === undefined) return pinned
  const data = pinned.data.map(async (set) => {
    const other = jobInAddress(set.path ?? '')
    if (other === undefined || steps.includes(other)) return set
    return { ...set, path: jobAddress((await node.findNamed(other)) ?? other) }
  })
  return { ...pinned, data: await Promise.all(data) }
}

/** The contents of a pinned job as they are now. @throws DataError, LayerError */
export async function contentsOf(
  node: IdentityNode,
  { requirements, data = [] }: ProgramJob,
  steps: readonly string[] = []
): Promise<Contents> {
  const sets = data.map(async ({ name, path, isResult, listing }): Promise<[string, string]> => {
    if (listing !== undefined) return [name, listing]
    if (path !== undefined && isHubAddress(path)) return [name, path]
    const job = jobInAddress(path ?? '')
    if (job === undefined) return [name, await node.data.digest(name, path, isResult)]
    const digest = steps.includes(job) ? undefined : await digestOfResult(node, name, job)
    return [name, digest ?? jobAddress(job)]
  })
  const digests = await Promise.all(sets)
  return { requirements: requirements === undefined ? '' : await readRequirementsFile(requirements), data: digests }
}

/** A downloaded result is read from its folder, where it can be edited. Undefined if it is read elsewhere, or not there yet. */
async function digestOfResult(node: IdentityNode, name: string, job: string): Promise<string | undefined> {
  try {
    const { providers, output } = await node.result(job)
    const [first, ...others] = providers
    if (first === undefined || first.folder === '' || first.keptUntilAt !== undefined) return undefined
    return await node.data.digest(name, others.length === 0 ? first.folder : output, true)
  } catch {
    // The submission of the job that reads it waits for it, or reports what is wrong.
    return undefined
  }
}

/** Names the first thing that differs from `before`. Undefined if nothing does. @throws DataError, LayerError */
export async function changeSince(
  before: Contents,
  node: IdentityNode,
  job: ProgramJob,
  steps: readonly string[] = []
): Promise<string | undefined> {
  const now = await contentsOf(node, job, steps)
  if (now.requirements !== before.requirements) return `the requirements file ${job.requirements}`
  // A job that was still running had only its address.
  const changed = before.data.find(
    ([, content], at) => jobInAddress(content) === undefined && content !== now.data[at]?.[1]
  )
  return changed && `the dataset ${changed[0]}`
}

export interface RunParts {
  /** Pinned. */
  job: ProgramJob
  contents: Contents
  env: Record<string, string>
  /** The digest of the files that the program can use. */
  code: string
}

/** @param more what else decides about the result */
export function identityOf({ job, contents, env, code }: RunParts, ...more: unknown[]): string {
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
