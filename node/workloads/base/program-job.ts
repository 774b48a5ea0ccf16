/** The job template of a program that a study, map or service starts many times. */
import { isLocalDataPath } from '../../files/data/address.ts'
import { omitUndefined } from '../../core/given.ts'
import { imageFiles } from '../../files/images/own-images.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type * as z from 'zod'
import type { PRICE_FIELDS } from '../../jobs/prices/schema.ts'
import { limitUnitOf } from '../../jobs/fields/limit-unit.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { hasCeiling } from '../../../protocol/payment/prices.ts'
import type { JobSubmission, JobView, SingleJobField } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { unitsField } from '../../jobs/prices/units.ts'

/** How long a trial or replica waits for a provider that is silent or too expensive. Busy ones get a day. */
export const SEARCH_MS = 5 * 60_000

/**
 * The fields that all jobs of the program share, without its environment variables. Maps set `notify` to turn
 * notifications off.
 */
export type ProgramJob = Omit<JobSubmission, SingleJobField> & Pick<JobSubmission, 'notify'>

/**
 * Reuses the file listings that other jobs have pinned for the same datasets, because listing a dataset again may give
 * a different result.
 */
export function withListingsOf<Job extends ProgramJob>(job: Job, others: readonly ProgramJob[]): Job {
  const pinned = others.flatMap(({ data = [] }) => data).filter(({ listing }) => listing !== undefined)
  const data = job.data?.map((dataset) => ({
    ...pinned.find(({ name, path }) => (path ?? name) === (dataset.path ?? dataset.name)),
    ...dataset
  }))
  return { ...job, ...omitUndefined({ data }) }
}

/**
 * Removes `needs.packed` (whether the job may share a unit with others), and where the project and its user are, for
 * comparing jobs. Work is not repeated because a laptop has traveled.
 */
export function withoutPacking(job: ProgramJob): ProgramJob {
  const compared = {
    ...job,
    needs: { ...job.needs, packed: undefined },
    localPaths: undefined,
    timeZone: undefined,
    login: undefined
  }
  if (job.repository === undefined) return compared
  // The name of the git state changes with the times of the files.
  return {
    ...compared,
    repository: { ...job.repository, stateFile: undefined, historyFile: undefined, problem: undefined }
  }
}

/**
 * The local paths of a job's datasets and image. They are uploaded separately, and are excluded from the working
 * directory's archive.
 */
export async function separatelyUploadedPaths({
  data = [],
  image
}: Pick<ProgramJob, 'data' | 'image'>): Promise<string[]> {
  const datasetPaths = data.flatMap(({ path }) => (path === undefined || !isLocalDataPath(path) ? [] : path))
  return [...datasetPaths, ...(await imageFiles(image))]
}

/** The price fields of a workload's API view. */
export function pricesOf(
  job: Pick<JobSubmission, 'needs' | 'prices' | 'maxCostMicro'>,
  limits: { maxCostMicro?: number | undefined; budgetMicro?: number | undefined } = {}
): z.infer<z.ZodObject<typeof PRICE_FIELDS>> {
  const { prices } = job
  const maxCostMicro = limits.maxCostMicro ?? job.maxCostMicro
  const hasWorkloadLimit = limits.budgetMicro !== undefined
  const isPriceCeiling = hasCeiling({ ...job, maxCostMicro, hasWorkloadLimit })
  const limitUnit = limitUnitOf(job.needs) ?? (isPriceCeiling ? undefined : CREDITS)
  return {
    ...(prices && { prices, isPriceCeiling, ...unitsField(job.needs) }),
    ...omitUndefined({ maxCostMicro, limitUnit })
  }
}

/** Looks up a job. Returns undefined if it ended so long ago that the node no longer has it. */
export function knownJob(node: Pick<SwarmNode, 'job'>, job: JobId): JobView | undefined {
  try {
    return node.job(job)
  } catch {
    return undefined
  }
}
