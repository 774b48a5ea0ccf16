/** Builds the job submission for a pipeline step. */
import { jobAddress, jobInAddress } from '../../files/data/address.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import { resultsReadBy } from './order.ts'
import { withoutDefaultVolume } from '../../lease/volumes/spec.ts'
import type { SavedStep } from './setup.ts'
import { PROVIDER_WAIT_MS } from '../../../protocol/limits.ts'

/** @param archive the path of the step's packed working directory */
export function submissionOf(step: SavedStep, steps: readonly SavedStep[], archive: string): JobSubmission {
  const { name, job, env, output = '', after } = step
  const isRead = steps.some((other) => resultsReadBy(other).includes(name))
  return {
    ...job,
    name,
    env,
    output,
    data: dataOf(step, steps),
    source: { archive },
    after: after.filter((other) => !steps.some((one) => one.name === other)),
    result: job.result ?? (isRead ? 'both' : 'here'),
    waitMs: job.waitMs > 0 ? job.waitMs : PROVIDER_WAIT_MS,
    volume: withoutDefaultVolume(job),
    notify: job.notify ?? []
  }
}

/**
 * Resolves the datasets of a step that refer to other steps or jobs. A job's result may be stored on its provider,
 * whereas a map's result is always local.
 */
export function dataOf({ job }: SavedStep, steps: readonly SavedStep[]): NonNullable<SavedStep['job']['data']> {
  return (job.data ?? []).map((dataset) => {
    const sourceName = jobInAddress(dataset.path ?? '')
    if (sourceName === undefined) return dataset
    const { map, output, jobId = sourceName } = steps.find(({ name }) => name === sourceName) ?? {}
    return map === undefined ? { ...dataset, path: jobAddress(jobId) } : { ...dataset, path: output, isResult: true }
  })
}
