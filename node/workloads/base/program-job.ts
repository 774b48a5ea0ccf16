/** The job of a program that is started again and again, as studies, maps and services do it. */
import { isPlace } from '../../files/data/address.ts'
import { given } from '../../core/given.ts'
import { imageFiles } from '../../files/images/own-images.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type * as z from 'zod'
import type { PRICE_FIELDS } from '../../jobs/prices/schema.ts'
import { limitUnitOf } from '../../jobs/fields/limit-unit.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { hasCeiling } from '../../../protocol/payment/prices.ts'
import type { JobSubmission, JobView, OfOneJob } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { unitsField } from '../../jobs/prices/units.ts'

/** What all jobs of the program have in common, except for its variables. Maps set `notify`, to turn notifications off. */
export type ProgramJob = Omit<JobSubmission, OfOneJob> & Pick<JobSubmission, 'notify'>

/** Gives a job the listings that other jobs have pinned for the same datasets, since a second listing may differ. */
export function withListingsOf<Job extends ProgramJob>(job: Job, others: readonly ProgramJob[]): Job {
  const pinned = others.flatMap(({ data = [] }) => data).filter(({ listing }) => listing !== undefined)
  const data = job.data?.map((set) => ({
    ...pinned.find(({ name, path }) => (path ?? name) === (set.path ?? set.name)),
    ...set
  }))
  return { ...job, ...given({ data }) }
}

/** For comparing jobs. Packing changes no result, and the same command did not ask for it in 0.3.0. */
export function withoutPacking(job: ProgramJob): ProgramJob {
  return { ...job, needs: { ...job.needs, packed: undefined } }
}

/** Its data sets, and the file of its image. They travel by themselves, and are not packed with the folder of the program. */
export async function filesBeside({ data = [], image }: Pick<ProgramJob, 'data' | 'image'>): Promise<string[]> {
  const sets = data.flatMap(({ path }) => (path === undefined || !isPlace(path) ? [] : path))
  return [...sets, ...(await imageFiles(image))]
}

/** A workload's prices in its view. */
export function pricesOf(
  job: Pick<JobSubmission, 'needs' | 'prices' | 'maxCostMicro'>,
  limits: { maxCostMicro?: number | undefined; budgetMicro?: number | undefined } = {}
): z.infer<z.ZodObject<typeof PRICE_FIELDS>> {
  const { prices } = job
  const maxCostMicro = limits.maxCostMicro ?? job.maxCostMicro
  const hasWorkloadLimit = limits.budgetMicro !== undefined
  const isPriceCeiling = hasCeiling({ ...job, maxCostMicro, hasWorkloadLimit })
  const limitUnit = limitUnitOf(job.needs) ?? (isPriceCeiling ? undefined : CREDITS)
  return { ...(prices && { prices, isPriceCeiling, ...unitsField(job.needs) }), ...given({ maxCostMicro, limitUnit }) }
}

/** A job, unless it ended long ago. */
export function knownJob(node: Pick<SwarmNode, 'job'>, job: JobId): JobView | undefined {
  try {
    return node.job(job)
  } catch {
    return undefined
  }
}
